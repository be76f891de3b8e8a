/** Writes that look like those of running work, or whose size is not in their request, meet the overdraft too. */
import assert from 'node:assert/strict'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import { openAcl } from '../../../../lib/core/tree/acl.ts'
import { exactMark } from '../../../../lib/core/tree/inherited-acl.ts'
import type { Operation, SubOperation } from '../../../../lib/core/tree/operation.ts'
import { encodeSlice, readRecords } from '../../../../lib/wire/stored.ts'
import { bytes, create, Fixture, remove, setData } from './fixture.ts'

const root = '/jobs/mails'
const spent = { isFull: true, includesShortQueues: true, budget: 'a budget', reserve: 'spent' } as const

/** A queue with a running job, in a state that has used up the overdraft. */
class SpentState extends Fixture {
  constructor() {
    super()
    for (const path of ['/jobs', root, `${root}/items`, `${root}/inbox`, `${root}/workers`]) this.create(path)
    this.create('/lock')
    const add = [{ name: 'x', data: bytes('{}\n'), replaces: false, keptMs: 0 }]
    this.do({ type: 'decide', path: root, request: { of: 'jobs', add, worker: '', end: [] } })
    const data = bytes('{"takesJobs":true,"capacity":1}')
    this.multi(create(`${root}/inbox/w`), create(`${root}/workers/w`, { mode: 'ephemeral', data }))
    this.create('/room')
    this.setData('/room', 'r'.repeat(1500))
    this.pressure = spent
    for (let n = 0, size = 2 ** 19; size >= 1; n += 1)
      if (!this.accepts(this.fenced(create(`/${n}`, { data: new Uint8Array(size) })))) size /= 2
    for (let size = 512; size >= 1; size /= 2)
      this.accepts(this.fenced(setData('/room', 'r'.repeat(this.stat('/room').dataLength + size))))
  }

  fenced(...operations: SubOperation[]): Operation {
    return { type: 'multi', operations, ifHeld: { path: '/lock', czxid: this.stat('/lock').czxid } }
  }

  /** Replaces the state with a copy from its snapshot. A lasting copy starts a new ensemble. */
  restore(isLasting: boolean): void {
    const [frozen, restoration] = [this.state.freeze(), new TreeRestoration(isLasting)]
    while (!frozen.isDone) readRecords(encodeSlice(frozen, 2 ** 16), restoration)
    this.state = new ReplicatedState(restoration.finish())
  }

  accepts(operation: Operation): boolean {
    const result = this.do(operation)
    if (result.type === 'error') assert.equal(result.code, 'COORD_QUOTA_EXCEEDED')
    return result.type !== 'error'
  }
}

describe('an overdraft that is used up @slow', () => {
  it('accepts the registration of a worker, but no data along with it', () => {
    const state = new SpentState()
    const register = (...operations: SubOperation[]) =>
      state.accepts({ type: 'multi', operations: [...operations, create(`${root}/workers/v`, { mode: 'ephemeral' })] })
    const data = new Uint8Array(2000)
    assert.equal(register(create(`${root}/workers/notes`, { data })), false)
    assert.equal(register(create(`${root}/inbox/v`, { data })), false)
    assert.equal(register(create(`${root}/inbox/v`)), true)
  })

  it('accepts the ACL that a node has, but no mark of inheritance in front of it', () => {
    const state = new SpentState()
    assert.equal(state.accepts({ type: 'setAcl', path: '/room', acl: openAcl, version: -1 }), true)
    assert.equal(state.accepts({ type: 'setAcl', path: '/room', acl: [exactMark, ...openAcl], version: -1 }), false)
  })

  it('is still used up after a restart', () => {
    const state = new SpentState()
    state.restore(false)
    assert.equal(state.accepts(state.fenced(create('/new'))), false)
  })

  it('leaves no trace in the first snapshot of a new ensemble, which may have members of 0.14.0', () => {
    const state = new SpentState()
    state.restore(true)
    const records = state.state.freeze().take(2 ** 16)
    assert.equal('overdraft' in (records[0] as object), false)
    assert.equal(
      records.some((one) => one.kind === 'decision' && one.record.of === 'limit'),
      false,
    )
  })

  it('counts the ACLs of the parents that a write creates', () => {
    const state = new Fixture()
    const readers = Array.from({ length: 900 }, (_, n) => ({
      scheme: 'digest',
      id: `${n}:`.padEnd(1000, 'h'),
      permissions: 'r',
    }))
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }, ...readers]
    state.do(create('/protected', { acl }))
    state.pressure = spent
    const ephemeral = (path: string) => state.do(create(path, { mode: 'ephemeral', parents: true, acl })).type
    assert.deepEqual([ephemeral('/protected/a/b/c'), ephemeral('/protected/a/b')], ['error', 'create'])
  })

  it('accepts the outcomes that a worker reports with ordinary writes', () => {
    const [assignment, job, run] = [`${root}/inbox/w/x`, `${root}/items/x`, `${root}/items/x/run`]
    const failure = [remove(assignment), setData(run, JSON.stringify({ error: 'e'.repeat(300) }))]
    const result = [
      ...[assignment, run, job].map((path) => remove(path)),
      create('/result', { data: new Uint8Array(300) }),
    ]
    for (const operations of [failure, result])
      assert.equal(new SpentState().accepts({ type: 'multi', operations }), true)
  })

  it('gets no room from a shorter record of a run', () => {
    const [state, run] = [new SpentState(), `${root}/items/x/run`]
    const longer = setData('/room', 'r'.repeat(state.stat('/room').dataLength + 10))
    assert.equal(state.accepts(state.fenced(setData(run, '{}'), longer)), false)
    assert.equal(state.accepts(state.fenced(remove(run), create(run), longer)), false)
    state.setData(run, '{}')
    assert.equal(state.accepts(state.fenced(longer)), false)
  })

  for (const path of [`${root}/items/x/run`, `${root}/inbox/w/x`])
    it(`gets no room from the deletion of ${path}, which the dispatcher creates again`, () => {
      const state = new SpentState()
      assert.equal(state.accepts(state.fenced(remove(path), create('/moved'))), false)
      state.delete(path)
      assert.equal(state.accepts(state.fenced(create('/new'))), false)
      assert.equal(state.accepts(state.fenced(remove('/room'), create('/moved'))), true)
    })
})
