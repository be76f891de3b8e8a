/** Another program creates a child below each node of a recipe in turn. The recipe may wait or fail, but not spin. */
import assert from 'node:assert/strict'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { Revisions } from '../../../lib/recipes/config/revisions.ts'
import { partitionIds } from '../../../lib/recipes/entities/entities-tree.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { actAsOnZooKeeper } from '../../support/zookeeper-backends.ts'
import { type Cycle, cycles, sleepIn } from './leak-cycles.ts'
import { interceptCalls } from './session-calls.ts'

/** Far more calls than a cycle needs, or than a retry with backoff makes during the test. */
const usualCallsMax = 300
/** Even without a foreign node, entities need 6 calls to start each partition, or 13 with the fallbacks. */
const entityCallsMax = usualCallsMax + 13 * partitionIds.length

const slowCycles: Record<string, Cycle> = {
  'an item that waits in a queue @sample': async (client) => {
    await client.queue('/q').put(1)
    await client.queue('/q').put(1, { delayMs: 100 })
    await sleepIn(client, 50)
    for (const _ of [1, 2]) await (await client.queue('/q').take()).done()
  },
  'a task that reports progress': async (client) => {
    await client.workers('/w').work((_, run) => run.report(1).then(() => sleepIn(client, 50)))
    await (await client.workers('/w').submit(1)).finished()
  },
  'a job whose id is used again': async (client) => {
    await client.jobs('q').work(() => sleepIn(client, 50))
    for (const _ of [1, 2]) await (await client.jobs('q').submit(1, { id: 'same' })).result()
  },
  'a configuration': async (client) => {
    const revisions = new Revisions(client.recipeContext(), '/c', undefined, 1)
    for (const _ of [1, 2, 3])
      await revisions.publish(new Map([['key', new Uint8Array(1)]])).then(() => sleepIn(client, 5))
  },
  'a schedule': async (client) => client.schedule('s', { everyMs: 300 }, () => sleepIn(client, 50)),
  'a rate limit': async (client) => {
    for (const _ of [1, 2, 3]) await client.rateLimit('r', { limit: 1, perMs: 100 }).take('k')
  },
}

/** Runs a cycle, and creates a child below the node that it creates as number `target`. Returns that node's path. */
async function disturb(cycle: Cycle, target: number, usesFallbacks: boolean): Promise<string | undefined> {
  await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
  const coord = ensemble.coords[0] as Coord
  if (usesFallbacks) actAsOnZooKeeper(coord)
  const other = await coord.openSession()
  const created: string[] = []
  await other.addWatch('/', 'persistent-recursive', ({ type, path }) => {
    // An ephemeral node rejects the child.
    if (type === 'created' && created.push(path) === target) other.create(`${path}/note`).catch(() => {})
  })
  const callsMax = cycle === cycles['entities, unique key'] ? entityCallsMax : usualCallsMax
  let calls = 0
  interceptCalls(coord, () => ++calls < callsMax)
  cycle(coord, 'id').catch(() => {})
  await ensemble.advance(2000)
  ensemble.crash(coord)
  assert.ok(calls < callsMax, `the recipe spins with a child below ${created[target - 1]}`)
  return created[target - 1]
}

for (const usesFallbacks of [false, true])
  describe(`a foreign node makes no recipe spin${usesFallbacks ? ', with the fallbacks for ZooKeeper' : ''}`, () => {
    before(() => setWarningHandler(() => {}))
    after(() => setWarningHandler(undefined))

    for (const [name, cycle] of Object.entries({ ...cycles, ...slowCycles }))
      it(name, async () => {
        for (let target = 1; (await disturb(cycle, target, usesFallbacks)) !== undefined; ) target++
      })
  })
