import assert from 'node:assert/strict'
import { promises } from 'node:fs'
import { getSystemErrorMap } from 'node:util'
import { asUnusable, SharedDirectory } from '../../../../lib/modes/share/directory.ts'
import { replaced } from '../../../support/system-faults.ts'
import { TempFolder } from '../../../support/temp-folder.ts'

describe('a `share` directory that cannot be used', () => {
  it('produces the same error message, with a remedy, on every attempt', () => {
    const [errno] = [...getSystemErrorMap()].find(([, [code]]) => code === 'ENOSPC') ?? []
    const reasons = [1, 2].map((id) => {
      const error = new Error(`listen ENOSPC: no space left on device /proc/self/fd/2${id}/own-${id}`)
      return asUnusable('/srv/coord', Object.assign(error, { errno, code: 'ENOSPC' })).message
    })
    assert.equal(reasons[0], reasons[1])
    assert.match(reasons[0] ?? '', /no space left on device \(ENOSPC\); make room on the disk$/)
  })

  describe('because of its file system', () => {
    before(function () {
      if (process.platform !== 'linux') this.skip()
    })

    async function openOn(type: number): Promise<void> {
      using folder = new TempFolder()
      using _ = replaced(promises, 'statfs', () => async () => ({ type }))
      await (await SharedDirectory.open(folder.at('coord')))[Symbol.asyncDispose]()
    }

    it('recommends a named volume for a mount from the host of a container', () =>
      assert.rejects(openOn(0x0102_1997), /on 9p.*named volume/))

    it('is identified by the sign-extended type of a 32-bit system', async () => {
      await assert.rejects(openOn(0xff53_4d42 | 0), /on CIFS \(type 0xff534d42\)/)
      const btrfs = 0x9123_683e | 0
      await openOn(btrfs)
    })
  })
})
