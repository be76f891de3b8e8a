/** The stores on a real file system of 64 MiB. Mounting it needs a privileged user. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { built } from '../../support/bundle.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('a backlog on a small volume', () => {
  for (const kind of ['FileStorage', 'LevelDB'])
    it(`is rejected before it stops ${kind}, and drains after a restart`, async function () {
      requireNamespaces(this)
      using folder = new TempFolder()
      const script = 'mount -t tmpfs -o size=64m,mode=700 tmpfs "$0" && exec "$@"'
      const run = (...command: string[]) =>
        spawnSync('unshare', ['--mount', 'sh', '-c', script, folder.path, ...command], { encoding: 'utf8' })
      const { stdout, stderr } = run(
        process.execPath,
        await built('test/interop/volumes/fill-volume.ts'),
        folder.path,
        kind,
      )
      assert.equal(stdout, 'drained\n', stdout + stderr)
    })
})
