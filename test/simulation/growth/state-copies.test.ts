/** A member whose store fails, and which then needs a snapshot, holds only as many trees as fit in its memory. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Coord } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'

const MiB = 2 ** 20

/** Reports whether the tree from before the failure is in memory during the transfer, and whether a lock survives. */
async function recoverWith(memory: number): Promise<{ keepsTree: boolean; keepsLock: boolean }> {
  await using ensemble = await TestEnsemble.create<3, unknown>(
    { size: 3, durable: true, networkDelayMs: 5, sessionTimeoutMs: 60_000 },
    {
      memoryLimits: { heap: Infinity, memory },
      limits: { tail: { entries: 3, bytes: MiB }, checkpointEntries: 10, checkpointShare: 0 },
    },
  )
  const [coord, other] = ensemble.coords.filter(({ member }) => member.role === 'follower') as [Coord, Coord]
  const member = ensemble.members().find(({ self }) => self.id === coord.member.id) as Member
  coord.member.on('warning', () => {})
  for (let node = 0; node < 40; node++) await ensemble.until(other.create(`/${node}`, new Uint8Array(100_000)))
  const [lock, blocker] = await ensemble.until(Promise.all([coord.lock('/held'), other.lock('/wanted')]))
  const waiting = coord.lock('/wanted')
  await ensemble.advance(100)
  const tree = new WeakRef(member.state.tree)
  ensemble.fillDisk(coord)
  for (let write = 0; write < 20; write++) await ensemble.until(other.setData('/', undefined))
  await ensemble.until(blocker.release())
  ensemble.fillDisk(coord, false)
  for (let ms = 0; (member.peer?.zab.reception?.chunks ?? 0) === 0; ms += 2) {
    assert.ok(ms < 20_000, 'no snapshot was sent')
    await ensemble.advance(2)
  }
  setFlagsFromString('--expose-gc')
  await sleep(1).then(() => runInNewContext('gc')())
  const keepsTree = tree.deref() !== undefined
  await ensemble.until(waiting, 120_000)
  return { keepsTree, keepsLock: lock.held }
}

describe('a store failure that is followed by a snapshot', () => {
  it('keeps the tree that its sessions saw if three trees fit', async () => {
    assert.deepEqual(await recoverWith(1024 * MiB), { keepsTree: true, keepsLock: true })
  })

  it('frees that tree if only two fit, but keeps the sessions', async () => {
    assert.deepEqual(await recoverWith(40 * MiB), { keepsTree: false, keepsLock: true })
  })
})
