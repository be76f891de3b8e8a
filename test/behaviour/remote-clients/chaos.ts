/**
 * Remote clients contend for one lock while their channels break, their processes stall and members die. The invariants
 * are:
 *
 * - two clients never hold the lock at the same time;
 * - each write is answered in time, and is applied exactly once, or not at all if it failed;
 * - each client is notified of the last change to the nodes that it watches.
 */

import type { Stat } from '../../../lib/core/tree/stat.ts'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import type { ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { type RemoteProcess, VirtualFleet } from './fleet.ts'

export interface ChaosOptions {
  readonly seed: number
  readonly ms: number
  readonly misread?: ((frame: ItemFrame, now: number) => ItemFrame) | undefined
}

export interface ChaosReport {
  /** Descriptions of the violated invariants. */
  readonly violations: readonly string[]
  /** How many times the lock was acquired. */
  readonly terms: number
  readonly created: number
}

const sessionTimeoutMs = 3_000

export async function chaos({ seed, ms, misread }: ChaosOptions): Promise<ChaosReport> {
  await using fleet = await VirtualFleet.start({ seed, delayMs: { min: 0, max: 10 }, clockDrift: 0.001 })
  const random = new Random(seed, 'chaos')
  const processes = Array.from({ length: 3 }, () =>
    fleet.connect<string>({ valueEncoding: 'utf8', sessionTimeoutMs, requestTimeoutMs: 5_000, misread }),
  )
  const violations: string[] = []
  const held = new Map<RemoteProcess<string>, Lock>()
  const end = fleet.world.now + ms
  let terms = 0
  const sleep = (of: RemoteProcess<string>, forMs: number): Promise<void> =>
    new Promise((resolve) => of.process.clock.setTimer(forMs, resolve))
  const contend = async (one: RemoteProcess<string>): Promise<void> => {
    while (fleet.world.now < end) {
      try {
        const lock = await one.client.lock('/lock', { timeoutMs: 20_000 })
        held.set(one, lock)
        terms += 1
        await sleep(one, random.between(10, sessionTimeoutMs))
        await lock.release()
      } catch {
        await sleep(one, 100)
      }
    }
  }
  const acknowledged: string[] = []
  let attempts = 0
  let unanswered = 0
  const write = async (one: RemoteProcess<string>, name: string): Promise<void> => {
    for (let count = 0; fleet.world.now < end; count += 1) {
      const value = `${name}${count}`
      attempts += 1
      unanswered += 1
      await one.client.create('/writes/x-', value, { mode: 'persistent-sequential', parents: true }).then(
        (path) => acknowledged.push(`${path} ${value}`),
        () => {},
      )
      unanswered -= 1
      await sleep(one, 40)
    }
  }
  const seen = new Map<RemoteProcess<string>, number>()
  const watch = async (one: RemoteProcess<string>): Promise<void> => {
    for (;;) {
      let tell = (): void => {}
      const changed = new Promise<void>((resolve) => {
        tell = resolve
      })
      try {
        const { stat } = await one.client.getData('/news', { watch: tell })
        seen.set(one, stat.version)
        await changed
      } catch {
        await sleep(one, 100)
      }
    }
  }
  const look = (): void => {
    const holders = processes.filter((one) => held.get(one)?.held === true).map(({ process }) => process.name)
    if (holders.length > 1)
      violations.push(`at ${Math.round(fleet.world.now)} ms: ${holders.join(' and ')} hold the lock`)
  }
  const [reporter] = fleet.machines
  await fleet.until(reporter?.coord?.create('/news') as Promise<unknown>)
  for (const [index, one] of processes.entries()) {
    void contend(one)
    void write(one, `${index}-`)
    void watch(one)
  }
  while (fleet.world.now < end) {
    const until = Math.min(end, fleet.world.now + random.between(100, 1_000))
    while (fleet.world.now < until) {
      await fleet.advance(20)
      look()
    }
    // Prefer the lock holder, because faults there are most likely to break mutual exclusion.
    const holder = processes.find((one) => held.get(one)?.held === true)
    await strike(fleet, holder !== undefined && random.chance(0.7) ? holder : random.pick(processes), random)
    for (const { coord } of fleet.machines) if (random.chance(0.3)) coord?.setData('/news', undefined).catch(() => {})
  }
  fleet.world.network.heal()
  for (const machine of fleet.machines) if (!machine.isUp) await fleet.until(fleet.startMember(machine))
  await fleet.advance(10_000)
  violations.push(...(await lostOrRepeated(fleet, acknowledged)))
  if (unanswered > 0) violations.push(`${unanswered} writes have no answer`)
  const { version } = (await fleet.until(reporter?.coord?.exists('/news') as Promise<Stat>)) ?? {}
  for (const [{ process }, last] of seen)
    if (last !== version) violations.push(`${process.name} has seen version ${last}, and not ${version}`)
  return { violations, terms, created: attempts }
}

async function strike(fleet: VirtualFleet, victim: RemoteProcess<string>, random: Random): Promise<void> {
  const { network } = fleet.world
  const machine = random.pick(fleet.machines)
  switch (random.between(0, 11)) {
    case 0:
    case 1:
    case 2:
      fleet.cut(victim)
      break
    case 3:
    case 4:
      victim.process.pause(random.between(100, 2 * sessionTimeoutMs))
      break
    case 5:
    case 6:
      fleet.isolate(victim)
      break
    case 7:
      network.heal()
      break
    case 8:
      machine.process.pause(random.between(100, sessionTimeoutMs))
      break
    case 9:
    case 10:
      await moveTwice(fleet, victim, random)
      break
    default:
      // Crash one member at a time, because an in-memory ensemble needs a surviving majority.
      if (fleet.machines.every(({ isUp, coord }) => isUp && coord?.state === 'connected')) {
        fleet.crash(machine)
        await fleet.advance(random.between(10, 1_000))
        await fleet.until(fleet.startMember(machine))
      }
  }
}

/**
 * Forces two failovers: the client's replies are lost with its member, the second member has no quorum, and the third
 * serves it.
 */
async function moveTwice(
  fleet: VirtualFleet,
  { process, asked: own }: RemoteProcess<string>,
  random: Random,
): Promise<void> {
  const { network } = fleet.world
  const next = fleet.machines[(fleet.machines.indexOf(own) + 1) % fleet.machines.length] as Machine
  network.heal()
  network.block(own.name, process.name)
  await fleet.advance(random.between(20, 300))
  fleet.separate(next)
  network.block(process.name, own.name)
  network.reset(process, own.process)
  await fleet.advance(random.between(100, sessionTimeoutMs))
  network.heal()
}

async function lostOrRepeated(fleet: VirtualFleet, acknowledged: readonly string[]): Promise<string[]> {
  const { client } = fleet.connect<string>({ valueEncoding: 'utf8' })
  const { children } = await fleet.until(client.getChildren('/writes'))
  const found = new Map<string, string>()
  const violations: string[] = []
  for (const name of children) {
    const path = `/writes/${name}`
    const value = (await fleet.until(client.getData(path))).data as string
    const other = found.get(value)
    if (other !== undefined) violations.push(`${value} was written twice: ${other} and ${path}`)
    found.set(value, path)
  }
  for (const one of acknowledged) {
    const [path, value] = one.split(' ') as [string, string]
    if (found.get(value) !== path) violations.push(`${value} was acknowledged as ${path}, and is ${found.get(value)}`)
  }
  return violations
}
