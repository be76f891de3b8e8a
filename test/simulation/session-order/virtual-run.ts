/** Runs three clients and three members on the virtual clock, where the seed also determines the timing. */
import type { Client } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { type RemoteProcess, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { type ClientRecord, decode, encode, type Run } from './records.ts'
import { conclude, planOf, type Scenario, sessionTimeoutMsOf, Workload } from './workload.ts'

/** With `embedded`, each client uses the member of its own process. */
export type VirtualMode = 'embedded' | 'remote'

export async function runVirtual(mode: VirtualMode, scenario: Scenario): Promise<Run> {
  const { seed, fault, rounds, strictOrder } = scenario
  const options = { valueEncoding: 'utf8', sessionTimeoutMs: sessionTimeoutMsOf(scenario), strictOrder } as const
  await using fleet = await VirtualFleet.start({ seed, durable: true, delayMs: { min: 0.2, max: 3 }, join: options })
  const { machines, world } = fleet
  const random = new Random(seed, 'faults')
  const logs: Run['logs'] = {}
  const workloads: Workload[] = []
  const remotes: RemoteProcess<string>[] = mode === 'remote' ? machines.map(() => fleet.connect(options)) : []
  let ticks = 0

  const start = async (slot: number, round: number): Promise<void> => {
    const plan = planOf(scenario, slot, round)
    const machine = machines[slot] as Machine
    const { process } = remotes[slot] ?? machine
    const records: ClientRecord[] = []
    logs[plan.name] = records
    const workload = new Workload(remotes[slot]?.client ?? (machine.coord as Client<string>), plan, {
      log: (record) => void (process.isDead || records.push(decode(encode(record)))),
      sleep: (ms) => new Promise((resolve) => process.clock.setTimer(ms, resolve)),
      now: () => ++ticks,
    })
    workloads[slot] = workload
    await fleet.until(workload.start())
  }

  const restart = async (machine: Machine, round: number): Promise<void> => {
    const slot = machines.indexOf(machine)
    const closing = mode === 'embedded' ? workloads[slot] : machine.coord
    if (fault === 'close') await fleet.until(closing?.close() as Promise<void>)
    fleet.crash(machine)
    await fleet.advance(300)
    await fleet.until(fleet.startMember(machine))
    if (mode === 'embedded') await start(slot, round)
  }

  const cut = async (machine: Machine, remote: RemoteProcess<string> | undefined): Promise<void> => {
    const others = [...machines.filter((other) => other !== machine), ...remotes.map(({ process }) => ({ process }))]
    // Messages from the member are lost for a while, before its connections break.
    for (const { process } of others) world.network.block(machine.name, process.name)
    await fleet.advance(random.chance(0.6) ? random.between(0, 60) : 2500)
    if (remote !== undefined) fleet.separate(remote.process, [machine])
    for (const { process } of others) world.network.reset(machine.process, process)
    await fleet.advance(200)
    world.network.heal()
  }

  for (const slot of machines.keys()) await start(slot, 0)
  for (let round = 1; round <= rounds; round += 1) {
    await fleet.advance(random.between(100, 200))
    const remote = remotes[random.between(0, 2)]
    const leader = machines.find(({ coord }) => coord?.member.role === 'leader')
    const machine = remote?.asked ?? (random.chance(0.6) ? leader : undefined) ?? random.pick(machines)
    if (fault === 'kill' || fault === 'close') await restart(machine, round)
    else if (fault === 'cut') await cut(machine, remote)
    else if (fault === 'pause' || fault === 'expire') {
      const ms = fault === 'pause' ? 2500 : 4000
      const { process } = (fault === 'expire' ? remote : undefined) ?? machine
      process.pause(ms)
      await fleet.advance(ms + 500)
    }
  }
  await fleet.advance(200)
  const tree = await fleet.until(conclude(workloads), 300_000)
  return { logs: structuredClone(logs), tree }
}
