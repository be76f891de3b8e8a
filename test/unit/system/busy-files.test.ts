import assert from 'node:assert/strict'
import fs, { promises } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { removeFile, renameFile, renameFileSync } from '../../../lib/system/busy-files.ts'

describe('renaming or removing a busy file', () => {
  const { rename, unlink } = promises
  const { renameSync } = fs
  const platform = Object.getOwnPropertyDescriptor(process, 'platform') as PropertyDescriptor
  let calls = 0

  /** Makes the first `times` calls fail with `code` on the platform `name`. */
  function refuse(name: string, code: string, times: number): void {
    Object.defineProperty(process, 'platform', { ...platform, value: name })
    calls = 0
    const act = (): void => {
      calls += 1
      if (calls <= times) throw Object.assign(new Error(code), { code })
    }
    promises.rename = async () => act()
    promises.unlink = async () => act()
    fs.renameSync = act
    syncBuiltinESMExports()
  }

  afterEach(() => {
    Object.defineProperty(process, 'platform', platform)
    Object.assign(promises, { rename, unlink })
    fs.renameSync = renameSync
    syncBuiltinESMExports()
  })

  it('retries on Windows until the other program releases the file @slow', async () => {
    for (const act of [() => renameFile('a', 'b'), () => removeFile('a'), async () => renameFileSync('a', 'b')]) {
      for (const code of ['EPERM', 'EACCES', 'EBUSY']) {
        refuse('win32', code, 2)
        await act()
        assert.equal(calls, 3)
      }
    }
  })

  it('fails immediately on other errors and on other platforms', async () => {
    for (const [name, code] of [
      ['win32', 'ENOENT'],
      ['linux', 'EPERM'],
    ] as const) {
      refuse(name, code, 1)
      await assert.rejects(renameFile('a', 'b'), { code })
      assert.equal(calls, 1)
    }
  })
})
