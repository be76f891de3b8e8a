/** The state machine's rules for step histories: fencing, limits, legacy workers, child jobs and clean-up. */
import assert from 'node:assert/strict'
import { recordIn } from '../../../../lib/core/jobs/records/records.ts'
import { awaitedEventsMax, eventsMax, historyNodesMax } from '../../../../lib/core/jobs/records/step-records.ts'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import type { DecisionRequest } from '../../../../lib/core/tree/decisions.ts'
import { dataBytesMax } from '../../../../lib/core/tree/request-limits.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { encodeRecords, readRecords } from '../../../../lib/wire/stored.ts'
import { alice, bob, bytes, create, Fixture } from '../tree/fixture.ts'

const root = '/jobs/orders'
const key = 'a'.repeat(32)
const childKey = 'c'.repeat(32)
const line = (record: object): Uint8Array => bytes(`${JSON.stringify(record)}\n`)

class Queue extends Fixture {
  constructor() {
    super()
    for (const path of ['/jobs', root, `${root}/items`, `${root}/inbox`, `${root}/workers`]) this.create(path)
    this.submit('x', { key })
  }

  jobs(fields: Partial<DecisionRequest<'jobs'>>, session = bob): readonly unknown[] {
    const request = { of: 'jobs', add: [], worker: '', end: [], ...fields } as const
    const result = this.do({ type: 'decide', path: root, request }, session)
    assert.ok(result.type === 'decide' && result.answer.of === 'jobs')
    return [...result.answer.added.map(({ outcome }) => outcome), ...result.answer.ended]
  }

  submit(name: string, record: object, session = bob): unknown {
    return this.jobs({ add: [{ name, data: line(record), replaces: false, keptMs: 0 }] }, session)[0]
  }

  /** Submits the child `c` of the job `x`. */
  submitChild(fields: object = {}, session = bob): unknown {
    const parent = { root, job: 'x', step: 'ship', worker: 'w', token: `${this.token('x')}`, position: 0, ...fields }
    return this.submit('c', { parent, key: childKey }, session)
  }

  command(action: string, name: string, data = bytes('')): string | undefined {
    const commands = [{ action, name, czxid: 0n, key: '', data }]
    const result = this.do({ type: 'decide', path: root, request: { of: 'jobCommands', commands } })
    assert.ok(result.type === 'decide' && result.answer.of === 'jobCommands')
    return result.answer.results[0]?.outcome
  }

  send(name: string): string | undefined {
    return this.command('send', 'x', line({ name }))
  }

  register(id = 'w', record: object = { runsSteps: true, capacity: 2 }): this {
    const data = line({ takesJobs: true, ...record })
    this.do(
      {
        type: 'multi',
        operations: [create(`${root}/inbox/${id}`), create(`${root}/workers/${id}`, { mode: 'ephemeral', data })],
      },
      bob,
    )
    return this
  }

  assigned(id = 'w'): readonly string[] {
    return this.state.tree.existing(`${root}/inbox/${id}`).childNames()
  }

  token(name: string): bigint {
    return this.state.tree.existing(`${root}/inbox/w/${name}`).czxid
  }

  report(outcome: string, position: number, record: object, name = 'x', token = this.token(name)): unknown {
    return this.jobs({ worker: 'w', end: [{ name, token, outcome, data: line(record), keptMs: position }] })[0]
  }

  step(position: number, token?: bigint): unknown {
    return this.report('record', position, { kind: 'step', name: `s${position}` }, 'x', token)
  }

  /** The number of nodes in the history of the job `x`. */
  get size(): number | undefined {
    return this.state.tree.find(`${root}/steps/x@${key}`)?.numChildren
  }

  restore(): void {
    const frozen = this.state.freeze()
    const restoration = new TreeRestoration()
    while (!frozen.isDone) readRecords(encodeRecords(frozen.take(1e6)), restoration)
    this.state = new ReplicatedState(restoration.finish())
  }
}

describe('the step history of a multi-step job', () => {
  it('rejects step results and suspend requests that carry a stale fencing token', () => {
    const queue = new Queue().register()
    const stale = queue.token('x')
    queue.do({ type: 'delete', path: `${root}/inbox/w/x`, version: -1 })
    assert.deepEqual([queue.step(0, stale), queue.report('suspend', 0, {}, 'x', stale)], [false, false])
    assert.equal(queue.step(0), true)
  })

  it('rejects a step result from a cancelled job after the job id is reused', () => {
    const queue = new Queue().register()
    queue.command('cancel', 'x')
    queue.submit('x', { key: 'b'.repeat(32) })
    assert.equal(queue.step(0), false)
  })

  it('rejects step results and suspend requests that are based on an outdated copy of the history', () => {
    const queue = new Queue().register()
    assert.deepEqual([queue.step(0), queue.step(0)], [true, false])
    queue.send('approval')
    assert.equal(queue.report('suspend', 1, { suspended: {} }), false)
    assert.equal(queue.report('suspend', 3, { suspended: {} }), true)
    queue.restore()
    queue.jobs({})
    assert.deepEqual(queue.assigned(), [])
    queue.send('other')
    assert.deepEqual(queue.assigned(), ['x'])
  })

  it('records either the arrival or the timeout of an awaited event, but never both', () => {
    const queue = new Queue().register()
    queue.send('a')
    assert.equal(queue.report('record', 2, { kind: 'event', name: 'a' }), false)
    assert.equal(queue.report('record', 2, { kind: 'event', name: 'b' }), true)
    assert.equal(queue.send('b'), 'exists')
  })

  it("does not end the job's retry backoff early when an event is sent to the job", () => {
    const queue = new Queue().register()
    queue.report('again', 0, { attempt: 1, failures: 1, of: 0, pauseMs: 60_000 })
    queue.send('approval')
    assert.deepEqual(queue.assigned(), [])
  })

  it('reserves limited room for the events that the job waits for @slow', () => {
    const queue = new Queue().register()
    const names = Array.from({ length: awaitedEventsMax - eventsMax + 1 }, (_, index) => `awaited${index}`)
    for (const [position, name] of names.entries())
      queue.report('record', position, { resets: position === 0 || undefined, kind: 'wait', name })
    queue.report('record', names.length, { kind: 'wait', name: 'nap', isSleep: true })
    for (let count = 0; count < eventsMax; count += 1) queue.send(`e${count}`)
    const rejected = ['nap', 'other', ...names].filter((name) => queue.send(name) === 'full')
    assert.deepEqual(rejected, ['nap', 'other', names.at(-1)])
  })

  it('is capped in size, and is deleted in batches when the job is cancelled @slow', () => {
    const queue = new Queue().register()
    for (let count = 0; count < eventsMax; count += 1) queue.send(`e${count}`)
    assert.equal(queue.send('excess'), 'full')
    const token = queue.token('x')
    const end = Array.from({ length: historyNodesMax }, (_, keptMs) => ({
      name: 'x',
      token,
      outcome: 'record',
      data: line({ kind: 'step', name: 's' }),
      keptMs: keptMs + 2 * eventsMax,
    }))
    queue.jobs({ worker: 'w', end })
    assert.equal(queue.size, historyNodesMax)
    assert.equal(queue.submitChild(), 'history')
    queue.command('cancel', 'x')
    assert.equal(queue.size, historyNodesMax - 1000)
    queue.restore()
    for (let entries = 0; entries < 20; entries += 1) {
      assert.equal(queue.state.deciders.jobs.nextDueAt, 0)
      queue.jobs({})
    }
    assert.equal(queue.size, undefined)
  })

  it('is not deleted when another job with a malformed key completes', () => {
    for (const invalid of [{ toString: 1 }, [key]]) {
      const queue = new Queue().register()
      queue.step(0)
      queue.submit('y', { key: invalid })
      assert.equal(queue.report('done', 1000, {}, 'y'), true)
      queue.report('failed', 0, {})
      queue.submit('x', { key: invalid })
      queue.restore()
      queue.jobs({})
      assert.deepEqual(queue.state.tree.existing(`${root}/steps`).childNames(), [`x@${key}`])
    }
  })

  it('survives a snapshot restore while the job is running or dead-lettered', () => {
    const queue = new Queue().register()
    queue.step(0)
    for (const next of [() => queue.report('failed', 0, {}), () => queue.command('cancel', 'x')]) {
      queue.restore()
      queue.jobs({})
      assert.equal(queue.size, 1)
      next()
    }
    assert.equal(queue.size, undefined)
  })
})

describe('a replica that is restored from snapshots @slow', () => {
  /** Applies one random operation to a queue with step histories. */
  function operate(queue: Queue, random: Random): void {
    const { tree } = queue.state
    const anyOf = (parent: string): string =>
      random.pick([...(tree.find(`${root}/${parent}`)?.childNames() ?? []), 'x'])
    const newKey = (): string => `${random.between(1, 1e9)}`.padStart(32, '0')
    const [name, step] = [anyOf('inbox/w'), `s${random.between(0, 3)}`]
    const token = tree.find(`${root}/inbox/w/${name}`)?.czxid ?? 0n
    const key = String(recordIn(tree.find(`${root}/items/${name}`)?.data)['key'])
    const position = tree.find(`${root}/steps/${name}@${key}`)?.numChildren ?? 0
    const parent = { root, job: name, step, worker: 'w', token: `${token}`, position }
    const remove = (path: string): unknown =>
      queue.do({ type: 'delete', path: `${root}/${path}`, version: -1, recursive: true })
    random.pick([
      () => queue.submit(`j${random.between(0, 9)}`, { key: newKey(), group: step }),
      () => queue.submit(`${key}-${step}`, { parent, key: newKey() }),
      () => queue.report('record', position, { kind: 'step', name: step }, name, token),
      () => queue.report('suspend', position, { suspended: { children: 2, batchMs: 1 } }, name, token),
      () => queue.report(random.pick(['done', 'failed']), 1000, { retryFrom: 0 }, name, token),
      () => queue.command('send', anyOf('items'), line({ name: step })),
      () => queue.command('retry', anyOf('failed')),
      () => remove(`inbox/old/${anyOf('inbox/old')}`),
      () => remove(random.pick(['items', 'failed', 'steps'].map((folder) => `${folder}/${anyOf(folder)}`))),
    ])()
  }

  it('makes the same changes to step histories as a replica that applied every entry', () => {
    const [live, restored] = [0, 1].map(() => {
      const queue = new Queue().register().register('old', { capacity: 1 })
      return { queue, random: new Random(1, 'histories') }
    }) as [{ queue: Queue; random: Random }, { queue: Queue; random: Random }]
    let histories = 0
    for (let count = 0; count < 1500; count += 1) {
      if (count % 7 === 0) restored.queue.restore()
      for (const { queue, random } of [live, restored]) operate(queue, random)
      assert.deepEqual(restored.queue.state.history, live.queue.state.history, `after ${count} operations`)
      histories = Math.max(histories, live.queue.state.tree.find(`${root}/steps`)?.numChildren ?? 0)
    }
    assert.ok(histories >= 5, `only ${histories} histories existed at once`)
  })
})

describe('the job dispatcher with a legacy worker that does not support multi-step jobs', () => {
  it('does not assign jobs that have a step history to the legacy worker', () => {
    const queue = new Queue()
    queue.send('approval')
    queue.submit('y', { key: 'b'.repeat(32) })
    queue.restore()
    queue.register('old', { capacity: 5 })
    assert.deepEqual(queue.assigned('old'), ['y'])
  })

  it('does not assign a child job to the legacy worker, even if all other workers are busy', () => {
    const queue = new Queue().register('w', { runsSteps: true, capacity: 1 }).register('old', { capacity: 5 })
    queue.submitChild()
    assert.deepEqual(queue.assigned('old'), [])
    queue.report('suspend', 2, { suspended: {} })
    assert.deepEqual(queue.assigned(), ['c'])
  })
})

describe('submitting a child job', () => {
  it('requires the session and fencing token of the worker that runs the parent job', () => {
    const queue = new Queue().register()
    assert.deepEqual([queue.submitChild({}, alice), queue.submitChild({ token: '1' })], ['lost', 'lost'])
    assert.equal(queue.submitChild(), 'new')
  })

  it("does not rerun a finished child, unless the parent is retrying after the child's failure", () => {
    const queue = new Queue().register()
    queue.submitChild()
    queue.report('failed', 0, { error: 'declined' }, 'c')
    assert.deepEqual([queue.submitChild(), queue.submitChild({ position: 3 })], ['recorded', 'new'])
    queue.report('done', 0, {}, 'c')
    assert.equal(queue.submitChild({ position: 9 }), 'recorded')
  })

  it('fails if the job exceeds the node size limit after it is re-serialized for storage', () => {
    const queue = new Queue().register()
    const parent = { root, job: 'x', step: 'ship', worker: 'w', token: `${queue.token('x')}`, position: 0 }
    // `JSON.stringify` writes 1e20 with 21 digits.
    const record = `{"parent":${JSON.stringify(parent)},"key":"${childKey}","numbers":[${'1e20,'.repeat(100)}0]}\n`
    const data = bytes(record.padEnd(dataBytesMax, 'v'))
    assert.deepEqual(queue.jobs({ add: [{ name: 'c', data, replaces: false, keptMs: 0 }] }), ['tooLarge'])
    assert.equal(queue.state.tree.find(`${root}/items/c`), undefined)
  })

  it("does not retry an unrelated dead-lettered job if the parent's reference to the child is forged", () => {
    const queue = new Queue().register()
    queue.submit('c', { key: childKey })
    queue.report('record', 0, { kind: 'step', name: 'secret' }, 'c')
    queue.report('failed', 0, {}, 'c')
    queue.step(0)
    const data = line({ child: `${root}/steps/c@${childKey}`, failedAt: 0 })
    queue.do(create(`${root}/steps/x@${key}/+ship`, { data }))
    queue.submitChild({ position: 2 })
    assert.notEqual(queue.state.tree.find(`${root}/failed/c`), undefined)
  })

  it('lets only the submitted child report a result to the parent, not a job with a forged parent reference', () => {
    const queue = new Queue().register()
    queue.submitChild()
    const forged = create(`${root}/steps/f@${'f'.repeat(32)}`, { data: line({ root, job: 'x', step: 'ship' }) })
    queue.do({ type: 'multi', operations: [forged] })
    assert.equal(queue.size, 2)
    queue.command('cancel', 'c')
    assert.equal(recordIn(queue.state.tree.find(`${root}/steps/x@${key}/2`)?.data)['kind'], 'result')
  })
})

describe('a job that replaces itself when the reserve is spent', () => {
  function replace(readers: number) {
    const queue = new Queue()
    for (let n = 0; n < 50; n += 1) queue.send(`event-${n}`)
    const acl = [
      { scheme: 'world', id: 'anyone', permissions: 'cdrwa' },
      ...Array.from({ length: readers }, (_, n) => ({
        scheme: 'digest',
        id: `${n}:`.padEnd(1000, 'h'),
        permissions: 'r',
      })),
    ]
    assert.equal(queue.do({ type: 'setAcl', path: `${root}/items/x`, acl, version: -1 }).type, 'setAcl')
    queue.pressure = { isFull: true, includesShortQueues: true, budget: 'a budget', reserve: 'spent' }
    const data = line({ handover: { key, read: [], isOwn: true }, key: childKey })
    const [outcome] = queue.jobs({ add: [{ name: 'x', data, replaces: true, keptMs: 0 }] })
    return [outcome, queue.size, queue.state.tree.find(`${root}/steps/x@${childKey}`)?.numChildren]
  }

  it('carries its events over if they fit', () => {
    assert.deepEqual(replace(1), ['replaced', undefined, 100])
  })

  it('is rejected, and keeps its events, if the ACL that they would inherit does not fit', () => {
    assert.deepEqual(replace(50), ['quota', 100, undefined])
  })
})

describe('an ephemeral node in the place of the histories', () => {
  // The logs of level 9 must replay as they did, which deletes the first child's history.
  for (const [level, kept] of [
    [9, 'b,x'],
    [10, 'a,b,x'],
  ] as const)
    it(`leaves the histories of the jobs ${kept} at level ${level}`, () => {
      const queue = new Queue().register()
      queue.level = level
      queue.do(create(`${root}/steps`, { mode: 'ephemeral' }))
      const add = ['a', 'b'].map((name) => {
        const parent = { root, job: 'x', step: name, worker: 'w', token: `${queue.token('x')}`, position: 0 }
        return { name, data: line({ parent, key: name.repeat(32) }), replaces: false, keptMs: 0 }
      })
      assert.deepEqual(queue.jobs({ add }), ['new', 'new'])
      const histories = queue.state.tree.existing(`${root}/steps`).childNames()
      assert.equal(histories.map((name) => name[0]).join(), kept)
    })
})
