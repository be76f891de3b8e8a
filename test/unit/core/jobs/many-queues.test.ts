import assert from 'node:assert/strict'
import { bob, bytes, carol, Fixture, remove, stampOf } from '../tree/fixture.ts'

/** Creates a queue in which each worker runs one job. */
function addBusyQueue(
  fixture: Fixture,
  root: string,
  folders: readonly string[],
  workers: Record<string, typeof bob>,
): void {
  for (const path of ['', '/workers', '/inbox', ...folders]) fixture.create(root + path)
  for (const [name, session] of Object.entries(workers)) {
    const data = bytes(JSON.stringify({ name, capacity: 1, takesJobs: true }))
    fixture.do({ type: 'create', path: `${root}/workers/${name}`, data, mode: 'ephemeral' }, session)
    fixture.create(`${root}/inbox/${name}`)
    const add = [{ name, data: bytes('{}\n'), replaces: false, keptMs: 0 }]
    fixture.do({ type: 'decide', path: root, request: { of: 'jobs', add, worker: '', end: [] } })
  }
}

/** Ends a session that runs one job in each queue, and returns the units of work that the entry takes. */
function workOfExpiry(count: number, folders: readonly string[]): number {
  const fixture = new Fixture()
  const roots = Array.from({ length: count }, (_, index) => `/queue-${index}`)
  for (const root of roots) addBusyQueue(fixture, root, folders, { a: bob, b: carol })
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

describe('the assignments of all job queues', () => {
  it('are measured correctly while jobs start, a worker leaves and a queue is deleted', () => {
    const fixture = new Fixture()
    const { state } = fixture
    const assertAssigned = (...roots: string[]): void =>
      assert.deepEqual(state.deciders.jobs.measureAssignments(state.tree), {
        count: roots.length,
        bytes: roots.reduce((sum, root) => sum + state.tree.existing(`${root}/inbox/a`).childBytes, 0),
      })
    addBusyQueue(fixture, '/x', [], { a: bob })
    assertAssigned('/x')
    addBusyQueue(fixture, '/y', [], { a: carol })
    assertAssigned('/x', '/y')
    fixture.do(remove('/x/workers/a'))
    assertAssigned('/y')
    const subtree = (path: string): string[] => [
      ...state.tree
        .existing(path)
        .childNames()
        .flatMap((name) => subtree(`${path}/${name}`)),
      path,
    ]
    fixture.do({ type: 'multi', operations: subtree('/y').map((path) => remove(path)) })
    assertAssigned()
  })
})
