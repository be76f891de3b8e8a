/** Limits and edge cases of the job dispatcher. dispatcher-walk.test.ts covers its general invariants. */
import assert from 'node:assert/strict'
import { zxidPlus, zxidZero } from '../../../../lib/base/zxid.ts'
import { bucketOf } from '../../../../lib/core/jobs/records/kept-ids.ts'
import type { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { ReplicatedState as State } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import type { OperationResult } from '../../../../lib/core/tree/operation.ts'
import { dataBytesMax } from '../../../../lib/core/tree/request-limits.ts'
import { finish } from '../../../../lib/core/tree/steps.ts'
import { alice, bob, bytes, Fixture } from '../tree/fixture.ts'
import { digestOfState, stateFrom } from '../tree/state.ts'

const root = '/jobs/mails'

class Queue extends Fixture {
  constructor() {
    super()
    for (const path of ['/jobs', root]) this.create(path)
    this.jobs({})
  }

  jobs(request: Partial<DecisionRequest<'jobs'>>, path = root): OperationResult {
    return this.do({ type: 'decide', path, request: { of: 'jobs', add: [], worker: '', end: [], ...request } })
  }

  add(count: number, first = 0): void {
    const add = Array.from({ length: count }, (_, index) => ({
      name: `job-${first + index}`,
      data: bytes('{}\n'),
      replaces: false,
      keptMs: 0,
    }))
    this.jobs({ add })
  }

  work(id: string, session = bob, capacity = 1000, more: object = {}): void {
    const operations = [
      { type: 'create', path: `${root}/inbox/${id}`, data: undefined, mode: 'persistent' },
      {
        type: 'create',
        path: `${root}/workers/${id}`,
        data: bytes(JSON.stringify({ name: id, capacity, takesJobs: true, ...more })),
        mode: 'ephemeral',
      },
    ] as const
    for (const folder of ['inbox', 'workers'])
      if (this.state.tree.find(`${root}/${folder}`) === undefined) this.create(`${root}/${folder}`)
    this.do({ type: 'multi', operations }, session)
  }

  assigned(id: string): number {
    return this.state.tree.find(`${root}/inbox/${id}`)?.numChildren ?? 0
  }

  /** Applies the leader's follow-up entries until no work remains, and returns their number. */
  dispatchRemaining(): number {
    let entries = 0
    while (this.state.deciders.jobs.nextDueAt <= this.state.clockMs) {
      this.apply({ type: 'reap', path: root, czxid: zxidZero })
      entries += 1
      assert.ok(entries < 100)
    }
    return entries
  }
}

/** Restores the state as from a backup, without sessions and their ephemeral nodes. */
function restored(state: ReplicatedState): ReplicatedState {
  const restoration = new TreeRestoration(true)
  const frozen = state.freeze()
  while (!frozen.isDone) for (const record of frozen.take(1e6)) restoration.add(record)
  return new State(restoration.finish())
}

describe('the job dispatcher', () => {
  it('spreads large numbers of job assignments and requeues over several log entries', () => {
    const queue = new Queue()
    for (let first = 0; first < 250; first += 50) queue.add(50, first)
    queue.work('w')
    assert.equal(queue.assigned('w'), 100)
    assert.equal(queue.dispatchRemaining(), 2)
    assert.equal(queue.assigned('w'), 250)
    queue.apply({ type: 'expireSession', session: bob, generation: 1 })
    assert.equal(queue.assigned('w'), 150)
    queue.dispatchRemaining()
    assert.equal(queue.state.tree.find(`${root}/inbox/w`), undefined)
    queue.work('v', alice)
    assert.equal(queue.assigned('v'), 0)
    queue.skip(10_000)
    queue.add(1, 1000)
    queue.dispatchRemaining()
    assert.equal(queue.assigned('v'), 251)
  })

  it('assigns each job to the least loaded worker', () => {
    const queue = new Queue()
    queue.work('v', alice, 10)
    queue.add(3)
    queue.work('w', bob, 10)
    queue.add(5, 3)
    assert.deepEqual([queue.assigned('v'), queue.assigned('w')], [4, 4])
  })

  it('rejects a submission when the queue has 100,000 jobs', () => {
    const queue = new Queue()
    queue.add(1)
    Object.defineProperty(queue.state.tree.existing(`${root}/items`), 'numChildren', { value: 100_000 })
    const add = ['last', 'job-0'].map((name) => ({ name, data: bytes('{}\n'), replaces: true, keptMs: 0 }))
    const result = queue.jobs({ add })
    const { added } = (result as { answer: { added: readonly { outcome: string }[] } }).answer
    assert.deepEqual(
      added.map(({ outcome }) => outcome),
      ['full', 'replaced'],
    )
  })

  it('reassigns jobs that were running at backup time after the backup is restored', () => {
    const queue = new Queue()
    queue.add(1)
    queue.work('w')
    assert.equal(queue.assigned('w'), 1)
    queue.state = restored(queue.state)
    queue.dispatchRemaining()
    for (const session of [alice, bob]) queue.open(session)
    queue.work('v', bob)
    queue.skip(10_000)
    queue.add(1, 1)
    assert.deepEqual([queue.assigned('w'), queue.assigned('v')], [0, 2])
  })

  it("counts a queue's existing jobs when it estimates the work needed to load the queue", () => {
    const queue = new Queue()
    queue.create('/jobs/late')
    queue.create('/jobs/late/items')
    for (let index = 0; index < 50; index += 1) queue.create(`/jobs/late/items/${index}`)
    const open = { type: 'decide', path: '/jobs/late', request: { of: 'jobs', add: [], worker: '', end: [] } } as const
    assert.equal(queue.state.changesOf(queue.writeRequest(open)), 51)
    queue.do(open)
    assert.equal(queue.state.changesOf(queue.writeRequest(open)), 1)
  })

  it('does not assign due jobs as a side effect of a failed write', () => {
    const queue = new Queue()
    queue.work('w')
    queue.create(`${root}/items`)
    const data = bytes('{"delayMs":1000}\n')
    queue.do({ type: 'create', path: `${root}/items/late`, data, mode: 'persistent' })
    queue.create(`${root}/ended`)
    queue.skip(5_000)
    const open = { type: 'decide', path: root, request: { of: 'jobs', add: [], worker: '..', end: [] } } as const
    // The failed entry still deletes the expired node.
    const failed = queue.apply(queue.writeRequest(open), [`${root}/ended`])
    const changed = failed.changes.map(({ path }) => path)
    assert.deepEqual([failed.result.type, changed], ['error', [`${root}/ended`]])
    assert.equal(queue.dispatchRemaining(), 1)
    assert.equal(queue.assigned('w'), 1)
  })

  it("copies a job's payload into the worker's assignment node only if the payload is small and the ACLs match", () => {
    const secret = [{ scheme: 'digest', id: 'boss:hash', permissions: 'cdrwa' }]
    const cases = [
      { job: '{"hasValue":true}\nvalue', isGiven: true },
      { job: '{"hasValue":true}\nvalue', acl: secret, isGiven: false },
      { job: `{"hasValue":true}\n${'x'.repeat(0x1_0000 - 200)}`, isGiven: true },
      { job: `{"hasValue":true}\n${'x'.repeat(0x1_0000 - 60)}`, isGiven: false },
    ]
    for (const { job, acl, isGiven } of cases) {
      const queue = new Queue()
      queue.create(`${root}/items`)
      queue.do({ type: 'create', path: `${root}/items/mail`, data: bytes(job), mode: 'persistent', acl })
      queue.work('w', bob, 1)
      const { data } = queue.state.tree.existing(`${root}/inbox/w/mail`)
      const text = new TextDecoder().decode(data)
      assert.equal(text.endsWith(`\n${job}`), isGiven)
      assert.ok(text.length <= 0x1_0000)
      assert.equal(text.includes('value') || text.includes('xx'), isGiven)
    }
  })

  it('never writes a node above the data size limit, however large the job is', () => {
    const queue = new Queue()
    queue.create(`${root}/items`)
    const data = new Uint8Array(dataBytesMax).fill(120)
    data.set(bytes('{"hasValue":true}\n'))
    queue.do({ type: 'create', path: `${root}/items/large`, data, mode: 'persistent' })
    queue.work('w')
    const token = queue.state.tree.existing(`${root}/inbox/w/large`).czxid
    const failure = bytes(JSON.stringify({ failures: 3, error: 'x'.repeat(1000) }))
    const end = [{ name: 'large', token, outcome: 'failed', data: failure, keptMs: 0 }]
    const result = queue.jobs({ worker: 'w', end })
    assert.ok(result.type === 'decide' && result.answer.of === 'jobs' && result.answer.ended[0] === true)
    const failed = queue.state.tree.existing(`${root}/failed/large`)
    assert.ok(failed.dataLength > 1000 && failed.dataLength <= dataBytesMax, `${failed.dataLength}`)
  })

  it('tolerates malformed records written by other programs', () => {
    const deep = `{"name":${'['.repeat(8000)}${']'.repeat(8000)}}`
    for (const record of ['{"name":{"toString":1}}', deep, '{"capacity":"2"}', '[]', 'x']) {
      const queue = new Queue()
      queue.work('w')
      queue.create(`${root}/items`)
      queue.add(2)
      const data = bytes(record)
      for (const path of ['workers/w', 'inbox/w/job-0', 'items/job-0/run', 'items/job-1'])
        queue.do({ type: 'setData', path: `${root}/${path}`, data, version: -1 })
      queue.do({ type: 'delete', path: `${root}/items/job-0`, version: -1, recursive: true })
      const token = queue.state.tree.existing(`${root}/inbox/w/job-1`).czxid
      queue.jobs({ worker: 'w', end: [{ name: 'job-1', token, outcome: 'failed', data, keptMs: 0 }] })
      queue.add(1, 2)
      queue.do({ type: 'setData', path: `${root}/inbox/w/job-2`, data, version: -1 })
      queue.apply({ type: 'expireSession', session: bob, generation: 1 })
      queue.dispatchRemaining()
      assert.equal(queue.state.tree.find(`${root}/inbox/w`), undefined, record.slice(0, 30))
    }
  })

  it('immediately reruns a job that was replaced while running, whatever the outcome of the earlier run', () => {
    for (const isDead of [true, false]) {
      const queue = new Queue()
      queue.add(1)
      queue.work('w')
      const token = queue.state.tree.existing(`${root}/inbox/w/job-0`).czxid
      const data = bytes('{"key":"another"}\n')
      queue.jobs({ add: [{ name: 'job-0', data, replaces: true, keptMs: 0 }] })
      if (isDead) queue.apply({ type: 'expireSession', session: bob, generation: 1 })
      else queue.jobs({ worker: 'w', end: [{ name: 'job-0', token, outcome: 'done', data, keptMs: 0 }] })
      queue.work('v', alice)
      assert.equal(queue.assigned('v') + queue.assigned('w'), 1)
    }
  })

  it("revokes a worker's job if one transaction deletes the job and recreates it under the same name", () => {
    const queue = new Queue()
    queue.work('w')
    queue.add(1)
    const path = `${root}/items/job-0`
    const operations = [
      { type: 'delete', path: `${path}/run`, version: -1 },
      { type: 'delete', path, version: -1 },
      { type: 'create', path, data: bytes('{}\n'), mode: 'persistent' },
    ] as const
    queue.do({ type: 'multi', operations })
    assert.match(new TextDecoder().decode(queue.state.tree.find(`${root}/inbox/w/job-0`)?.data), /"revoked":true/)
  })

  it('keeps reporting a queue as due for dispatch until its pending jobs have been assigned', () => {
    const queue = new Queue()
    for (let first = 0; first < 150; first += 50) queue.add(50, first)
    queue.work('w')
    const { clockMs, deciders } = queue.state
    for (let attempt = 0; attempt < 2; attempt += 1) assert.deepEqual(deciders.jobs.due(clockMs), [root])
    queue.dispatchRemaining()
    assert.deepEqual(deciders.jobs.due(clockMs), [])
  })

  it('never creates children under an ephemeral node', () => {
    const queue = new Queue()
    queue.work('w')
    queue.create(`${root}/items`)
    for (const path of ['items/mine', 'taken']) queue.create(`${root}/${path}`, 'ephemeral')
    queue.jobs({ add: [{ name: 'a', data: bytes('{}\n'), replaces: false, keptMs: 1000 }] })
    assert.equal(queue.assigned('w'), 1)
    queue.apply({ type: 'expireSession', session: alice, generation: 1 })
    assert.deepEqual(queue.state.tree.existing(`${root}/items`).childNames(), ['a'])
    assert.ok(queue.state.tree.find(`${root}/taken/${bucketOf('a')}`) !== undefined)
  })

  it('returns a valid next dispatch time even when polled in the middle of applying a large log entry', () => {
    const queue = new Queue()
    queue.work('w')
    queue.create(`${root}/paused`)
    queue.add(150)
    const { state } = queue
    const stamp = { zxid: zxidPlus(state.lastZxid, 1), timeMs: 0, clockMs: state.clockMs }
    const request = queue.writeRequest({ type: 'delete', path: `${root}/paused`, version: -1 })
    const steps = state.applyInSteps(stamp, request, () => {})
    while (steps.next().done !== true) assert.ok(state.deciders.jobs.nextDueAt >= 0)
    assert.deepEqual([queue.assigned('w'), state.deciders.jobs.nextDueAt], [100, 0])
  })

  it('keeps an in-progress snapshot consistent while jobs are being assigned incrementally', () => {
    for (let readAt = 0; readAt < 12; readAt += 1) {
      const queue = new Queue()
      const workers = ['w1', 'w2', 'w3', 'w4']
      for (const worker of workers) queue.work(worker)
      queue.create(`${root}/paused`)
      queue.add(8)
      const { state } = queue
      // Pack the empty inboxes and the waiting jobs.
      state.tree.settle(0)
      const digest = digestOfState(state)
      const frozen = state.freeze()
      const stamp = { zxid: zxidPlus(state.lastZxid, 1), timeMs: 0, clockMs: state.clockMs }
      const request = queue.writeRequest({ type: 'delete', path: `${root}/paused`, version: -1 })
      const steps = state.applyInSteps(stamp, request, () => {})
      for (let step = 0; step < readAt; step += 1) steps.next()
      // Read all but the last record, so that the state stays frozen.
      const records = []
      while (frozen.records < frozen.total - 1) records.push(...frozen.take(1))
      finish(steps)
      while (!frozen.isDone) records.push(...frozen.take(1))
      assert.equal(digestOfState(stateFrom(records)), digest)
      for (const worker of workers) assert.equal(queue.assigned(worker), 2)
    }
  })

  it('rejects "/" as a queue path, and rejects retention times above the maximum TTL', () => {
    const queue = new Queue()
    const add = [{ name: 'a', data: bytes('{}'), replaces: false, keptMs: 2 ** 50 }]
    for (const result of [queue.jobs({}, '/'), queue.jobs({ add })])
      assert.equal(result.type === 'error' && result.code, 'COORD_BAD_ARGUMENTS')
  })

  it('rejects nested queues, invalid names and sessions without delete permission', () => {
    const queue = new Queue()
    queue.create(`${root}/items`)
    for (const path of ['/jobs', `${root}/items`])
      assert.deepEqual(queue.jobs({}, path), { type: 'error', code: 'COORD_BAD_ARGUMENTS', path })
    for (const name of ['a/b', '..', '']) {
      const result = queue.jobs({ add: [{ name, data: bytes('{}'), replaces: false, keptMs: 0 }] })
      assert.equal(result.type === 'error' && result.code, 'COORD_BAD_ARGUMENTS', name)
    }
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cr' }]
    for (const path of ['/jobs/other', '/jobs/other/items']) queue.create(path)
    queue.do({ type: 'setAcl', path: '/jobs/other/items', acl, version: -1 })
    const result = queue.jobs({}, '/jobs/other')
    assert.equal(result.type === 'error' && result.code, 'COORD_NO_AUTH')
  })
})
