/** An ensemble with an embedded or a remote client, and the disruptions that the client goes through. */
import type { Client, Coord } from '../../lib/index.ts'
import type { TestEnsemble } from '../../lib/testing/index.ts'
import { RemoteClients } from './remote-clients.ts'
import type { Api } from './scenario.ts'

export type Mode = 'embedded' | 'remote'

export interface Deployment extends AsyncDisposable {
  readonly ensemble: TestEnsemble<3>
  readonly client: Client
  /** The member that serves the client at first. */
  readonly coord: Coord
  /** A member that stays up. */
  readonly peer: Coord
  readonly third: Coord
  readonly remote: RemoteClients | undefined
}

export async function makeLeader(ensemble: Pick<TestEnsemble, 'until' | 'advance'>, coord: Coord): Promise<void> {
  if (coord.member.role !== 'leader') await ensemble.until(coord.transferLeadership(coord.member.name))
  // The followers connect to the new leader.
  await ensemble.advance(200)
}

export async function deploy(api: Api, seed: number, mode: Mode, sessionTimeoutMs = 10_000): Promise<Deployment> {
  const networkDelayMs = { min: 1, max: 3 }
  const ensemble = await api.createTestEnsemble({
    size: 3,
    seed,
    durable: true,
    valueEncoding: 'json',
    networkDelayMs,
    sessionTimeoutMs,
  })
  const [coord, peer, third] = ensemble.coords
  await makeLeader(ensemble, third)
  const remote = mode === 'remote' ? new RemoteClients(api, ensemble) : undefined
  const client = (await remote?.connect(coord, { sessionTimeoutMs })) ?? coord
  const dispose = () => ensemble[Symbol.asyncDispose]().finally(() => remote?.[Symbol.dispose]())
  return { ensemble, client, coord, peer, third, remote, [Symbol.asyncDispose]: dispose }
}

export interface Disruption {
  readonly modes: readonly Mode[]
  /** The time until the network heals. */
  readonly ms: number
  begin(deployment: Deployment): unknown
}

const both = ['embedded', 'remote'] as const
const loseQuorum = ({ ensemble, coord, peer, third }: Deployment) => ensemble.partition([coord], [peer], [third])

export const disruptions = {
  'short outage': { modes: both, ms: 4000, begin: loseQuorum },
  'long outage': { modes: both, ms: 25_000, begin: loseQuorum },
  'cut off': {
    modes: both,
    ms: 25_000,
    begin: ({ ensemble, coord, peer, third }) => ensemble.partition([coord], [peer, third]),
  },
  'lost session': { modes: ['embedded'], ms: 200, begin: ({ ensemble, coord }) => ensemble.expireSession(coord) },
  'leader crash': { modes: both, ms: 200, begin: ({ ensemble, third }) => ensemble.crash(third) },
  'move after a close': { modes: ['remote'], ms: 20, begin: ({ coord }) => coord.close() },
  'move after a crash': {
    modes: ['remote'],
    ms: 20,
    begin({ ensemble, coord, remote }) {
      ensemble.crash(coord)
      remote?.disconnect(coord)
    },
  },
} satisfies Record<string, Disruption>

export const disruptedModes = Object.entries<Disruption>(disruptions).flatMap(([name, disruption]) =>
  disruption.modes.map((mode) => ({ name: `${mode} | ${name}`, mode, disruption })),
)

/** Begins a disruption, and heals the network when it is over. */
export function disrupt(deployment: Deployment, disruption: Disruption): void {
  disruption.begin(deployment)
  void deployment.ensemble.sleep(disruption.ms).then(() => deployment.ensemble.heal())
}
