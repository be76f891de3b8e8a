/** A waiting call is aborted or times out. Then the wait could end, and another caller makes the same call. */
import type { Client } from '../../../lib/index.ts'
import type { WaitOptions } from '../../../lib/recipes/index.ts'
import { type Deployment, deploy } from '../disruptions.ts'
import { CallOutcomes, type Outcome, type Scenario } from '../scenario.ts'

interface Wait {
  /** Makes the call wait, and returns a function that lets one caller succeed. */
  block(peer: Client): Promise<() => Promise<unknown>>
  call(client: Client, options: WaitOptions): Promise<unknown>
}

const releasing = (held: { release(): Promise<void> }) => () => held.release()
const holdLock = (peer: Client) => peer.lock('/b').then(releasing)
const takeFrom = (kind: 'queue' | 'priorityQueue' | 'synchronousQueue'): Wait => ({
  block: async (peer) => () => peer[kind]('/a').put(1),
  call: (client, options) => client[kind]('/a').take(options),
})
const limitOf = (client: Client) => client.rateLimit('a', { limit: 1, perMs: 6000 })

const waits: Record<string, Wait> = {
  lock: { block: holdLock, call: (client, options) => client.lock('/b', options) },
  lockAll: { block: holdLock, call: (client, options) => client.lockAll(['/a', '/b'], options) },
  runOnce: {
    block: (peer) => peer.lock('/once/a/lock').then(releasing),
    call: (client, options) => client.runOnce('a', () => {}, options),
  },
  'semaphore.acquire': {
    block: (peer) => peer.semaphore('/a', 1).acquire().then(releasing),
    call: (client, options) => client.semaphore('/a', 1).acquire(options),
  },
  'queue.take': takeFrom('queue'),
  'priorityQueue.take': takeFrom('priorityQueue'),
  'synchronousQueue.take': takeFrom('synchronousQueue'),
  'synchronousQueue.put': {
    block: async (peer) => () => peer.synchronousQueue('/a').take(),
    call: (client, options) => client.synchronousQueue('/a').put(1, options),
  },
  'doubleBarrier.enter': {
    block: async (peer) => () => peer.doubleBarrier('/a', 2).enter(),
    call: (client, options) => client.doubleBarrier('/a', 2).enter(options),
  },
  'rateLimit.take': {
    block: (peer) =>
      limitOf(peer)
        .take()
        .then(() => async () => {}),
    call: (client, options) => limitOf(client).take(undefined, options),
  },
}

const interruptions: Record<string, (deployment: Deployment) => WaitOptions> = {
  timeout: () => ({ timeoutMs: 1000 }),
  abort({ ensemble }) {
    const controller = new AbortController()
    void ensemble.sleep(1000).then(() => controller.abort())
    return { signal: controller.signal }
  },
}

async function measure(deployment: Deployment, wait: Wait, options: WaitOptions, next: Client): Promise<Outcome> {
  const { ensemble, client, peer } = deployment
  const outcome = new CallOutcomes(ensemble)
  const unblock = await ensemble.until(wait.block(peer))
  outcome.observe('interrupted call', () => wait.call(client, options))
  await ensemble.advance(2000)
  outcome.observe('peer', unblock)
  await ensemble.advance(1000)
  outcome.observe('next caller', () => wait.call(next, {}))
  await ensemble.advance(5000)
  return outcome.soFar()
}

export function* scenarios(): Iterable<Scenario> {
  for (const mode of ['embedded', 'remote'] as const)
    for (const [call, wait] of Object.entries(waits))
      for (const [interruption, optionsFor] of Object.entries(interruptions))
        for (const isSame of [false, true])
          yield {
            name: `${mode} | ${call} | ${interruption} | then ${isSame ? 'the same' : 'another'} client`,
            isSample: mode === 'embedded' && !isSame,
            async run(api, { seed }) {
              await using deployment = await deploy(api, seed, mode)
              return await measure(deployment, wait, optionsFor(deployment), deployment[isSame ? 'client' : 'third'])
            },
          }
}
