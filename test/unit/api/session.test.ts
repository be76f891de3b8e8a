/** Tests `Session` on a fake link. */
import assert from 'node:assert/strict'
import { zxidOf } from '../../../lib/base/zxid.ts'
import type { SessionCall, SessionItem } from '../../../lib/ports/session-link.ts'
import { until } from '../../support/until.ts'
import { linkedSession } from './linked-session.ts'

const at = (counter: number) => zxidOf(1, counter)
const lost = (counter: number): SessionItem => ({ kind: 'state', state: 'lost', reason: 'test', seen: at(counter) })
const resumes = (calls: readonly SessionCall[]) =>
  calls.flatMap((call) => (call.kind === 'read' && call.read.type === 'resumeWatches' ? [call] : []))

/** Waits for the next turn, because items that follow a reply are delivered only after its microtasks. */
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

const untilLost = ({ session }: ReturnType<typeof linkedSession>) =>
  until('the session is lost', () => session.state === 'lost')

describe('a session that replaces a lost session', () => {
  it('resumes watches from the last delivered zxid, even after two consecutive session losses', async () => {
    const first = linkedSession()
    const watching = first.session.exists('/n', { watch: () => {} })
    const [watch] = first.calls
    assert.ok(watch !== undefined)
    first.deliver({ kind: 'reply', id: watch.id, result: { type: 'stat', stat: undefined }, zxid: at(5) })
    assert.equal(await watching, undefined)
    await turn()
    first.deliver(lost(7))
    await untilLost(first)

    const second = linkedSession()
    second.session.watches.inherit(first.session.watches)
    const [resume] = resumes(second.calls)
    assert.deepEqual([resume?.patient, resume?.read.type === 'resumeWatches' && resume.read.seen], [true, at(7)])
    // The second session is lost before it restores the watches, so the changes from 7 to 20 were never delivered.
    second.deliver({ kind: 'state', state: 'connected', reason: 'test', seen: at(15) })
    second.deliver(lost(20))
    second.deliver({
      kind: 'reply',
      id: resume?.id ?? 0,
      result: { type: 'error', code: 'COORD_NO_QUORUM' },
      zxid: at(20),
    })
    await untilLost(second)
    await turn()

    const third = linkedSession()
    third.session.watches.inherit(second.session.watches)
    const [again] = resumes(third.calls)
    assert.ok(again?.read.type === 'resumeWatches')
    assert.deepEqual([again.read.seen, again.read.watched.exists], [at(7), ['/n']])
    third.deliver({ kind: 'state', state: 'connected', reason: 'test', seen: at(25) })
    third.deliver({ kind: 'reply', id: again.id, result: { type: 'done' }, zxid: at(25) })
    await turn()
    third.deliver(lost(30))
    await untilLost(third)
    const fourth = linkedSession()
    fourth.session.watches.inherit(third.session.watches)
    const [last] = resumes(fourth.calls)
    assert.equal(last?.read.type === 'resumeWatches' && last.read.seen, at(30))
  })
})

describe('a session after a burst of writes', () => {
  async function writes(count: number, state: 'connected' | 'suspended'): Promise<readonly SessionCall[]> {
    const opened = linkedSession()
    const { session, calls } = opened
    opened.deliver({ kind: 'state', state: 'connected', reason: 'test', seen: at(0) })
    opened.deliver({ kind: 'state', state, reason: 'test', seen: at(0) })
    const written = Promise.all(Array.from({ length: count }, () => session.delete('/n')))
    for (const { id } of [...calls]) opened.deliver({ kind: 'reply', id, result: { type: 'delete' }, zxid: at(id) })
    await written
    for (let count = 0; count < 3; count += 1) await turn()
    return calls.slice(count)
  }

  it('acknowledges the write results so that members can drop them from their deduplication state', async () => {
    const [call, ...others] = await writes(1_100, 'connected')
    assert.deepEqual(call?.kind === 'write' && call.operation, { type: 'check', path: '/', version: -1 })
    assert.deepEqual(others, [])
    assert.deepEqual(await writes(900, 'connected'), [])
  })

  it('sends no acknowledgement of the write results while the session is suspended', async () => {
    assert.deepEqual(await writes(1_100, 'suspended'), [])
  })
})
