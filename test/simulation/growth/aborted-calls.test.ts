/**
 * Calls are interrupted at each of their steps, and must keep their promises and leave nothing behind. To cover a new
 * call, add it to interrupted/situations.ts.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { type Client, type Coord, setWarningHandler } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'
import { firstSeed } from '../../support/seeds.ts'
import { exceptions } from './interrupted/exceptions.ts'
import type { Step } from './interrupted/interruptions.ts'
import { situations } from './interrupted/situations.ts'
import { type Mode, modes } from './interrupted/stage.ts'
import { type Case, sweep } from './interrupted/sweep.ts'
import { once, outageCalls, sleepIn } from './leak-cycles.ts'
import { interceptCalls } from './session-calls.ts'

const calls: typeof outageCalls = {
  ...outageCalls,
  exists: (client, id, options) => client.exists(`/${id}`, { ...options, watch: () => id }),
  'exists, of a node': async (client, id, options) =>
    client.exists(await client.create(`/${id}`), { ...options, watch: () => id }),
  getChildren: async (client, id, options) =>
    client.getChildren(await client.create(`/${id}`), { ...options, watch: () => id }),
  addWatch: (client, id, options) => client.addWatch(`/${id}`, 'persistent-recursive', () => id, options),
  'wait for a lock': async (client, _, options) => {
    await once(client, 'lock', () => client.lock('/lock'))
    await client.lockAll(['/free', '/lock'], options)
  },
  'wait for a semaphore': async (client, _, options) => {
    await once(client, 'permit', () => client.semaphore('/pool', 1).acquire())
    await client.semaphore('/pool', 1).acquire(options)
  },
  'wait at a barrier': async (client, id, options) => {
    await client.barrier(`/${id}`).set()
    await client.barrier(`/${id}`).wait(options)
  },
  'take an item': async (client, id, options) => {
    await client.queue(`/${id}`).put(1, { delayMs: 50 })
    await client.queue(`/${id}`).take(options)
  },
  'watch a service': (client, id, options) => client.services.watch(id, options),
  'watch a name': (client, id, options) => client.names('/names').watch(id, options),
}

describe('an aborted call leaves no watch, ephemeral node or session', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [name, call] of Object.entries(calls))
    it(name, async () => {
      await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 2, max: 2 } })
      const client = fleet.connect({ valueEncoding: 'json' }).client as Client
      let controller = new AbortController()
      let requestsLeft = 0
      interceptCalls(client, () => {
        // Abort when the member has answered, and the reply is on its way.
        if (--requestsLeft === 0) void sleepIn(client, 3).then(() => controller.abort())
        return true
      })
      const isAbortedAt = async (request: number): Promise<boolean> => {
        controller = new AbortController()
        requestsLeft = request
        const isRejected = call(client, `n${request}`, { signal: controller.signal }).then(
          () => false,
          () => true,
        )
        await fleet.advance(500)
        controller.abort()
        await fleet.advance(2000)
        return await fleet.until(isRejected)
      }
      const count = async (): Promise<object> => {
        const { watches, sessions } = (fleet.machine.coord as Coord).measurements.read()
        return { watches, sessions, ephemerals: await fleet.until(client.getEphemerals()) }
      }
      // The first call opens the handles that all calls share.
      await isAbortedAt(0)
      for (let request = 1; requestsLeft <= 0; request++) {
        const before = await count()
        if (await isAbortedAt(request)) assert.deepEqual(await count(), before, `aborted at request ${request}`)
      }
    })
})

/** The combinations with narrow windows, which a sample would miss. Only the microtasks before a callback run. */
const regressions: readonly (readonly [Mode, situation: string, interruption: string, Step['kind']])[] = [
  ['remote', 'lockAll', 'lost session', 'ms'],
  ['remote', 'withLock', 'client close', 'microtask'],
  ['remote', 'runOnce', 'lost session', 'ms'],
  ['remote', 'runOnce', 'timeout in an outage', 'ms'],
  ['remote', 'singleton', 'concurrent close', 'microtask'],
  ['remote', 'singleton', 'concurrent resign', 'callback'],
  ['remote', 'semaphore, used path', 'timeout in an outage', 'ms'],
  ['remote', 'doubleBarrier.enter', 'concurrent close and enter', 'ms'],
  ['remote', 'queue.take, used path', 'timeout and retry', 'ms'],
  ['remote', 'queue.take, used path', 'abort after a lost session', 'ms'],
  ['embedded', 'queue.take, delayed', 'timeout in an outage', 'ms'],
  ['embedded', 'channel.take, ready', 'abort', 'ms'],
  ['embedded', 'channel.take, ready', 'abort in an outage', 'ms'],
  ['embedded', 'tryLock, taken', 'abort in an outage', 'ms'],
  ['embedded', 'jobs.work', 'namespace close', 'ms'],
  ['embedded', 'task run', 'client close', 'ms'],
  ['embedded', 'task run', 'namespace close', 'ms'],
  ['remote', 'schedule', 'concurrent close', 'callback'],
  ['remote', 'task run', 'concurrent dispose', 'microtask'],
  ['remote', 'job retry', 'concurrent dispose', 'microtask'],
]

/** Chooses every nth case, and seven times fewer of the ordinary microtasks. `START` shifts the choice. */
function thin(cases: readonly Case[], stride: number): Case[] {
  const strideOf = ({ kind, precedesCallback }: Step): number =>
    kind === 'microtask' && !precedesCallback ? 7 * stride : stride
  return cases.filter(({ step }, index) => (firstSeed() + index) % strideOf(step) === 0)
}

function sample(cases: readonly Case[], title: string): Case[] {
  const [random, pool] = [new Random(firstSeed(), title), thin(cases, 1)]
  return Array.from({ length: 3 }, () => pool[random.between(0, pool.length - 1)]!)
}

describe('an interrupted call keeps its promises', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  const test = (title: string, ...args: Parameters<typeof sweep>): unknown =>
    it(title, async () => {
      const { trials, problems } = await sweep(...args)
      assert.deepEqual(problems, [])
      assert.ok(trials > 0)
    })

  for (const mode of modes)
    for (const [name, situation] of Object.entries(situations)) {
      test(`@sample ${mode}: ${name}`, mode, situation, (cases) => sample(cases, mode + name))
      // The 96 partitions of entities multiply both the steps and the cost of each trial.
      const stride = Number(process.env['STRIDE'] ?? 3) * (name === 'entities' ? 97 : 1)
      test(`@full ${mode}: ${name}`, mode, situation, (cases) => thin(cases, stride))
    }

  for (const [mode, name, interruption, kind] of regressions)
    test(`@sample at each ${kind}, ${mode}: ${name}, ${interruption}`, mode, situations[name]!, (cases) =>
      cases.filter(
        ({ name, step }) =>
          name === interruption && step.kind === kind && (kind !== 'microtask' || step.precedesCallback),
      ),
    )

  // The window between a grant and its delivery is one ordinary microtask.
  test('@sample at each step, remote: rateLimit.take, abort', 'remote', situations['rateLimit.take']!, (cases) =>
    cases.filter(({ name }) => name === 'abort'),
  )

  it('@sample except as the manual says', () => {
    for (const [place, sentence] of Object.values(exceptions)) {
      const file = place.endsWith('.ts') ? place : `docs/guides/${place}.md`
      const unwrapped = readFileSync(file, 'utf8').replaceAll(/\n +\* /g, ' ')
      assert.ok(unwrapped.includes(sentence), `${file} lacks: ${sentence}`)
    }
  })
})
