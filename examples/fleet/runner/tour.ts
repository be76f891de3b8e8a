/** The steps of the example, in order. Each step waits until its effect is visible over HTTP, and throws on timeout. */
import assert from 'node:assert/strict'
import type { Customers } from './customers.ts'
import type { Fleet, FleetProcess } from './fleet.ts'
import type { Observer, Status } from './observer.ts'
import type { Timeline } from './timeline.ts'

export class Tour {
  readonly #fleet: Fleet
  readonly #customers: Customers
  readonly #observer: Observer
  readonly #timeline: Timeline

  constructor(fleet: Fleet, customers: Customers, observer: Observer, timeline: Timeline) {
    this.#fleet = fleet
    this.#customers = customers
    this.#observer = observer
    this.#timeline = timeline
  }

  async run(): Promise<void> {
    await this.#start()
    await this.#elect()
    await this.#discover()
    await this.#order()
    await this.#configure()
    const killed = await this.#killLeader()
    await this.#restart(killed)
  }

  async #start(): Promise<void> {
    this.#fleet.start()
    this.#timeline.add('start', `started three processes: ${this.#fleet.names.join(', ')}`)
    await this.#seen('an ensemble of three', this.#fleet.processes, (seen) =>
      seen.every(({ members }) => sameNames(members, this.#fleet.names)),
    )
    this.#timeline.add('join', 'the processes formed an ensemble of three members')
  }

  async #elect(): Promise<void> {
    const [seen] = await this.#seen('one leader', this.#fleet.processes, agreeOnLeader)
    this.#timeline.add('elect', `${seen?.leader?.name} was elected leader, and runs the singleton job`)
  }

  async #discover(): Promise<void> {
    const { processes, names } = this.#fleet
    const [seen] = await this.#seen('three services', processes, (all) =>
      all.every(({ services }) =>
        sameNames(
          services.map(({ name }) => name),
          names,
        ),
      ),
    )
    this.#timeline.add(
      'discover',
      `every process discovered all addresses: ${seen?.services.map(({ url }) => url).join(' ')}`,
    )
  }

  async #order(): Promise<void> {
    const { processes } = this.#fleet
    const ids = await Promise.all(Array.from({ length: 30 }, () => this.#customers.order()))
    const [id = ''] = ids
    const repeated = await this.#observer.until(
      'a response to a repeated order',
      () => this.#customers.post(processes[1]?.url ?? '', id, 1),
      (status) => status !== 503,
    )
    assert.equal(repeated, 200, 'a repeated order was counted again')
    const counter = await this.#verifyCount(processes)
    this.#timeline.add('order', `sent 30 orders and one duplicate to the three processes; ${counter} were counted`)
  }

  async #configure(): Promise<void> {
    const { processes } = this.#fleet
    const orderEverywhere = (): Promise<(string | undefined)[]> =>
      Promise.all(processes.map(({ url }) => this.#customers.order({ url, items: 8 })))
    assert.deepEqual(await orderEverywhere(), [undefined, undefined, undefined], 'an order of 8 items was accepted')
    const before = this.#timeline.now
    await this.#observer.send(processes[1] as FleetProcess, 'PUT', '/config', { itemsMax: 10 })
    await this.#seen('the new configuration', processes, (all) => all.every(({ config }) => config.itemsMax === 10))
    const ms = Math.round((this.#timeline.now - before) * 1000)
    assert.ok(!(await orderEverywhere()).includes(undefined), 'an order of 8 items was rejected')
    this.#timeline.add(
      'configure',
      `set itemsMax from 5 to 10 on ${processes[1]?.name}; all three applied it within ${ms} ms, without a restart`,
    )
  }

  /** Kills the leader under load and verifies the failover. */
  async #killLeader(): Promise<FleetProcess> {
    const stopOrdering = this.#customers.keepOrdering()
    const [before] = (await this.#seen('one leader', this.#fleet.processes, agreeOnLeader)) as [Status]
    const killed = this.#fleet.processes.find(({ name }) => name === before.leader?.name) as FleetProcess
    const survivors = this.#fleet.processes.filter((process) => process !== killed)
    await killed.kill()
    const killedAt = this.#timeline.now
    this.#timeline.add('kill', `killed the leader, ${killed.name}, with SIGKILL while orders kept arriving`)

    const [after] = await this.#seen(
      'another leader',
      survivors,
      (all) => agreeOnLeader(all) && all.every((status) => succeeds(status, before) && !knows(status, killed)),
    )
    const seconds = (this.#timeline.now - killedAt).toFixed(1)
    this.#timeline.add(
      'fail over',
      `${after?.leader?.name} took over after ${seconds} s, which includes a delay of 1 s after the crash was confirmed;`,
      `its fencing token is greater, the job resumed from beat ${before.lastBeat?.beat}, and ${killed.name} was deregistered`,
    )

    await stopOrdering()
    const counter = await this.#verifyCount(survivors)
    const { unanswered, countedUnanswered } = this.#customers
    this.#timeline.add(
      'verify',
      `${counter} orders were acknowledged and ${counter} were counted, each exactly once`,
      `(${unanswered} requests got no response and were retried on another process; ${countedUnanswered} of them had already been counted)`,
    )
    return killed
  }

  async #restart(killed: FleetProcess): Promise<void> {
    const { processes, names } = this.#fleet
    killed.start()
    await this.#seen(`${killed.name} to rejoin`, processes, (all) =>
      all.every(
        ({ role, members, services, config }) =>
          ['leader', 'follower'].includes(role) &&
          sameNames(members, names) &&
          sameNames(
            services.map(({ name }) => name),
            names,
          ) &&
          config.itemsMax === 10,
      ),
    )
    await this.#customers.order({ url: killed.url })
    const counter = await this.#verifyCount(processes)
    this.#timeline.add(
      'restart',
      `${killed.name} restarted without data, received all orders from the others, and counted order ${counter}`,
    )
  }

  #seen(what: string, processes: readonly FleetProcess[], isWanted: (all: readonly Status[]) => boolean) {
    return this.#observer.statuses(what, processes, isWanted)
  }

  /** Verifies that each process has counted exactly the acknowledged orders. Resolves to the order count. */
  async #verifyCount(processes: readonly FleetProcess[]): Promise<number> {
    const acknowledged = [...this.#customers.acknowledged].sort()
    for (const process of processes) {
      const { counter, ids } = await this.#observer.until(
        `the orders at ${process.name}`,
        () => this.#observer.get<{ counter: number; ids: string[] }>(process, '/orders'),
        () => true,
      )
      assert.deepEqual(ids, acknowledged, `the orders of ${process.name} differ from the acknowledged orders`)
      assert.equal(counter, ids.length, `the counter of ${process.name} is not the number of its orders`)
    }
    return acknowledged.length
  }
}

function sameNames(names: readonly string[], others: readonly string[]): boolean {
  return [...names].sort().join() === [...others].sort().join()
}

/** Whether all processes report the same leader and have seen a beat from its current term. */
function agreeOnLeader(all: readonly Status[]): boolean {
  const leader = all[0]?.leader
  return all.every(
    (status) =>
      status.leader !== undefined &&
      status.leader.token === leader?.token &&
      status.lastBeat?.token === leader.token &&
      status.lastBeat.by === leader.name,
  )
}

/** Whether a different process has become leader in a later term and resumed the job. */
function succeeds(status: Status, before: Status): boolean {
  if (!status.leader || !status.lastBeat || !before.leader || !before.lastBeat) return false
  return (
    status.leader.name !== before.leader.name &&
    BigInt(status.leader.token) > BigInt(before.leader.token) &&
    status.lastBeat.beat > before.lastBeat.beat
  )
}

function knows({ services }: Status, process: FleetProcess): boolean {
  return services.some(({ name }) => name === process.name)
}
