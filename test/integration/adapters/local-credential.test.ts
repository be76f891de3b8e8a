/** Tests the credential files that listeners publish for processes on the same machine. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, utimesSync, writeFileSync } from 'node:fs'
import { LocalCredential } from '../../../adapters/http-shared/local-credential.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('local credential files', () => {
  it('are deleted by a new listener on the same port only if the process that created them has exited', () => {
    using folder = new TempFolder()
    const { pid: ended } = spawnSync(process.execPath, ['-e', '0'])
    // Use the parent's pid as the pid of a running process.
    const [other, left, elsewhere] = [`7400-${process.ppid}`, `7400-${ended}`, `7401-${ended}`].map((name) =>
      folder.at(`embedded-coord-local-${name}-0a1b2c3d`),
    ) as [string, string, string]
    for (const file of [other, left, elsewhere]) writeFileSync(file, 'x')
    const first = new LocalCredential(7400, 'machine', [folder.path])
    const second = new LocalCredential(7400, 'machine', [folder.path])
    try {
      const files = [first.file, second.file, other, left, elsewhere]
      assert.deepEqual(
        files.map((file) => existsSync(file ?? '')),
        [true, true, true, false, true],
      )
      second.withdraw()
      assert.ok(existsSync(first.file ?? ''))
    } finally {
      for (const proof of [first, second]) proof.withdraw()
    }
  })

  it('are deleted by any new listener once nobody has renewed them for hours', () => {
    using folder = new TempFolder()
    // After a restart, a listener with port 0 has another port, and one in a container has the same pid.
    const names = ['local-7401-1-0a', 'local-key-7401-1-0a', `local-7400-${process.pid}-0a`]
    const foreign = ['other', 'local-backup.snapshot']
    const files = [...names, ...foreign].map((name) => folder.at(`embedded-coord-${name}`))
    function keptAfter(hours: number): boolean[] {
      const touched = new Date(Date.now() - hours * 3_600_000)
      for (const file of files) {
        writeFileSync(file, 'x')
        utimesSync(file, touched, touched)
      }
      new LocalCredential(7400, 'machine', [folder.path]).withdraw()
      return files.map((file) => existsSync(file))
    }
    assert.deepEqual(keptAfter(1.5), [true, true, true, true, true])
    assert.deepEqual(keptAfter(4), [false, false, false, true, true])
  })
})
