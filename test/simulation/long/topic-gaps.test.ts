/**
 * Invariant: a subscriber that was connected and keeping up saw no gap. SEEDS=1000 START=1 runs more seeds.
 *
 * Bursts, large values and unrelated writes each exceed the change window, which is scaled down here. Between them,
 * clients fail over and members restart while less than the window is written. No subscriber is therefore entitled to a
 * gap: each must receive every message once, in offset order across topics, and each publisher's messages in the order
 * of its calls.
 */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { Random } from '../../../lib/testing/random.ts'
import { type RemoteProcess, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { firstSeed } from '../../support/seeds.ts'

const window = { changes: 200, bytes: 256 * 1024 }
const topics = ['/topics/a', '/topics/b', '/topics/a/message']
const rounds = 10

interface Message {
  readonly id: number
  readonly padding: string
}

interface Published {
  readonly id: number
  readonly offset: bigint
}

/** Collects message ids and gaps, through one recursive subscription or through one subscription per topic. */
async function subscribe(client: Client<Message>, recursive: boolean): Promise<unknown[]> {
  const received: unknown[] = []
  const onGap = (): void => void received.push('gap')
  for (const path of recursive ? ['/topics'] : topics)
    await client.topic(path).subscribe(({ id }) => received.push(id), { onGap, recursive })
  return received
}

async function runSeed(seed: number): Promise<void> {
  const random = new Random(seed, 'topic gaps')
  await using fleet = await VirtualFleet.start({
    seed,
    durable: random.chance(0.5),
    delayMs: { min: 0, max: random.pick([0, 3, 15]) },
    limits: { session: { ...defaultLimits.session, window } },
  })
  const connect = (): RemoteProcess<Message> => fleet.connect({ valueEncoding: 'json', sessionTimeoutMs: 20_000 })
  const publishers = [connect(), connect()]
  const subscribers = [connect(), connect(), connect()]
  const received = await fleet.until(
    Promise.all(subscribers.map(({ client }, index) => subscribe(client, index === 0))),
  )
  await fleet.until(connect().client.create('/unrelated'))

  const published: Published[] = []
  let lastId = 0
  const publish = async ({ client }: RemoteProcess<Message>, count: number, bytes: number): Promise<void> => {
    const calls = Array.from({ length: count }, async () => {
      lastId += 1
      const id = lastId
      return { id, offset: await client.topic(random.pick(topics)).publish({ id, padding: 'x'.repeat(bytes) }) }
    })
    const results = await Promise.all(calls)
    assert.deepEqual(results, results.toSorted(byOffset), 'a publisher’s messages were committed out of order')
    published.push(...results)
  }
  const writeUnrelated = ({ client }: RemoteProcess<Message>, count: number, bytes: number): Promise<unknown> =>
    Promise.all(
      Array.from({ length: count }, () => client.setData('/unrelated', { id: 0, padding: 'x'.repeat(bytes) })),
    )

  for (let round = 0; round < rounds; round += 1) {
    const bursts = publishers.map((publisher) => {
      const write = random.pick([publish, writeUnrelated])
      return random.chance(0.5) ? write(publisher, random.between(250, 400), 0) : write(publisher, 10, 64 * 1024)
    })
    await fleet.until(Promise.all(bursts))
    // A subscriber that keeps up has consumed the burst within a few round trips.
    await fleet.advance(400)
    const victim = random.pick(subscribers)
    const member = victim.asked
    const fault = random.pick(['reset', 'move', 'crash', 'expire'] as const)
    if (fault === 'crash') fleet.crash(member)
    else if (fault === 'expire') fleet.world.expireSession(victim.client.session.id)
    else {
      if (fault === 'move') fleet.separate(victim.process, [member])
      fleet.cut(victim)
    }
    await fleet.until(Promise.all(publishers.map((publisher) => publish(publisher, random.between(1, 20), 100))))
    await fleet.until(Promise.all(subscribers.map(({ client }) => client.sync().catch(() => client.sync()))))
    fleet.world.network.heal()
    if (!member.isUp) await fleet.until(fleet.startMember(member))
    await fleet.advance(5_000)
  }

  const expected = published.toSorted(byOffset).map(({ id }) => id)
  for (const [index, ids] of received.entries()) {
    assert.ok(!ids.includes('gap'), `subscriber ${index} saw a gap although it was connected and keeping up`)
    assert.deepEqual(ids, expected, `subscriber ${index}`)
  }
}

const byOffset = (a: Published, b: Published): number => Number(a.offset - b.offset)

describe('topics under bursts, large values and client failover', () => {
  const start = firstSeed()
  for (let seed = start; seed < start + Number(process.env['SEEDS'] ?? 2); seed += 1)
    it(`a connected subscriber that keeps up misses no messages (seed ${seed})`, () => runSeed(seed))
})
