/** Power failures on real ext4 file systems: the members are killed, and their volumes lose all cached data. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { built } from '../../support/bundle.ts'
import { startProgram } from '../../support/children.ts'
import { requireNamespaces, requireProgram } from '../../support/requirements.ts'
import { Volume } from '../../support/volumes.ts'

const cases = [
  ...['FileStorage', 'LevelDB', 'share'].flatMap((kind) => [1, 150, 900].map((writes) => ({ kind, size: 1, writes }))),
  ...['FileStorage', 'LevelDB'].flatMap((kind) => [1, 700].map((writes) => ({ kind, size: 3, writes }))),
  { kind: 'backup', size: 1, writes: 1 },
]

describe('a power failure', () => {
  let program: string

  before(async function () {
    requireNamespaces(this)
    requireProgram(this, 'mkfs.ext4', 'e2fsprogs')
    program = await built('test/interop/volumes/powered-members.ts')
  })

  /** Kills the members once they report `count`, and resolves with their last report. */
  async function runUntil(count: number, args: readonly string[]): Promise<number> {
    const child = startProgram(program, args)
    let last = 0
    child.on('message', (reported: number) => {
      last = reported
      if (last >= count) child.kill('SIGKILL')
    })
    await once(child, 'close')
    assert.ok(last >= count, `the members failed to ${args[0]}`)
    return last
  }

  for (const { kind, size, writes } of cases)
    it(`LG2: ${size} × ${kind} keeps all of ${writes} acknowledged writes`, async () => {
      const volumes = Array.from({ length: size }, () => new Volume('ext4', 1024))
      const args = [kind, ...volumes.map(({ path }) => path)]
      try {
        const acknowledged = await runUntil(writes, [kind === 'backup' ? 'export' : 'write', ...args])
        for (const volume of volumes) volume.losePower()
        const found = await runUntil(1, ['read', ...args])
        assert.ok(found >= acknowledged, `${found} of ${acknowledged} writes are left`)
      } finally {
        for (const volume of volumes) volume[Symbol.dispose]()
      }
    })
})
