import assert from 'node:assert/strict'
import { bob, bytes, carol, Fixture, stampOf } from '../tree/fixture.ts'

/** Ends a session that runs one job in each queue, and returns the units of work that the entry takes. */
function workOfExpiry(count: number, folders: readonly string[]): number {
  const fixture = new Fixture()
  const roots = Array.from({ length: count }, (_, index) => `/queue-${index}`)
  for (const root of roots) {
    for (const path of ['', '/workers', '/inbox', ...folders]) fixture.create(root + path)
    for (const [name, session] of [
      ['a', bob],
      ['b', carol],
    ] as const) {
      const data = bytes(JSON.stringify({ name, capacity: 1, takesJobs: true }))
      fixture.do({ type: 'create', path: `${root}/workers/${name}`, data, mode: 'ephemeral' }, session)
      fixture.create(`${root}/inbox/${name}`)
      const add = [{ name, data: bytes('{}\n'), replaces: false, keptMs: 0 }]
      fixture.do({ type: 'decide', path: root, request: { of: 'jobs', add, worker: '', end: [] } })
    }
  }
  const { state } = fixture
  const expiry = { type: 'expireSession', session: bob, generation: 1 } as const
  const work = [...state.applyInSteps(stampOf(20 * count), expiry, () => {})]
  for (const root of roots) assert.deepEqual(state.tree.existing(`${root}/inbox`).childNames(), ['b'])
  return work.reduce((sum, units) => sum + units, 0)
}

describe('an entry that changes many job queues', () => {
  for (const folders of [[], ['/steps']])
    it(`takes linear time ${folders.length === 0 ? 'without' : 'with'} steps`, () => {
      const ratio = workOfExpiry(200, folders) / workOfExpiry(50, folders)
      assert.ok(ratio < 4.5, `four times as many queues take ${ratio} times as much work`)
    })
})
