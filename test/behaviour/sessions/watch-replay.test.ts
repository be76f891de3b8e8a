/** Tests replays of missed watch events that take several event-loop turns. */
import assert from 'node:assert/strict'
import { type Zxid, zxidOf, zxidZero } from '../../../lib/base/zxid.ts'
import { WatchTable } from '../../../lib/core/tree/watch-table.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { ChangeWindow } from '../../../lib/runtime/sessions/change-window.ts'
import { WatchReplay } from '../../../lib/runtime/sessions/watch-replay.ts'
import { resumedPerTurn } from '../../../lib/runtime/sessions/watch-resumption.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { alice } from '../../unit/core/tree/fixture.ts'

const watched = {
  data: ['/busy', '/idle'],
  exists: [],
  children: [],
  persistent: ['/busy'],
  'persistent-recursive': [],
}
const missed = 3 * resumedPerTurn

/** Starts a replay that is three turns behind. */
function startReplay() {
  const window = new ChangeWindow({ changes: 100_000, bytes: 2 ** 24 }, zxidZero)
  const changed = { type: 'changed', path: '/busy', acl: undefined, parentAcl: undefined, data: undefined } as const
  const write = (count: number): void => {
    for (let index = 0; index < count; index++) window.push(zxidOf(1, window.pushedCount + 1), [changed])
  }
  write(missed)
  const host = {
    watches: new WatchTable(),
    streams: { window, canResumeFrom: () => true },
    readScheduler: { note: () => {} },
  }
  return { replay: new WatchReplay(alice, zxidZero, watched, host), window, write }
}

describe('a replay of missed watch events', () => {
  it('catches up although the member applies more changes per turn than a replay usually reads', () => {
    const { replay, window, write } = startReplay()
    let events = 0
    for (let turn = 1; !replay.step(() => events++); turn++) {
      assert.ok(turn < 10, `the replay is still ${window.pushedCount - events} changes behind`)
      write(2 * resumedPerTurn)
    }
    assert.equal(events, window.pushedCount)
  })

  it('does not hand back a one-shot watch that has fired, when it is abandoned', () => {
    const { replay } = startReplay()
    while (replay.through === zxidZero)
      assert.equal(
        replay.step(() => {}),
        false,
      )
    assert.deepEqual(replay.abandon(), { ...watched, data: ['/idle'] })
  })

  it('keeps the position of its session before every event that is still withheld', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    await coord.create('/busy')
    const { sessions, state } = ensemble.members()[0] as Member
    const read = { type: 'resumeWatches', seen: state.lastZxid, watched, isLast: true } as const
    await Promise.all(Array.from({ length: missed }, () => coord.setData('/busy', undefined)))
    let events = 0
    let premature = 0
    const link = sessions.open({ timeoutMs: 10_000, requestTimeoutMs: 10_000 }, (item) => {
      if (item.kind !== 'event') return
      events++
      if ((link.seen as Zxid) > item.event.zxid) premature++
    })
    link.call({ kind: 'read', id: 1, read, consistency: 'session' })
    await ensemble.advance(100)
    assert.deepEqual({ events, premature }, { events: missed, premature: 0 })
  })
})
