/** Whatever a recipe has stored fits its estimates, and loads again in the heap that it took, open or protected. */
import assert from 'node:assert/strict'
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import { estimateSize } from '../../../lib/core/state/size-estimate.ts'
import { type Client, digestId, setWarningHandler } from '../../../lib/index.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { encodeSlice, readRecords } from '../../../lib/wire/stored.ts'
import { smallBuffers } from './small-buffers.ts'

const count = 3000
const dayMs = 86_400_000
const long = (n: number) => `клиент ${n}`.padEnd(200, 'я')
const aclOf = (team: string) =>
  Array.from({ length: 10 }, (_, n) => ({
    scheme: 'digest',
    id: digestId(n === 0 ? 'app' : `${team}-${n}`, 'pw'),
    permissions: 'cdrwa',
  }))

/** Prepares a kind of data, and returns the function that adds one entry. */
type Kind = (coord: Client<unknown>) => Promise<(n: number) => Promise<unknown>>

const kinds: Record<string, Kind> = {
  'key-value stores': async (coord) => (n) => coord.keyValue(`cart-${n}`).set('item', 1),
  'tenants with their own ACLs': async (coord) => async (n) => {
    await coord.create(`/tenant-${n}`, undefined, { acl: aclOf(`${n}`) })
    await coord.namespace(`/tenant-${n}`).keyValue('cart').set('item', 1)
  },
  'jobs with long labels': async (coord) => (n) => coord.jobs('mails').submit(1, { group: long(n), orderKey: long(n) }),
  'job queues': async (coord) => (n) => coord.jobs(`mails-${n}`).submit(1),
  'the rates of groups': async (coord) => {
    await coord.jobs('hooks').setLimits({ ratePerGroup: { limit: 5, perMs: dayMs } })
    await coord.jobs('hooks').work(() => {}, { capacity: 100 })
    return (n) => coord.jobs('hooks').submit(1, { group: long(n) })
  },
  workflows: async (coord) => {
    await coord.jobs('orders').work((_, run) => run.sleep('wait', dayMs), { capacity: 100 })
    return () => coord.jobs('orders').submit(1)
  },
  'rate limits': async (coord) => (n) => coord.rateLimit(`api-${n % 100}`, { limit: 5, perMs: dayMs }).tryTake(long(n)),
  topics: async (coord) => (n) => coord.topic(`/users/${n}`).publish(1),
  queues: async (coord) => (n) => coord.queue(`/queues/${n}`).put(1),
  locks: async (coord) => (n) => coord.lock(`/locks/${n}`),
  counters: async (coord) => (n) => coord.counter(`/counters/${n}`).add(1),
}

describe('the stored size of a recipe', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  async function fill(kind: Kind, isProtected: boolean) {
    await using ensemble = await TestEnsemble.create<1, unknown>(
      { size: 1, valueEncoding: 'json' },
      { limits: smallBuffers },
    )
    const [coord] = ensemble.coords
    await ensemble.until(coord.addAuth('digest', 'app:pw'))
    await ensemble.until(coord.create('/shop', undefined, isProtected ? { acl: aclOf('shop') } : {}))
    const add = await ensemble.until(kind(coord.namespace('/shop')))
    for (let next = 0; next < count; ) await ensemble.until(Promise.all(Array.from({ length: 100 }, () => add(next++))))
    await ensemble.advance(120_000)
    const { state } = ensemble.members()[0] as Member
    const [frozen, chunks] = [state.freeze(), [] as Uint8Array[]]
    while (!frozen.isDone) chunks.push(encodeSlice(frozen, 0x1_0000))
    frozen.release()
    return { chunks, estimate: estimateSize(state), heap: (await memoryHeld()).heap }
  }

  for (const [name, kind] of Object.entries(kinds))
    for (const isProtected of [false, true])
      it(`fits the estimates and its former heap for ${name}, ${isProtected ? 'protected' : 'open'}`, async () => {
        const before = (await memoryHeld()).heap
        const { chunks, estimate, heap } = await fill(kind, isProtected)
        const bytes = chunks.reduce((sum, { length }) => sum + length, 0)
        assert.ok(bytes <= estimate.disk, `a checkpoint of ${bytes} bytes counts as ${estimate.disk}`)
        // Either measurement may include what an earlier test has left behind.
        const original = heap - Math.min(before, (await memoryHeld()).heap)
        const states = Array.from({ length: 3 }, () => {
          const restoration = new TreeRestoration()
          for (const chunk of chunks) readRecords(chunk, restoration)
          return new ReplicatedState(restoration.finish())
        })
        const estimated = estimateSize(states[0] as ReplicatedState).heap / 2 ** 20
        const held = (await memoryHeld()).heap
        states.length = 0
        const restored = (held - (await memoryHeld()).heap) / 3
        assert.ok(restored <= 1.1 * original, `${original} MiB take ${restored} after a restoration`)
        assert.ok(restored <= estimated, `${restored} MiB count as ${estimated}`)
      })
})
