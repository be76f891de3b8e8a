/** The shared memory limit for the watch paths of all clients. */
import assert from 'node:assert/strict'
import { SharedLimit } from '../../../lib/base/shared-limit.ts'
import { WatchTable } from '../../../lib/core/tree/watch-table.ts'
import type { ReadOperation } from '../../../lib/ports/session-link.ts'
import { SessionReads } from '../../../lib/runtime/sessions/session-reads.ts'
import { StreamProgress } from '../../../lib/runtime/sessions/stream-progress.ts'
import { alice, bob, create, Fixture } from '../core/tree/fixture.ts'

const none = { data: [], exists: [], children: [], persistent: [], 'persistent-recursive': [] }
const long = (index: number): string => `/${'x'.repeat(1000)}${index}`
const deep = (index: number): string => `/${index}${'/a'.repeat(500)}`

const kinds: Readonly<Record<string, (index: number) => ReadOperation>> = {
  'exists watches': (index) => ({ type: 'exists', path: long(index), watch: true }),
  'persistent watches': (index) => ({ type: 'addWatch', path: long(index), kind: 'persistent' }),
  'recursive watches': (index) => ({ type: 'addWatch', path: deep(index), kind: 'persistent-recursive' }),
  streams: (index) => ({
    type: 'openStream',
    stream: index,
    path: deep(index),
    recursive: true,
    includeData: false,
    from: undefined,
  }),
  'resumed watches': (index) => ({
    type: 'resumeWatches',
    seen: 0n as never,
    watched: { ...none, exists: [long(index)] },
  }),
}

describe('the memory budget for watches', () => {
  const fixture = new Fixture()
  const watches = new WatchTable()
  const streams = {
    open: (request: object) => ({ request, close() {} }),
    window: { decodedCount: 0 },
    progress: new StreamProgress({} as never),
  }
  const host = { replica: { state: fixture.state }, watches, streams, readScheduler: { note() {} } }
  const reader = (id: typeof alice, memory: SharedLimit): SessionReads => {
    const session = { id, identities: [], options: { memory }, deliverEvent() {} }
    return new SessionReads(session, () => {}, host as never, 100_000)
  }

  for (const [name, read] of Object.entries(kinds))
    it(`limits the ${name} of one client without throttling another client that is below its fair share`, () => {
      const memory = new SharedLimit(1_000_000)
      const reads = [reader(alice, memory), reader(bob, memory)] as const
      const set = (by: SessionReads, index: number): string => {
        const result = by.read(read(index), [])
        return result?.type === 'error' ? result.code : 'set'
      }
      let count = 0
      while (count < 2000 && set(reads[0], count) === 'set') count += 1
      assert.ok(count > 5 && count < 1000, `${count} are set`)
      assert.equal(set(reads[0], count), 'COORD_THROTTLED')
      // The other client is still below its fair share.
      assert.equal(set(reads[1], count), 'set')
      assert.ok(memory.count < 1_400_000, `${memory.count}`)
      for (const [index, one] of reads.entries()) {
        one.end()
        watches.removeSession(index === 0 ? alice : bob)
      }
      assert.equal(memory.count, 0)
    })

  it('is released when watches fire', () => {
    const memory = new SharedLimit(3_000)
    const reads = reader(alice, memory)
    const result = (index: number): string | undefined =>
      reads.read({ type: 'exists', path: long(index), watch: true }, [])?.type
    assert.deepEqual([0, 1, 2, 3].map(result), ['stat', 'stat', 'stat', 'error'])
    const { changes } = fixture.apply(fixture.writeRequest(create(long(0))))
    watches.trigger(changes, fixture.state.lastZxid)
    assert.equal(result(3), 'stat')
  })
})
