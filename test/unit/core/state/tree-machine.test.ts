import assert from 'node:assert/strict'
import { zxidZero } from '../../../../lib/base/zxid.ts'
import { TreeMachine, type TreeMachineContext } from '../../../../lib/core/state/tree-machine.ts'
import type { Operation } from '../../../../lib/core/tree/operation.ts'
import { formatLimits, limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { type Batch, batchChangesMax } from '../../../../lib/core/zab/batch.ts'
import { alice, bytes, check, create, Fixture, setData, stampOf } from '../tree/fixture.ts'

const nodes = 2000
const changesPerTurn = 500

function machineOf({ state }: Fixture, surroundings: Partial<TreeMachineContext>): TreeMachine {
  const silent = { changed() {}, applied() {}, replaced() {}, configurationAt: () => undefined, levelAt: () => 4 }
  return new TreeMachine(state, changesPerTurn, { ...silent, ...surroundings })
}

/** The batch that follows the last entry. */
function nextBatch({ state: { lastZxid: previous } }: Fixture, requests: Batch['requests'], clockMs?: number): Batch {
  const stamp = stampOf(Number(previous) + 1)
  return {
    first: stamp.zxid,
    previous,
    timeMs: stamp.timeMs,
    clockMs: clockMs ?? stamp.clockMs,
    settled: zxidZero,
    requests,
  }
}

/** Deletes a large subtree over several turns. Returns the number of nodes left after each turn. */
function leftAfterTurns(beginSlice: TreeMachineContext['beginSlice']): number[] {
  const fixture = new Fixture()
  fixture.create('/t')
  for (let node = 0; node < nodes; node += 1) fixture.create(`/t/${node}`)
  const { state } = fixture
  const machine = machineOf(fixture, { beginSlice })
  const request = fixture.writeRequest({ type: 'delete', path: '/t', version: -1, recursive: true }, alice)
  const batch = nextBatch(fixture, [request])
  const before = state.tree.nodeCount
  const left: number[] = []
  while (machine.lastZxid !== batch.first) {
    assert.ok(machine.deliver(batch, changesPerTurn) >= changesPerTurn || machine.lastZxid === batch.first)
    left.push(state.tree.nodeCount)
  }
  assert.equal(state.tree.nodeCount, before - nodes - 1)
  return left
}

/** The largest number of nodes that one turn deleted. */
function mostOf(left: readonly number[]): number {
  return Math.max(...left.slice(1).map((count, index) => (left[index] as number) - count))
}

describe('applying a log entry with many changes @slow', () => {
  it('takes several event-loop turns, each with a limited number of changes', () => {
    const most = mostOf(leftAfterTurns(undefined))
    assert.ok(most > changesPerTurn / 2 && most <= changesPerTurn, `${most}`)
  })

  it('makes fewer changes per turn when the time budget runs out', () => {
    const most = mostOf(leftAfterTurns(() => () => false))
    assert.ok(most > 0 && most < 50, `${most}`)
  })

  it('checks the time budget periodically, not after every change', () => {
    let looks = 0
    leftAfterTurns(() => () => {
      looks += 1
      return true
    })
    assert.ok(looks > nodes / 100 && looks < nodes / 5, `${looks}`)
  })
})

describe('the rise to feature level 12', () => {
  it('indexes a long job queue again without waiting for a write, in its own batch and over several turns', () => {
    const fixture = new Fixture()
    fixture.level = 11
    fixture.create('/jobs')
    const key = 'a'.repeat(32)
    const job = { data: bytes(`{"key":"${key}"}\n`), replaces: false, keptMs: 0 }
    const add = Array.from({ length: nodes }, (_, index) => ({ ...job, name: `${index}` }))
    fixture.do({ type: 'decide', path: '/jobs', request: { of: 'jobs', add, worker: '', end: [] } })
    fixture.multi(create('/jobs/steps'), ...add.map(({ name }) => create(`/jobs/steps/${name}@${key}`)))
    const { state } = fixture
    const { jobs } = state.deciders
    const dispatch = { type: 'reap', path: '/jobs', czxid: zxidZero } as const
    let level = 11
    const machine = machineOf(fixture, { levelAt: () => level })
    const configure = (): unknown =>
      state.publishConfiguration({ ...stampOf(Number(state.lastZxid) + 1), level }, bytes(''))
    configure()
    assert.deepEqual([jobs.due(state.clockMs), machine.changesOf(dispatch)], [[], 1])
    level = 12
    configure()
    assert.deepEqual(jobs.due(state.clockMs), ['/jobs'])
    assert.ok(machine.changesOf(dispatch) > batchChangesMax)
    const batch = nextBatch(fixture, [dispatch])
    const childOf = state.tree.childOf.bind(state.tree)
    let lookups = 0
    state.tree.childOf = (parent, name) => {
      lookups += 1
      return childOf(parent, name)
    }
    for (; machine.lastZxid !== batch.first; lookups = 0) {
      machine.deliver(batch, 50)
      assert.ok(lookups < nodes / 2, `one turn has looked up ${lookups} nodes`)
    }
    assert.equal(state.tree.existing('/jobs/steps').numChildren, nodes)
    assert.deepEqual([jobs.due(state.clockMs), machine.changesOf(dispatch)], [[], 1])
  })
})

describe('TTL expiry', () => {
  const mortal = { mode: 'persistent-ttl', ttlMs: 1000 } as const

  /**
   * Returns a function that applies an operation at a given log clock time, and returns the reported changes and
   * result.
   */
  function machineFor(fixture: Fixture, level = 4): (clockMs: number, operation: Operation) => string[] {
    const told: string[] = []
    const machine = machineOf(fixture, {
      changed: (_, changes) => told.push(...changes.map(({ type, path }) => `${type} ${path}`)),
      applied: ({ result }) => told.push('code' in result ? result.code : result.type),
      levelAt: () => level,
    })
    return (clockMs, operation) => {
      told.length = 0
      machine.deliver(nextBatch(fixture, [fixture.writeRequest(operation, alice)], clockMs), changesPerTurn)
      return [...told]
    }
  }

  it('deletes expired nodes, children first, before applying the next operation, even if that operation fails', () => {
    const fixture = new Fixture()
    for (const path of ['/a', '/a/b', '/c', '/d']) fixture.do(create(path, mortal))
    const apply = machineFor(fixture)
    const { clockMs } = fixture.state
    assert.deepEqual(apply(clockMs + 900, setData('/d', 'x')), ['changed /d', 'setData'])
    const ended = ['deleted /a/b', 'deleted /c', 'deleted /a']
    const failing = { type: 'multi', operations: [setData('/d', 'x'), setData('/c', 'x')] } as const
    assert.deepEqual(apply(clockMs + 1000, failing), [...ended, 'COORD_NO_NODE'])
    assert.deepEqual(apply(clockMs + 1899, create('/d')), ['COORD_NODE_EXISTS'])
    assert.deepEqual(apply(clockMs + 1900, create('/d')), ['deleted /d', 'created /d', 'create'])
  })

  it('is not postponed by an update that was rolled back', () => {
    const fixture = new Fixture()
    fixture.do(create('/a', mortal))
    const apply = machineFor(fixture)
    const { clockMs } = fixture.state
    const failing = { type: 'multi', operations: [setData('/a', 'x'), create('/a/b'), check('/none')] } as const
    assert.deepEqual(apply(clockMs + 500, failing), ['COORD_NO_NODE'])
    assert.deepEqual(apply(clockMs + 1000, create('/a')), ['deleted /a', 'created /a', 'create'])
  })

  it('deletes many expired nodes over several event-loop turns, before the rest of the batch is applied', () => {
    const fixture = new Fixture()
    for (let node = 0; node < nodes; node += 1) fixture.do(create(`/${(node * 7) % nodes}`, mortal))
    const { state } = fixture
    const applied: string[] = []
    const machine = machineOf(fixture, { applied: ({ result }) => applied.push(result.type) })
    const write = fixture.writeRequest(create('/x'), alice)
    const requests = [write, { ...write, cxid: write.cxid + 1, operation: create('/y') }]
    const batch = nextBatch(fixture, requests, 1e6)
    const before = state.tree.nodeCount
    let turns = 0
    for (let left = before; machine.lastZxid === batch.previous; left = state.tree.nodeCount) {
      machine.deliver(batch, changesPerTurn)
      turns += 1
      assert.ok(left - state.tree.nodeCount <= changesPerTurn)
    }
    assert.ok(turns >= nodes / changesPerTurn, `${turns}`)
    assert.deepEqual([applied, state.tree.nodeCount], [['create', 'create'], before - nodes + 2])
    assert.equal(machine.lastZxid, batch.first + 1n)
  })

  it("does not delete expired nodes before a write when the ensemble's feature level is below 4", () => {
    const fixture = new Fixture()
    fixture.do(create('/a', mortal))
    assert.deepEqual(machineFor(fixture, 3)(fixture.state.clockMs + 5000, create('/a')), ['COORD_NODE_EXISTS'])
  })

  it('does not delete a node that has children', () => {
    const fixture = new Fixture()
    fixture.do(create('/a', mortal))
    fixture.do(create('/a/b'))
    const apply = machineFor(fixture)
    const { clockMs } = fixture.state
    assert.deepEqual(apply(clockMs + 5000, create('/x')), ['created /x', 'create'])
    assert.deepEqual(apply(clockMs + 6000, { type: 'delete', path: '/a/b', version: -1 }), ['deleted /a/b', 'delete'])
    assert.deepEqual(apply(clockMs + 6001, create('/a')), ['deleted /a', 'created /a', 'create'])
  })
})

describe('a backlog of expired rate-limit keys', () => {
  it('is evicted over several event-loop turns to free up quota for a new key', () => {
    const fixture = new Fixture()
    fixture.create('/app')
    const decide = (keys: readonly string[]): Operation => {
      const terms = { limit: 1, perMs: 1000, lateMs: 0, uses: 1, isFixed: false, back: [] }
      return {
        type: 'decide',
        path: '/app',
        request: { of: 'limit', ...terms, items: keys.map((key) => ({ key, calls: 1 })) },
      }
    }
    fixture.do(decide(Array.from({ length: nodes }, (_, index) => `${index}`)))
    fixture.do(create(limitsPathOf('/app'), { data: bytes(formatLimits({ hardCount: 1 })), parents: true }))
    const { limit } = fixture.state.deciders
    const keyCount = (): number => limit.records().flatMap(({ keys }) => keys).length
    const machine = machineOf(fixture, {})
    const batch = nextBatch(fixture, [fixture.writeRequest(decide(['new']))], 5000)
    const left = [keyCount()]
    while (machine.lastZxid !== batch.first) {
      machine.deliver(batch, changesPerTurn)
      left.push(keyCount())
    }
    assert.deepEqual([mostOf(left), left.at(-1)], [changesPerTurn, 1])
  })
})
