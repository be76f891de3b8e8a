/**
 * Fuzzes the connecting side of each protocol with a real member's mutated messages. Mocha fails a test on an uncaught
 * exception or an unhandled rejection. `SEEDS=1000` runs more seeds.
 */
import assert from 'node:assert/strict'
import { connectionPair } from '../../../adapters/transport-memory/memory-connection.ts'
import { codecOf, type ValueCodec } from '../../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../../lib/coord/client.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { MemberProxy } from '../../../lib/modes/member-proxy/member-proxy.ts'
import { memberViewOf } from '../../../lib/modes/member-proxy/member-view.ts'
import { OperatorClient } from '../../../lib/operator/operator-client.ts'
import { OperatorServer } from '../../../lib/operator/server.ts'
import type { Clock } from '../../../lib/ports/clock.ts'
import { RemoteConnector } from '../../../lib/remote/client/connector.ts'
import type { Channel } from '../../../lib/remote/protocol/channel.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import { fullGrant } from '../../../lib/remote/server/grant.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import type { Member } from '../../../lib/runtime/member.ts'
import { MemberMetrics } from '../../../lib/runtime/metrics.ts'
import { Random } from '../../../lib/testing/random.ts'
import { World } from '../../../lib/testing/world.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { mutated as mutatedWithin } from './mutations.ts'

interface Stage {
  readonly world: World
  readonly coord: Coord<unknown>
  readonly member: Member
  readonly clock: Clock
  readonly random: Random
  /** Returns a channel to `serve`, whose messages pass through `corrupt`. */
  readonly dial: (serve: (channel: Channel) => void, corrupt: (message: unknown) => unknown) => Channel
}

/** The connecting side has no limits to probe, so long lists would only take time. */
const mutated = (value: unknown, random: Random): unknown => mutatedWithin(value, random, 3)

const end = { remoteAddress: 'here', frameBytesMax: 2 ** 24 } as const

async function onStage(seed: number, run: (stage: Stage) => Promise<void>): Promise<void> {
  using _ = capturedWarnings()
  const world = new World({ seed, network: { delayMs: { min: 0, max: 0 } }, syncMs: 0, clockDrift: 0, join: {} })
  const machine = world.addMachine('a', false)
  const coord = await world.until(world.start(machine, [machine.address]), 'the member')
  const { clock } = coord.hosting
  const dial: Stage['dial'] = (serve, corrupt) => {
    const [near, far] = connectionPair((callback) => void clock.setTimer(1, callback), [end, end])
    const served = frameChannel(far)
    serve({ ...served, send: (message) => served.send(corrupt(message)) })
    return frameChannel(near)
  }
  try {
    await run({ world, coord, member: machine.member as Member, clock, random: new Random(seed, 'replies'), dial })
  } finally {
    await world.end()
  }
}

function connect(
  { coord, clock, random: entropy, dial }: Stage,
  corrupt: (message: unknown) => unknown,
): Client<unknown> {
  const host = new RemoteHost(coord.hosting)
  const serve = (channel: Channel): void => host.serve(channel, () => fullGrant)
  const sessionFactory = new RemoteConnector({ clock, entropy, dial: async () => dial(serve, corrupt) })
  const session = new RenewingSession({ sessionFactory, clock, entropy, timeoutMs: 2000, requestTimeoutMs: 1000 })
  return new Client(session, '', codecOf('json') as ValueCodec<unknown>)
}

/** Makes calls that receive most kinds of reply and event. Any of them may reject. */
function useClient(client: Client<unknown>): void {
  const watch = async (): Promise<void> => {
    for await (const { type } of client.watch('/', { recursive: true })) if (type === 'deleted') break
  }
  void Promise.allSettled([
    watch(),
    client.cache('/a'),
    client.exists('/a', { watch: () => {} }),
    client.create('/a', 1),
    client.getChildren('/', { watch: () => {} }),
    client.multi([{ type: 'setData', path: '/a', data: 2 }]),
    client.getData('/a'),
    client.getAcl('/a'),
    client.keyValue('values').set('key', 1),
    client.withLock('/lock', () => client.delete('/a')),
  ])
}

describe('malformed replies', () => {
  const replies = [null, { kind: 'refused' }, { kind: 'welcome' }, { kind: 'items' }, { kind: 'items', items: [null] }]
  for (const reply of replies)
    it(`a client reconnects after ${JSON.stringify(reply)}, and applies its write once`, async () => {
      for (const position of [1, 2, 3])
        await onStage(1, async (stage) => {
          let count = 0
          const client = connect(stage, (message) => (++count === position ? reply : message))
          assert.equal((await stage.world.until(client.setData('/', 1), 'a write')).version, 1)
          assert.ok(count > position)
        })
    })

  for (const seed of seedsToRun(5)) {
    it(`a client survives them and closes, seed ${seed}`, () =>
      onStage(seed, async (stage) => {
        const { world, random } = stage
        const client = connect(stage, (message) => {
          if (random.chance(0.1)) return mutated(message, random)
          const { items } = message as { readonly items?: readonly unknown[] }
          return items?.length && random.chance(0.3)
            ? { ...(message as object), items: mutated(items, random) }
            : message
        })
        for (let round = 0; round < 8; round++) {
          useClient(client)
          await world.scheduler.advance(500)
        }
        await world.until(client.close({ timeoutMs: 1000 }), 'the close')
        assert.equal(client.state, 'closed')
      }))

    it(`an operator's requests settle, seed ${seed}`, () =>
      onStage(seed, async ({ world, coord, clock, random, dial }) => {
        const server = new OperatorServer(coord)
        for (let round = 0; round < 20; round++) {
          const failure = { id: 1, error: { code: 'COORD_NO_NODE', message: 'no node' } }
          const corrupt = (message: unknown): unknown => mutated(random.pick([message, failure]), random)
          const client = new OperatorClient(
            dial((channel) => server.serveChannel(channel, 'ask'), corrupt),
            clock,
            'a',
          )
          await world.until(
            client.request(100, 'mayStop').catch((error) => assert.ok(error instanceof Error)),
            'an answer',
            200,
          )
          client.close()
        }
      }))

    it(`the proxy of a shared member stays readable and recovers, seed ${seed}`, () =>
      onStage(seed, async ({ world, member, clock, random, dial }) => {
        let host: Channel | undefined
        const serve = (channel: Channel): void => {
          host = channel
          channel.open({ message: () => {}, closed: () => {} })
        }
        const proxy = new MemberProxy({
          clock,
          name: 'shared',
          metrics: new MemberMetrics(),
          runner: {
            name: 'the host',
            isShared: true,
            dial: async () => dial(serve, (message) => message),
            describe: () => undefined,
            close: async () => {},
          },
          createSessionFactory: () => member.sessions,
          onMessage: () => {},
        })
        proxy.view.onJoined()
        const view = memberViewOf(1, member, [{ ...member.self, isVoter: true, isLinked: true }])
        await world.scheduler.advance(1)
        for (const message of [null, ...Array.from({ length: 40 }, () => mutated(view, random)), view]) {
          host?.send(message)
          await world.scheduler.advance(150)
          assert.doesNotThrow(() => [
            proxy.read(),
            proxy.explain(),
            proxy.view.members,
            proxy.view.leader,
            proxy.view.id,
          ])
        }
        assert.equal(proxy.view.leader?.name, member.self.name)
        await proxy.close()
      }))
  }
})
