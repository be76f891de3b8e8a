/** The stores on a real file system of 64 MiB. Mounting it needs a privileged user. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { built } from '../../support/bundle.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const cases = [
  ...['FileStorage', 'LevelDB'].flatMap((kind) => [
    { kind, program: 'fill', title: 'rejects a backlog in time, and drains it after a restart' },
    { kind, program: 'share', title: 'resumes when another program frees the space that it took' },
  ]),
  { kind: 'FileStorage', program: 'crowd', title: 'drains a backlog while other files leave no room for a checkpoint' },
  { kind: 'LevelDB', program: 'compress', title: 'accepts data that fits only compressed' },
]

describe('on a small volume', () => {
  for (const { kind, program, title } of cases)
    it(`${kind} ${title}`, async function () {
      requireNamespaces(this)
      using folder = new TempFolder()
      const script = 'mount -t tmpfs -o size=64m,mode=700 tmpfs "$0" && exec "$@"'
      const run = (...command: string[]) =>
        spawnSync('unshare', ['--mount', 'sh', '-c', script, folder.path, ...command], { encoding: 'utf8' })
      const { stdout, stderr } = run(
        process.execPath,
        await built(`test/interop/volumes/${program}-volume.ts`),
        folder.path,
        kind,
      )
      assert.equal(stdout, 'passed\n', stdout + stderr)
    })
})
