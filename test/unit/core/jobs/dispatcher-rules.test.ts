/** The rules of the job dispatcher that clients cannot reach through the recipe, or only in a mixed ensemble. */
import assert from 'node:assert/strict'
import { zxidPlus, zxidZero } from '../../../../lib/base/zxid.ts'
import { TreeMachine } from '../../../../lib/core/state/tree-machine.ts'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import { alice, bob, bytes, carol, create, Fixture } from '../tree/fixture.ts'
import { stateFrom } from '../tree/state.ts'

const root = '/jobs/mails'

type Request = DecisionRequest<'jobs'>

const submission = (name: string, record: object = {}, more: object = {}): Request['add'][number] => ({
  name,
  data: bytes(`${JSON.stringify(record)}\n`),
  replaces: false,
  keptMs: 0,
  ...more,
})

class Queue extends Fixture {
  constructor() {
    super()
    for (const path of ['/jobs', root, `${root}/items`, `${root}/inbox`, `${root}/workers`]) this.create(path)
    this.jobs({})
  }

  /** The error code, or the outcomes of the submissions followed by those of the reports. */
  jobs(fields: Partial<Request>, session = alice): string | readonly unknown[] {
    const request = { of: 'jobs', add: [], worker: '', end: [], ...fields } as const
    const result = this.do({ type: 'decide', path: root, request }, session)
    if (result.type === 'error') return result.code
    assert.ok(result.type === 'decide' && result.answer.of === 'jobs')
    return [...result.answer.added.map(({ outcome }) => outcome), ...result.answer.ended]
  }

  command(action: string, name: string, data = bytes(''), czxid = 0n): string | undefined {
    const commands = [{ action, name, czxid, key: '', data }]
    const result = this.do({ type: 'decide', path: root, request: { of: 'jobCommands', commands } })
    assert.ok(result.type === 'decide' && result.answer.of === 'jobCommands')
    return result.answer.results[0]?.outcome
  }

  /** Registers a worker in bob's session. */
  register(record: object = { takesJobs: true }): void {
    const data = bytes(JSON.stringify({ capacity: 1, ...record }))
    const operations = [create(`${root}/inbox/w`), create(`${root}/workers/w`, { mode: 'ephemeral', data })]
    this.do({ type: 'multi', operations }, bob)
  }

  allow(child: string, permissions: string): void {
    const acl = [{ scheme: 'world', id: 'anyone', permissions }]
    assert.equal(this.do({ type: 'setAcl', path: `${root}${child}`, acl, version: -1 }).type, 'setAcl')
  }

  restore(): void {
    const frozen = this.state.freeze()
    const records = []
    while (!frozen.isDone) records.push(...frozen.take(1e6))
    this.state = stateFrom(records)
  }

  get assigned(): readonly string[] {
    return this.state.tree.existing(`${root}/inbox/w`).childNames()
  }

  report(name: string, outcome = 'done'): Pick<Request, 'worker' | 'end'> {
    const token = this.state.tree.existing(`${root}/inbox/w/${name}`).czxid
    return { worker: 'w', end: [{ name, token, outcome, data: bytes('{}'), keptMs: 1000 }] }
  }

  /** Completes `count` jobs, and returns their names. */
  complete(count: number): readonly string[] {
    return Array.from({ length: count }, () => {
      const [name = ''] = this.assigned
      this.jobs(this.report(name), bob)
      return name
    })
  }
}

describe('the job dispatcher', () => {
  it("lets only the assigned worker complete a job, regardless of the queue's ACLs", () => {
    const queue = new Queue()
    queue.register()
    queue.jobs({ add: [submission('a')] })
    for (const child of ['', '/items', '/inbox/w']) queue.allow(child, 'r')
    for (const outcome of ['done', 'failed', 'back', 'started'])
      assert.deepEqual(queue.jobs(queue.report('a', outcome), carol), [false])
    assert.deepEqual(queue.assigned, ['a'])
    assert.deepEqual(queue.jobs(queue.report('a'), bob), [true])
  })

  it('requires the same permissions for a job submission as for the equivalent znode write', () => {
    const queue = new Queue()
    queue.jobs({ add: [submission('a', {}, { keptMs: 1000 })] })
    queue.allow('/items/a', 'r')
    queue.allow('/taken', 'r')
    const add = [submission('a', {}, { replaces: true }), submission('b', {}, { keptMs: 1 }), submission('c')]
    assert.deepEqual(queue.jobs({ add, acceptsRejections: true }), ['denied', 'denied', 'new'])
    queue.allow('/items', 'rdwa')
    assert.deepEqual(queue.jobs({ add: [submission('d')], acceptsRejections: true }), ['denied'])
  })

  it('records a job completion from a 0.2.0 client even if a submission in the same batch is rejected', () => {
    const queue = new Queue()
    queue.register()
    queue.jobs({ add: [submission('a')] })
    assert.equal(queue.jobs({ add: [submission('x'.repeat(16_370))] }), 'COORD_BAD_ARGUMENTS')
    queue.allow('/items', 'r')
    assert.equal(queue.jobs({ add: [submission('b')] }), 'COORD_NO_AUTH')
    assert.deepEqual(queue.jobs({ add: [submission('b')], ...queue.report('a') }, bob), ['quota', true])
  })

  it('requires the same permissions for cancel, retry, register and pause as for the equivalent znode writes', () => {
    const queue = new Queue()
    queue.register()
    queue.jobs({ add: [submission('failed'), submission('running'), submission('waiting')] })
    queue.jobs(queue.report('failed', 'failed'), bob)
    queue.allow('/items/running', 'r')
    assert.equal(queue.command('cancel', 'running'), 'denied')
    queue.allow('/items', 'cra')
    assert.equal(queue.command('cancel', 'waiting'), 'denied')
    queue.allow('/failed', 'cra')
    assert.deepEqual([queue.command('cancel', 'failed'), queue.command('retry', 'failed')], ['denied', 'denied'])
    queue.allow('/failed', 'cdr')
    queue.allow('/items', 'dr')
    assert.equal(queue.command('retry', 'failed'), 'denied')
    queue.allow('/workers', 'r')
    assert.equal(queue.command('register', 'v'), 'denied')
    queue.allow('', 'r')
    assert.equal(queue.command('pause', 'paused'), 'denied')
  })

  it("retries a dead-lettered job only if the czxid in the retry command matches the job's czxid", () => {
    const queue = new Queue()
    queue.register()
    queue.jobs({ add: [submission('a')] })
    queue.jobs(queue.report('a', 'failed'), bob)
    const { czxid } = queue.stat(`${root}/failed/a`)
    assert.deepEqual(
      [czxid - 1n, czxid].map((meant) => queue.command('retry', 'a', bytes(''), meant)),
      ['absent', 'applied'],
    )
  })

  it('assigns no jobs to a legacy worker that registered without the takesJobs flag', () => {
    const queue = new Queue()
    queue.jobs({ add: [submission('a')] })
    queue.register({})
    assert.deepEqual(queue.assigned, [])
  })

  it('serves job groups round-robin, longest-waiting first, even after a snapshot restore', () => {
    const queue = new Queue()
    for (const group of ['z', 'm', 'a']) queue.jobs({ add: [1, 2].map((n) => submission(`${group}${n}`, { group })) })
    queue.register()
    queue.restore()
    assert.deepEqual(queue.complete(6), ['z1', 'm1', 'a1', 'z2', 'm2', 'a2'])
  })

  it("keeps a job group's place in the round-robin order when a waiting job in the group is replaced", () => {
    const queue = new Queue()
    for (const group of ['c', 'b', 'a']) queue.jobs({ add: [submission(group, { group })] })
    queue.jobs({ add: [submission('c', { group: 'c' }, { replaces: true })] })
    queue.register()
    assert.deepEqual(queue.complete(3), ['c', 'b', 'a'])
  })

  it('adds a job group to the end of the round-robin order when its delayed job becomes due', () => {
    const queue = new Queue()
    queue.register()
    queue.jobs({ add: [submission('first', { group: 'a' }), submission('delayed', { group: 'd', delayMs: 100 })] })
    queue.jobs({ add: [submission('plain')] })
    queue.jobs({ add: [submission('second', { group: 'a' })] })
    queue.skip(200)
    assert.deepEqual(queue.complete(4), ['first', 'plain', 'second', 'delayed'])
  })

  it('indexes a backlog of due jobs over several event-loop turns, even after a snapshot restore @slow', () => {
    for (const isRestored of [false, true]) {
      const queue = new Queue()
      queue.jobs({ add: Array.from({ length: 1000 }, (_, n) => submission(`${n}`, { delayMs: 100, group: `${n}` })) })
      if (isRestored) queue.restore()
      const { state } = queue
      const silent = { changed() {}, applied() {}, replaced() {}, configurationAt: () => undefined, levelAt: () => 5 }
      const machine = new TreeMachine(state, 100, silent)
      const previous = state.lastZxid
      const requests = [queue.writeRequest(create(`${root}/items/late`))]
      const batch = { first: zxidPlus(previous, 1), previous, timeMs: 0, clockMs: 5000, settled: zxidZero, requests }
      let turns = 0
      for (; state.lastZxid === previous && turns < 100; turns += 1) machine.deliver(batch, 100)
      assert.equal(turns, 11)
    }
  })

  it('cancels a job without infinite recursion if the records of its earlier retries form a cycle', () => {
    for (const original of ['1', '2']) {
      const queue = new Queue()
      const data = bytes(`{"czxid":"1","retryOf":["${original}"]}`)
      queue.create(`${root}/ended`)
      for (const name of ['x', 'x@1', 'x@2'])
        queue.do(create(`${root}/ended/${name}`, { mode: 'persistent-ttl', ttlMs: 60_000, data }))
      queue.jobs({ add: [submission('x')] })
      assert.equal(queue.command('cancel', 'x'), 'applied')
      assert.deepEqual([...queue.state.tree.existing(`${root}/ended`).childNames()].sort(), ['x', 'x@1', 'x@2'])
    }
  })

  it('restores a snapshot after a job with an infinite delay and backoff was cancelled', () => {
    for (const ms of ['-1e999', '1e999']) {
      const queue = new Queue()
      queue.multi(
        create(`${root}/items/a`, { data: bytes(`{"delayMs":${ms}}`) }),
        create(`${root}/items/a/run`, { data: bytes(`{"pauseMs":${ms}}`) }),
      )
      queue.jobs({ add: [submission('b')] })
      assert.equal(queue.command('cancel', 'a'), 'applied')
      queue.restore()
      queue.register()
      assert.deepEqual(queue.assigned, ['b'])
    }
  })

  it('refuses to open a queue whose job nodes are read-only for the session', () => {
    const fixture = new Fixture()
    for (const path of ['/app', '/app/items', '/app/items/a', '/app/inbox', '/app/workers']) fixture.create(path)
    fixture.do({
      type: 'setAcl',
      path: '/app/items',
      acl: [{ scheme: 'world', id: 'anyone', permissions: 'r' }],
      version: -1,
    })
    const request = { of: 'jobs', add: [], worker: '', end: [] } as const
    assert.equal(fixture.fails({ type: 'decide', path: '/app', request }).code, 'COORD_NO_AUTH')
  })

  it("refuses to open a queue if the session lacks permission to delete the workers' assignment nodes", () => {
    const request = { of: 'jobs', add: [], worker: '', end: [] } as const
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cr' }]
    const inboxes = ['/app/inbox', '/app/inbox/u', '/app/inbox/u/m', '/app/inbox/u/m/n']
    const cases = [
      { restricted: '/app', paths: [] },
      { restricted: '/app/inbox', paths: inboxes },
      { restricted: '/app/inbox/u/m', paths: inboxes },
      { restricted: '/app/inbox/u', paths: [...inboxes, '/app/workers', '/app/workers/u'] },
    ]
    for (const { restricted, paths } of cases) {
      const fixture = new Fixture()
      for (const path of ['/app', '/app/items', ...paths]) fixture.create(path)
      fixture.do({ type: 'setAcl', path: restricted, acl, version: -1 })
      assert.equal(fixture.fails({ type: 'decide', path: '/app', request }).code, 'COORD_NO_AUTH', restricted)
      fixture.do({ type: 'decide', path: '/app', request: { ...request, add: [submission('a')] } })
      assert.ok(fixture.state.deciders.jobs.isEmpty, restricted)
    }
  })

  it("pauses a queue by bumping the version of its `inbox` znode, without overwriting the znode's data", () => {
    const queue = new Queue()
    queue.setData(`${root}/inbox`, 'keep')
    queue.allow('/inbox', 'r')
    assert.equal(queue.command('pause', 'paused'), 'applied')
    const { data, version } = queue.state.tree.existing(`${root}/inbox`)
    assert.deepEqual([new TextDecoder().decode(data), version], ['keep', 2])
  })

  it('offers a job to each worker in turn if the workers decline the job for lack of read permission', () => {
    const queue = new Queue()
    const workers = ['w1', 'w2', 'w3']
    for (const worker of workers) queue.command('register', worker, bytes('{"takesJobs":true}'))
    queue.jobs({ add: [submission('a')] })
    queue.allow('/items/a', 'cdwa')
    const offers = Array.from({ length: 6 }, () => {
      const worker = workers.find((id) => queue.state.tree.find(`${root}/inbox/${id}/a`) !== undefined) ?? ''
      const token = queue.stat(`${root}/inbox/${worker}/a`).czxid
      queue.jobs({ worker, end: [{ name: 'a', token, outcome: 'back', data: bytes(''), keptMs: 0 }] })
      queue.skip(2000)
      queue.jobs({})
      return worker
    })
    assert.deepEqual(offers, [...workers, ...workers])
  })
})
