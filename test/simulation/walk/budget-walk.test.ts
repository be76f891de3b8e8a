/**
 * Checks the budgets' promises in a random walk over every command, in open and in protected trees. A new command is
 * covered as soon as it has a step (steps.ts), which packed-walk.test.ts requires.
 */
import assert from 'node:assert/strict'
import { contractOf } from '../../../lib/core/contracts.ts'
import { lastSteps } from '../../../lib/core/jobs/exempt-steps.ts'
import { ReplicatedState } from '../../../lib/core/state/apply.ts'
import { estimateSize } from '../../../lib/core/state/size-estimate.ts'
import type { DataTree } from '../../../lib/core/tree/data-tree.ts'
import type { Operation, TreeRequest } from '../../../lib/core/tree/operation.ts'
import { lastContainers, lastEphemerals, overdraftMax } from '../../../lib/core/tree/overdraft.ts'
import { Random } from '../../../lib/testing/random.ts'
import { decodeBatch } from '../../../lib/wire/log.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { checkpointOf, heapOf, lowered, measure, restore } from './sizes.ts'
import { takeStep } from './steps.ts'
import { Writer } from './writer.ts'

/** A restored state may take this many times the heap of the original. */
const heapMargin = 1.1

function writerOf(seed: number): Writer {
  const writer = new Writer(new Random(seed, 'budget walk'))
  writer.holdsPressure = true
  if (seed % 2 === 0) writer.protect()
  return writer
}

function replay(log: readonly Uint8Array[]): ReplicatedState {
  const state = new ReplicatedState()
  for (const bytes of log) {
    const { first: zxid, timeMs, clockMs, requests } = decodeBatch(bytes)
    state.apply({ zxid, timeMs, clockMs, ended: state.tree.takeEnded(clockMs) }, requests[0] as TreeRequest)
  }
  return state
}

/** Whether a command has an item that its contract names as work that frees room. */
function freesRoom(operation: Operation, tree: DataTree): boolean {
  if (operation.type !== 'decide') return false
  const { whenFull } = contractOf(operation.request)
  const items = Object.values(operation.request).flatMap((field) => (Array.isArray(field) ? field : []))
  const hasJobs = (tree.find(`${operation.path}/items`)?.numChildren ?? 0) > 0
  const kindOf = ({ action, outcome, data }: { action?: string; outcome?: string; data: Uint8Array }) => {
    if (hasJobs && (action === 'pause' || action === 'limit')) return 'backlogControl'
    return outcome === 'record' && data.length <= 512 ? 'exemptEntry' : (outcome ?? action ?? '')
  }
  return typeof whenFull === 'object' && items.some((item) => whenFull.freesRoom.includes(kindOf(item)))
}

describe('the budgets in a random walk', () => {
  for (const seed of seedsToRun(8)) {
    it(`estimate no less than the real checkpoint (seed ${seed})`, () => {
      const writer = writerOf(seed)
      for (let step = 0; step < 200; step += 1) {
        takeStep(writer, 0.1)
        for (const state of writer.replicas.states) assert.deepEqual(state.size, estimateSize(state))
        for (const state of step % 5 === 4 ? writer.replicas.states : []) {
          const [real, { disk }] = [Buffer.concat(checkpointOf(state)).length, estimateSize(state)]
          assert.ok(real <= disk, `a checkpoint of ${real} bytes counts as ${disk}`)
          assert.equal(restore(checkpointOf(state)).tree.weight, state.tree.weight)
        }
      }
    })

    it(`restore a state within its former heap, and within the estimate (seed ${seed})`, async () => {
      const writer = writerOf(seed)
      for (let step = 0; step < 250; step += 1) takeStep(writer, 0.05)
      const { log } = writer.replicas
      const chunks = checkpointOf(replay(log))
      const empty = await heapOf(() => new ReplicatedState())
      const [original, restored] = [await heapOf(() => replay(log)), await heapOf(() => restore(chunks))]
      const estimated = empty + estimateSize(restore(chunks)).heap
      assert.ok(restored <= heapMargin * original, `${original} bytes take ${restored} after a restoration`)
      assert.ok(restored <= estimated, `${restored} bytes count as ${estimated}`)
    })

    it(`stop the state from growing once the reserve is spent (seed ${seed})`, () => {
      // Without an overdraft, no single entry may add anything. With one, the replicas must agree on what is left of it.
      const max = seed % 4 === 3 ? 3000 : 0
      using _overdraft = lowered(overdraftMax, { smallWrite: max, work: max, smallWork: max })
      using _ephemerals = lowered(lastEphemerals, { nodes: 4, turns: 6 })
      using _steps = lowered(lastSteps, { historyBytes: 0 })
      using _containers = lowered(lastContainers, { unused: 1 })
      const writer = writerOf(seed)
      for (let step = 0; step < 150; step += 1) takeStep(writer, 0.1)
      writer.replicas.pressure = { isFull: true, includesShortQueues: true, budget: 'a budget', reserve: 'spent' }
      writer.observe = (operation) => {
        const [before, isExempt] = [measure(writer.tree), freesRoom(operation, writer.tree)]
        return () => {
          const after = measure(writer.tree)
          const what = operation.type === 'decide' ? operation.request.of : operation.type
          if (isExempt) return
          // Whatever ends a child job gives its parent a result, once. Results free room, because the parent can then end.
          const ofResults = 1024 * Math.max(0, after.failedChildren - before.failedChildren)
          assert.ok(
            after.bytes - before.bytes <= max + ofResults,
            `${what} has added ${after.bytes - before.bytes} bytes`,
          )
          if (operation.type === 'create')
            assert.ok(after.unusedContainers <= Math.max(1, before.unusedContainers), 'a container was added')
        }
      }
      const atStart = measure(writer.tree).ephemerals
      for (let step = 0; step < 250; step += 1) {
        takeStep(writer, 0.3)
        for (const [session, count] of measure(writer.tree).ephemerals)
          assert.ok(count <= Math.max(4, atStart.get(session) ?? 0) + 6, `a session has ${count} ephemeral nodes`)
      }
      writer.replicas.assertEqual()
    })
  }
})
