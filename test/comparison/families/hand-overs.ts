/** The leader hands over while it or one of its voters is unhealthy. */
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import type { Coord } from '../../../lib/index.ts'
import type { TestEnsemble } from '../../../lib/testing/index.ts'
import { deploy, makeLeader } from '../disruptions.ts'
import { CallOutcomes, type Outcome, type Scenario } from '../scenario.ts'

type Ensemble = Pick<TestEnsemble, 'now' | 'advance' | 'pause'>

async function stallRepeatedly(ensemble: Ensemble, coords: readonly Coord[], count: number): Promise<void> {
  await ensemble.advance(5000)
  for (let stall = 0; stall < count; stall += 1) {
    for (const coord of coords) ensemble.pause(coord, 700)
    await ensemble.advance(1000)
  }
}

async function observeTransfer(ensemble: Ensemble, leader: Coord, writer: Coord): Promise<Outcome> {
  const outcome = new CallOutcomes(ensemble)
  outcome.observe('transfer', () => leader.transferLeadership())
  await ensemble.advance(20)
  outcome.observe('next write', () => writer.create('/next'))
  await ensemble.advance(20_000)
  return outcome.soFar()
}

/** The leader hands over just after one voter has frozen. The other voter has recovered from earlier stalls. */
function* frozenVoters(): Iterable<Scenario> {
  for (const stallCount of [0, 1, 2])
    yield {
      name: `transfer beside a frozen voter | earlier stalls: ${stallCount}`,
      async run(api, { seed }) {
        await using deployment = await deploy(api, seed, 'embedded')
        const { ensemble, coord, peer, third } = deployment
        await ensemble.until(third.create('/first'))
        await stallRepeatedly(ensemble, [coord], stallCount)
        ensemble.pause(peer, 10_000)
        await ensemble.until(third.create('/missed'))
        return await observeTransfer(ensemble, third, coord)
      },
    }
}

/** The only voter that has never stalled still answers pings, but its disk has just stopped. */
const stalledDisk: Scenario = {
  name: 'transfer beside a stalled disk',
  async run(api, { seed }) {
    await using ensemble = await api.createTestEnsemble({
      size: 5,
      seed,
      durable: true,
      networkDelayMs: 0.5,
      syncMs: 10,
    })
    const [leader, stalled, ...others] = ensemble.coords
    await makeLeader(ensemble, leader)
    await ensemble.until(leader.create('/first'))
    await stallRepeatedly(ensemble, others, 2)
    const stored = leader.create('/stored')
    await ensemble.advance(5)
    ensemble.slowDisk(stalled, 3000)
    await ensemble.until(Promise.all([stored, leader.create('/missed')]))
    return await observeTransfer(ensemble, leader, others[0])
  },
}

/** A unit test expects a rate limit to reject after a failed hand-over, and does not advance the clock for it. */
const awaitedRejection: Scenario = {
  name: 'rate limit that is awaited without advancing the clock',
  async run(api, { seed }) {
    await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true })
    const [leader, own, frozen] = ensemble.coords
    await makeLeader(ensemble, leader)
    const limit = own.rateLimit('api', { limit: 5, perMs: 1000 })
    ensemble.pause(frozen, 60_000)
    await limit.use('ann')
    await ensemble.until(leader.close())
    const outcome = new CallOutcomes(ensemble)
    outcome.observe('use', () => limit.use('ann'))
    for (let turn = 0; turn < 10; turn += 1) await setImmediate()
    return outcome.soFar()
  },
}

/**
 * Makes the paths that have all of these `ends` lose large frames. Test ensembles have no such fault, so this watches what each
 * member sends, and delays the frame with a large message indefinitely. Nothing overtakes it on its connection.
 */
function loseLargeFrames(ensemble: TestEnsemble, ends: readonly Coord[]): void {
  for (const { self, network } of ensemble.members()) {
    const links = network?.links ?? assert.fail('the member has no links')
    const [send, flush] = [links.send.bind(links), links.flush.bind(links)]
    const coordOf = (id: string) => ensemble.coords.find(({ member }) => member.id === id) as Coord
    const from = coordOf(self.id)
    const stuck: Coord[] = []
    links.send = (id, parts) => {
      if (parts.some(({ length }) => length > 1400) && ends.every((end) => end === from || end === coordOf(id)))
        stuck.push(coordOf(id))
      send(id, parts)
    }
    links.flush = (requester) => {
      for (const to of stuck) ensemble.delay(from, to, 1e9)
      flush(requester)
      for (const to of stuck.splice(0)) ensemble.delay(from, to, 1)
    }
  }
}

const wrongMtu: Scenario = {
  name: 'a wrong MTU on the leader',
  async run(api, { seed }) {
    await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true, networkDelayMs: 1 })
    const [leader, writer, bystander] = ensemble.coords
    await makeLeader(ensemble, leader)
    const [own, other] = await ensemble.until(Promise.all([writer.lock('/own'), bystander.lock('/other')]))
    await ensemble.advance(3000 + ((seed * 613) % 2800))
    loseLargeFrames(ensemble, [leader])
    const outcome = new CallOutcomes(ensemble)
    outcome.observe('large write', () => writer.create('/large', new Uint8Array(20_000)))
    await ensemble.advance(30_000)
    const { results } = outcome.soFar()
    return { results, costs: { "writer's lock is lost": !own.held, "bystander's lock is lost": !other.held } }
  },
}

const strandedObserver: Scenario = {
  name: 'a wrong MTU between the leader and an observer',
  async run(api, { seed }) {
    await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true, networkDelayMs: 1 })
    const [leader, writer] = ensemble.coords
    await makeLeader(ensemble, leader)
    const observer = await ensemble.join({ role: 'observer' })
    const lock = await ensemble.until(observer.lock('/own'))
    await ensemble.advance(3000 + ((seed * 613) % 2800))
    loseLargeFrames(ensemble, [leader, observer])
    await ensemble.until(writer.create('/large', new Uint8Array(20_000)))
    await ensemble.advance(30_000)
    return { results: { state: observer.state }, costs: { 'lock is lost': !lock.held } }
  },
}

export const scenarios = (): Iterable<Scenario> => [
  ...frozenVoters(),
  stalledDisk,
  awaitedRejection,
  wrongMtu,
  strandedObserver,
]
