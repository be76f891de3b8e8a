import assert from 'node:assert/strict'
import type { Zxid } from '../../../../lib/base/zxid.ts'
import { progressStream, type SessionCall } from '../../../../lib/ports/session-link.ts'
import { UnansweredCalls, unanswered } from '../../../../lib/remote/client/unanswered-calls.ts'

describe('watch progress notifications on a remote client', () => {
  /** Creates a client with two open streams at zxid 1. */
  function setUp() {
    const calls = new UnansweredCalls({ timeoutMs: 10_000, requestTimeoutMs: 1_000 }, true)
    const answer = ({ id }: SessionCall): unknown =>
      calls.answer({ kind: 'reply', id, result: { type: 'done' }, zxid: 1n as Zxid })
    for (const stream of [1, 2]) {
      const read = {
        type: 'openStream',
        stream,
        path: '/',
        recursive: false,
        includeData: false,
        from: 1n as Zxid,
      } as const
      calls.add(unanswered({ kind: 'read', id: stream, read, consistency: 'session' }, 1_000))
    }
    for (const call of calls.take(() => true, 0)) answer(call)
    const progress = (through: bigint, lagging: number[]): unknown =>
      calls.note({ kind: 'stream', stream: progressStream, events: [], through: through as Zxid, lagging })
    const failOver = (): readonly SessionCall[] => {
      calls.restore(1n as Zxid, 'failover')
      return calls.take(() => true, 0)
    }
    return { answer, progress, failOver }
  }

  const positionsOf = (calls: readonly SessionCall[]): unknown[] =>
    calls.map((call) => call.kind === 'read' && call.read.type === 'openStream' && call.read.from)

  it('advance the resume position only for streams that are not lagging', () => {
    const { progress, failOver } = setUp()
    progress(9n, [2])
    assert.deepEqual(positionsOf(failOver()), [9n, 1n])
  })

  it('are ignored after a failover until the new member has reopened every stream', () => {
    const { answer, progress, failOver } = setUp()
    answer(failOver()[0] as SessionCall)
    assert.equal(progress(9n, []), undefined)
    assert.deepEqual(positionsOf(failOver()), [1n, 1n])
  })
})
