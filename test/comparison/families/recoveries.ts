/** Small applications that keep running through a disruption, with and without a registration or a group membership. */
import type { Client } from '../../../lib/index.ts'
import { type Deployment, deploy, disrupt, disruptedModes, disruptions } from '../disruptions.ts'
import { CallOutcomes, type Outcome, resultOf, type Scenario } from '../scenario.ts'

/** Starts before the disruption, and returns a function that reports the outcome after it. */
type Application = (deployment: Deployment) => Promise<() => Outcome | Promise<Outcome>>

const instance = { url: 'http://10.0.0.5:8080' }

/** Calls `recover` after each lost session, as soon as calls are served again. */
function afterLoss({ client, coord }: Deployment, recover: () => Promise<unknown>): () => string {
  let [result, isRecovering] = ['ok', false]
  const onLost = async (): Promise<void> => {
    isRecovering = true
    if (client === coord) await coord.ready()
    else while (!/^ok|CLOSED/.test(await resultOf(() => client.sync())));
    result = await resultOf(recover)
    isRecovering = false
  }
  client.on('state', (state) => void (state === 'lost' && !isRecovering && onLost()))
  return () => result
}

const announcing =
  (checksFirst: boolean): Application =>
  async (deployment) => {
    const { client, peer } = deployment
    const announce = async () =>
      (checksFirst && (await client.exists('/gateway'))) || client.create('/gateway', 'up', { mode: 'ephemeral' })
    await announce()
    const result = afterLoss(deployment, announce)
    return async () => ({ results: { create: result() }, costs: { 'node is gone': !(await peer.exists('/gateway')) } })
  }

const applications: Record<string, Application> = {
  'recreates its node': announcing(false),
  'recreates its node if it is missing': announcing(true),

  async 'takes its lock again'(deployment) {
    await deployment.client.lock('/ledger')
    const result = afterLoss(deployment, () => deployment.client.tryLock('/ledger'))
    return () => ({ costs: { 'tryLock fails': result() !== 'ok' } })
  },

  async 'holds a lock for which a peer waits'({ ensemble, client, peer }) {
    const lock = await client.lock('/ledger')
    const began = ensemble.now
    let passedMs: number | undefined
    let overlaps = false
    peer.lock('/ledger').then(
      () => ([passedMs, overlaps] = [Math.round(ensemble.now - began), lock.held]),
      () => {},
    )
    return () => ({
      violations: { 'two holders': overlaps },
      costs: { 'lock is lost': !lock.held, 'lock is stuck': !lock.held && passedMs === undefined },
      times: { 'lock passes on': passedMs },
    })
  },

  async 'runs jobs'({ ensemble, client, peer }) {
    const done = new Set<number>()
    const costs = { runs: 0, failures: 0 }
    const worker = await client.jobs<number>('mails').work(async (number) => {
      costs.runs += 1
      await ensemble.sleep(1000)
      done.add(number)
    })
    worker.on('failed', () => (costs.failures += 1))
    await Promise.all([1, 2, 3].map((number) => peer.jobs('mails').submit(number)))
    return () => ({ costs: { ...costs, unfinished: 3 - done.size } })
  },

  async 'is watched by a peer'({ client, peer }) {
    const costs = { removed: 0, left: 0 }
    await client.services.register('mail', instance)
    for (const [index, owner] of [client, peer, client, peer].entries()) await owner.group('/team').join(index)
    const [services, team] = [await peer.services.watch('mail'), await peer.group('/team').watch()]
    services.on('removed', () => (costs.removed += 1))
    team.on('left', () => (costs.left += 1))
    const order = () => team.members.map(({ data }) => data).join()
    return () => ({
      costs: {
        ...costs,
        missing: 5 - services.instances.length - team.members.length,
        'reordered without an event': costs.left === 0 && order() !== '0,1,2,3',
      },
    })
  },

  async 'follows a value and a topic'({ ensemble, client, peer }) {
    const received: number[] = []
    const cache = await client.cache('/price')
    await client.topic<number>('/news').subscribe((number) => void received.push(number))
    await peer.create('/price', 0)
    for (const second of [1, 2, 8, 30])
      ensemble
        .sleep(second * 1000)
        .then(() => Promise.all([peer.setData('/price', second), peer.topic('/news').publish(second)]))
        .catch(() => {})
    return async () => ({
      violations: { 'messages out of order': received.some((number, index) => number <= (received[index - 1] ?? 0)) },
      costs: { 'stale value': cache.value !== (await peer.getData('/price')).data, missed: 4 - received.length },
    })
  },
}

const extras: Record<string, (client: Client) => Promise<unknown>> = {
  alone: async () => {},
  'with a registration': (client) => client.services.register('orders', instance),
  'with a membership': (client) => client.group('/shards').join(),
}

const firstCalls: Record<string, (client: Client) => Promise<unknown>> = {
  'counter.add': (client) => client.counter('/visits').add(),
  'jobs.submit': (client) => client.jobs('mails').submit(1),
  'queue.put': (client) => client.queue('/items').put(1),
  withLock: (client) => client.withLock('/ledger', () => {}),
  'semaphore.acquire': (client) => client.semaphore('/pool', 5).acquire(),
}

/** A process makes a call right after a stall, before its timers have run. The longer stall outlasts its session. */
function* stalls(): Iterable<Scenario> {
  for (const mode of ['embedded', 'remote'] as const)
    for (const stallMs of [3000, 25_000])
      for (const [title, call] of Object.entries(firstCalls))
        yield {
          name: `${mode} | stall of ${stallMs} ms | ${title}`,
          isSample: stallMs > 3000 && title === 'counter.add',
          async run(api, { seed }) {
            await using deployment = await deploy(api, seed, mode)
            const { ensemble, client, coord, remote } = deployment
            await ensemble.until(call(client))
            if (remote === undefined) ensemble.pause(coord, stallMs)
            else remote.freeze(stallMs)
            await ensemble.advance(stallMs - 1)
            const outcome = new CallOutcomes(ensemble)
            outcome.observe('first call', () => call(client))
            await ensemble.advance(20_000)
            return outcome.soFar()
          },
        }
}

/** A stall of the leader delays the opening of a session. The longer stall uses up most of the first lease. */
function* openings(): Iterable<Scenario> {
  for (const mode of ['embedded', 'remote'] as const)
    for (const stallMs of [400, 1300])
      yield {
        name: `${mode} | session that opens after ${stallMs} ms`,
        async run(api, { seed }) {
          await using deployment = await deploy(api, seed, mode)
          const { ensemble, client, third } = deployment
          let isLost = false
          // A heartbeat for another session may come in time by chance, so each round meets that timer in another phase.
          for (let round = 1; round <= 6; round += 1) {
            await ensemble.until(client.sync())
            ensemble.pause(third, stallMs)
            const session = await ensemble.until(client.openSession({ timeoutMs: 1500 }))
            await ensemble.advance(3000)
            isLost ||= session.state !== 'connected'
            await ensemble.until(session.close())
            await ensemble.advance(round * 370)
          }
          return { violations: { 'lost session': isLost } }
        },
      }
}

/** A singleton loses its term, and its function returns only some time later. */
function* lingeringSingletons(): Iterable<Scenario> {
  for (const lingerMs of [20_000, 60_000])
    yield {
      name: `a singleton outlasts its term by ${lingerMs} ms`,
      async run(api, { seed }) {
        await using deployment = await deploy(api, seed, 'embedded')
        const { ensemble, coord } = deployment
        let terms = 0
        coord.singleton('mailer', async ({ signal }) => {
          terms += 1
          await new Promise((resolve) => signal.addEventListener('abort', resolve))
          if (terms === 1) await ensemble.sleep(lingerMs)
        })
        await ensemble.advance(1000)
        ensemble.expireSession(coord)
        await ensemble.advance(90_000)
        return { costs: { terms } }
      },
    }
}

export function* scenarios(): Iterable<Scenario> {
  yield* stalls()
  yield* openings()
  yield* lingeringSingletons()
  for (const { name, mode, disruption } of disruptedModes)
    for (const [title, start] of Object.entries(applications))
      for (const [extra, add] of Object.entries(extras))
        yield {
          name: `${name} | ${title} | ${extra}`,
          isSample: name.endsWith('long outage') && extra === 'with a registration',
          async run(api, { seed }) {
            await using deployment = await deploy(api, seed, mode)
            const { ensemble, client } = deployment
            await ensemble.until(add(client))
            const report = await ensemble.until(start(deployment))
            await ensemble.advance(500)
            disrupt(deployment, disruption)
            await ensemble.advance(disruption.ms + 20_000)
            return await ensemble.until(Promise.resolve(report()))
          },
        }

  for (const outageMs of [6000, 12_000, 18_000])
    yield {
      name: `closes a worker and its coord in an outage of ${outageMs} ms, with a long session`,
      async run(api, { seed }) {
        await using deployment = await deploy(api, seed, 'embedded', 40_000)
        const { ensemble, coord, peer } = deployment
        let runs = 0
        const send = () => ensemble.sleep(1000).then(() => (runs += 1))
        const worker = await ensemble.until(coord.jobs('mails').work(send))
        await ensemble.until(peer.jobs('mails').submit(1))
        await ensemble.until(peer.jobs('mails').work(send))
        disrupt(deployment, { ...disruptions['long outage'], ms: outageMs })
        const began = ensemble.now
        await ensemble.until(worker.close().then(() => coord.close()))
        const times = { close: Math.round(ensemble.now - began) }
        await ensemble.advance(70_000)
        return { costs: { runs }, times }
      },
    }
}
