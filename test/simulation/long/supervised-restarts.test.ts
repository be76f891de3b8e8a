/**
 * A supervisor kills a member at each step of its start, grace period and recovery, and starts it again. A client that
 * is cut off holds a lock from before. The lock never has two holders, and a member that still has its store never
 * waits.
 *
 * A step is a step of the core, a commit of the store, or an operation on a holder file.
 */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/coord/coord.ts'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import type { HolderFiles } from '../../../lib/runtime/grace/holder-files.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { type FleetOptions, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import {
  endpoint,
  lockAndIsolate,
  options,
  runCopyElsewhere,
  takeOver,
} from '../../behaviour/remote-clients/restarts.ts'

const holderTimeoutMs = 1500

interface Scenario extends Pick<FleetOptions, 'members' | 'durable'> {
  readonly title: string
  /** Gives a client the lock, and returns the lock and the store contents for the next start. */
  readonly prepare: (fleet: VirtualFleet) => Promise<{ lock: Lock; store?: ReturnType<Machine['disk']['image']> }>
  /** Runs in each new process, after it has joined. */
  readonly serve?: (coord: Coord<unknown>) => void
  readonly keepsState?: boolean
}

const plain: Scenario['prepare'] = async (fleet) => ({ lock: await lockAndIsolate(fleet, holderTimeoutMs) })

const scenarios: readonly Scenario[] = [
  { title: 'with its own store', durable: true, prepare: plain, keepsState: true },
  { title: 'in memory', prepare: plain },
  { title: 'as one of three in-memory bootstrap members', members: 3, prepare: plain },
  {
    title: 'with an empty store',
    durable: true,
    prepare: async (fleet) => ({ ...(await plain(fleet)), store: new Map() }),
  },
  {
    title: 'with a backup whose nodes expire during the wait',
    durable: true,
    async prepare(fleet) {
      for (let count = 0; count < 10; count += 1)
        await fleet.until(
          fleet.machine.coord?.create(`/n${count}`, undefined, { mode: 'persistent-ttl', ttlMs: 200 }) ?? assert.fail(),
        )
      const store = fleet.machine.disk.image()
      return { ...(await plain(fleet)), store }
    },
  },
  {
    title: 'with a copy that ran on another machine',
    durable: true,
    async prepare(fleet) {
      const remote = fleet.connect({ ...options, sessionTimeoutMs: holderTimeoutMs })
      const lock = await fleet.until(remote.client.lock('/x'))
      const store = await runCopyElsewhere(fleet, 2 * holderTimeoutMs)
      fleet.isolate(remote)
      return { lock, store }
    },
  },
  {
    title: 'with a server that does not listen yet',
    prepare(fleet) {
      fleet.machine.coord?.hosting.serveAt(endpoint('port 1'))
      fleet.machine.location = []
      return plain(fleet)
    },
    serve: ({ hosting }) => void hosting.expectEndpoint?.(),
  },
]

/**
 * Reports each operation before it happens. A killed process runs to the end of its callback, so its later operations
 * are ignored.
 */
function observed(files: HolderFiles, machine: Machine, onStep: () => void): HolderFiles {
  const step =
    <A extends unknown[]>(operation: (...args: A) => void) =>
    (...args: A): void => {
      onStep()
      if (machine.isUp) operation(...args)
    }
  return {
    claim: (at, handlers) => files.claim(at, handlers),
    markSoleMember: () => files.markSoleMember(),
    hasSoleMember: () => files.hasSoleMember(),
    begin: () => {
      const own = files.begin()
      return { id: own.id, write: step(own.write.bind(own)), remove: step(own.remove.bind(own)) }
    },
    find: () => files.find().map((file) => ({ ...file, remove: step(file.remove.bind(file)) })),
  }
}

/** Returns whether the member reached the step before it acquired the lock. */
async function killAtStep(scenario: Scenario, fatalStep: number): Promise<boolean> {
  const { members = 1, durable = false, prepare, serve, keepsState = false } = scenario
  await using fleet = await VirtualFleet.start({ members, durable, join: options })
  const { machine, machines } = fleet
  const { lock, store } = await prepare(fleet)
  for (const each of machines) fleet.crash(each)
  if (store !== undefined) machine.disk.restore(store)

  const { holderFiles } = machine
  let steps = 0
  let onKilled = (): void => {}
  const killed = new Promise<true>((resolve) => {
    onKilled = () => resolve(true)
  })
  const onStep = (): void => {
    steps += 1
    if (steps !== fatalStep) return
    fleet.crash(machine)
    onKilled()
  }
  machine.holderFiles = observed(holderFiles, machine, onStep)
  const peers = machines.map(({ address }) => address)
  const [starting] = machines.map((each) => fleet.world.start(each, peers))
  const { gracePeriod } = machine.member ?? assert.fail('the member is created synchronously')
  for (const hook of ['onStep', 'mayConfirm'] as const) {
    const original = gracePeriod[hook].bind(gracePeriod) as (value: unknown) => unknown
    const counted = (value: unknown): unknown => {
      onStep()
      return original(value)
    }
    Object.assign(gracePeriod, { [hook]: counted })
  }
  const acquired = starting?.then(async (coord) => {
    serve?.(coord)
    await coord.lock('/x')
    assert.ok(!machine.isUp || !lock.held, `the lock has two holders before step ${fatalStep}`)
    return !machine.isUp
  })
  if (!(await fleet.until(Promise.race([killed, acquired])))) return false

  machine.holderFiles = holderFiles
  const startedAt = fleet.now
  const coord = await fleet.until(fleet.world.start(machine, peers))
  serve?.(coord)
  if (keepsState) assert.ok(fleet.now - startedAt < 100, `waited ${fleet.now - startedAt} ms after step ${fatalStep}`)
  await takeOver(fleet, lock, coord)
  return true
}

describe('a member that is killed at every step of its restart', () => {
  for (const scenario of scenarios)
    it(`never grants a lock to two holders when it restarts ${scenario.title}`, async () => {
      let step = 1
      while (await killAtStep(scenario, step)) step += 1
      assert.ok(step > 10, `only ${step} steps were counted`)
    })
})
