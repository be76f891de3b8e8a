/** A read never reflects a later write of its session, whatever the read waits for. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { readsPerTurn } from '../../../lib/runtime/sessions/read-scheduler.ts'
import { testWith } from '../../support/with-fixture.ts'
import { Ensemble, Heard } from './fixture.ts'

const test = testWith(() => Ensemble.start({ size: 3 }))
const linearizable = { consistency: 'linearizable' } as const

/** Uses up the member's read budget in every turn in which `path` changes. */
async function openStreams(coord: Coord<string>, path: string): Promise<void> {
  const open = (): Promise<void> =>
    new Promise((resolve) => {
      const follow = async (): Promise<void> => {
        for await (const { type } of coord.watch(path)) if (type === 'synced') resolve()
      }
      follow().catch(() => {})
    })
  await Promise.all(Array.from({ length: 8 }, open))
}

/** Counts the most reads that the member's session answers just before a write, that is, in one turn. */
function mostReadsPerTurn(coord: Coord<string>, count: number, value: string): Promise<number> {
  const { door, clock } = coord.hosting
  return new Promise((resolve) => {
    let [most, inTurn] = [0, 0]
    const link = door.open({ timeoutMs: 10_000, requestTimeoutMs: 10_000 }, (item) => {
      if (item.kind !== 'reply') return
      if (item.id === count + 2) resolve(most)
      if (item.result.type !== 'data') return
      assert.equal(item.result.stat.version, 1)
      if (inTurn === 0) clock.defer(() => (inTurn = 0))
      inTurn += 1
      most = Math.max(most, inTurn)
    })
    const operation = { type: 'setData', path: '/n', data: new TextEncoder().encode(value), version: -1 } as const
    const read = { type: 'getData', path: '/n', watch: false } as const
    link.call({ kind: 'write', id: 1, operation })
    for (let id = 2; id < count + 2; id += 1) link.call({ kind: 'read', id, read, consistency: 'session' })
    link.call({ kind: 'write', id: count + 2, operation: { ...operation, data: undefined } })
  })
}

describe('a read that is followed by a write', () => {
  test('CO-3: does not see the write while streams use up the read budget', async (ensemble) => {
    const { leader } = ensemble
    await ensemble.until(leader.create('/n'))
    await ensemble.until(openStreams(leader, '/n'))
    const calls = [leader.setData('/n', 'first'), leader.getData('/n'), leader.setData('/n', 'second')] as const
    const [, { data }] = await ensemble.until(Promise.all(calls))
    assert.equal(data, 'first')
  })

  test('CO-3: does not see the write if it is linearizable or follows a sync', async (ensemble) => {
    await ensemble.until(ensemble.coord.create('/n', 'old'))
    for (const coord of ensemble.coords) {
      const calls = [coord.getData('/n', linearizable), coord.setData('/n', 'new'), coord.sync()] as const
      const more = [coord.getData('/n'), coord.setData('/n', 'old')] as const
      const [first, , , second] = await ensemble.until(Promise.all([...calls, ...more]))
      assert.deepEqual([first.data, second.data], ['old', 'new'])
    }
  })

  test('CO-3: sets its watch in time for the write', async (ensemble) => {
    const { leader } = ensemble
    const heard = new Heard()
    const calls = [
      leader.sync(),
      leader.exists('/n', { watch: heard.by('once') }),
      leader.addWatch('/n', 'persistent', heard.by('always')),
      leader.create('/n'),
    ]
    await ensemble.until(Promise.all(calls))
    assert.deepEqual(heard.take(), ['once created /n', 'always created /n'])
  })

  test('CO-3: does not see the write if the leader fails in between', async (ensemble) => {
    const { leader, follower } = ensemble
    await ensemble.until(follower.create('/n', 'old'))
    const calls = Promise.all([follower.getData('/n', linearizable), follower.setData('/n', 'new')])
    ensemble.crash(leader)
    assert.equal((await ensemble.until(calls))[0].data, 'old')
  })

  test('CO-3: sees neither the write nor an expired node while it waits for the node’s deletion', async (ensemble) => {
    const { leader } = ensemble
    await ensemble.until(leader.create('/n', 'old'))
    // The leader deletes expired nodes at most every 100 ms, so the second node outlives its TTL.
    const create = (path: string, ttlMs: number) => leader.create(path, '', { mode: 'persistent-ttl', ttlMs })
    await ensemble.until(Promise.all([create('/a', 1000), create('/b', 1020)]))
    await ensemble.advance(1050)
    assert.notEqual(await ensemble.until(leader.exists('/b')), undefined)
    const calls = [leader.exists('/b', linearizable), leader.getData('/n'), leader.setData('/n', 'new')] as const
    const [stat, { data }] = await ensemble.until(Promise.all(calls))
    assert.deepEqual([stat, data], [undefined, 'old'])
  })

  test('CO-3: does not see the write behind thousands of other reads @slow', async (ensemble) => {
    const { leader } = ensemble
    for (const count of [3 * readsPerTurn, 6 * readsPerTurn]) {
      await ensemble.until(leader.create('/n'))
      const reads = Array.from({ length: count }, () => leader.exists('/n'))
      await ensemble.until(leader.delete('/n'))
      assert.equal((await Promise.all(reads)).filter((stat) => stat === undefined).length, 0)
    }
  })

  test('does not delay the write', async (ensemble) => {
    const { follower } = ensemble
    await ensemble.until(follower.create('/n'))
    const pair = () => Promise.all([follower.getData('/n', linearizable), follower.setData('/n', 'x')])

    const before = follower.hosting.lastZxid
    let batches = 0
    const count = (zxid: bigint): void => {
      const { lastZxid } = follower.hosting
      if (lastZxid > zxid) batches += 1
      if (lastZxid < before + 50n) follower.hosting.clock.defer(() => count(lastZxid))
    }
    count(before)
    await ensemble.until(Promise.all(Array.from({ length: 50 }, pair)))
    assert.ok(batches <= 2, `${batches} batches`)
  })

  for (const [what, count, value, max] of [
    ['many', 6 * readsPerTurn, '', readsPerTurn],
    ['large', 1000, 'x'.repeat(100_000), 100],
  ] as const) {
    test(`runs in short turns, even if there are ${what} reads between two writes @slow`, async (ensemble) => {
      await ensemble.until(ensemble.leader.create('/n'))
      const most = await ensemble.until(mostReadsPerTurn(ensemble.leader, count, value))
      assert.ok(most <= 2 * max, `${most} reads in one turn`)
    })
  }

  test('lets later calls continue if a write that waits for reads is aborted @slow', async (ensemble) => {
    const { leader } = ensemble
    const abort = new AbortController()
    const reads = Array.from({ length: 6 * readsPerTurn }, () => leader.exists('/'))
    const aborted = assert.rejects(leader.create('/a', '', { signal: abort.signal }), { name: 'AbortError' })
    const later = leader.create('/b')
    abort.abort()
    await ensemble.until(Promise.all([...reads, aborted, later]))
    assert.equal(await ensemble.until(leader.exists('/a')), undefined)
  })
})
