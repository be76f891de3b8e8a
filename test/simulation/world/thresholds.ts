/**
 * The scenario `thresholds`: a random plan that runs with small thresholds (test/support/thresholds), and with the data
 * that crosses them: long and non-ASCII names, long ACLs, large transactions and child jobs.
 */
import { Random } from '../../../lib/testing/random.ts'
import type { ClientPlan, Operation, Plan, SubOperation } from './plan.ts'
import { planOf } from './swarm.ts'

const renamed: Readonly<Record<string, string>> = { x: 'икс', z: 'z'.repeat(300), 'n-': 'номер-' }

/** Renames the segments of all paths in a plan. */
function withOtherNames(plan: Plan): Plan {
  const rename = (path: string) => path.replace(/[^/]+/g, (segment) => renamed[segment] ?? segment)
  return JSON.parse(JSON.stringify(plan), (_, value) =>
    typeof value === 'string' && value.startsWith('/') ? rename(value) : value,
  )
}

/** Fills a parent in one transaction, which may fail at its end. Later, lists the parent or deletes it. */
function drawBulk(random: Random, at: number): Operation[] {
  const mode = random.pick(['persistent-sequential', 'ephemeral-sequential'] as const)
  const creations = Array.from(
    { length: random.between(5, 30) },
    (): SubOperation => ({ type: 'create', path: '/q/n-', mode }),
  )
  const operations = [...creations, { type: 'check', path: random.pick(['/q', '/q', '/a/x']), version: 'any' } as const]
  const later = at + random.between(0, 1_500)
  return [
    { at, do: 'create', path: '/q', mode: 'persistent', parents: false },
    { at, do: 'multi', operations, ifHeld: false },
    { at: later, do: 'read', call: 'getChildren', path: '/q', watch: true, linearizable: false },
    ...(random.chance(0.5) ? [{ at: later, do: 'delete', path: '/q', version: 'any', recursive: true } as const] : []),
  ]
}

function widened(random: Random, client: ClientPlan, chaosMs: number, hasSmallFrames: boolean): ClientPlan {
  const bulk = Array.from({ length: random.between(0, 3) }, () => drawBulk(random, random.between(0, chaosMs - 2_000)))
  const operations = [...client.operations, ...bulk.flat()].sort((a, b) => a.at - b.at)
  return {
    ...client,
    operations,
    aclEntries: random.pick([1, 20]),
    valueBytes: random.pick([0, 0, 20, hasSmallFrames ? 20 : 600]),
  }
}

export function thresholds(seed: number): Plan {
  const random = new Random(seed, 'thresholds')
  const plan = planOf(seed)
  // The transactions do not fit a small budget, and child jobs would use up a short epoch at once.
  const { frameBytesMax: _frame, memoryBudgets: _budgets, counterLast, ...drawn } = plan.ensemble.tight
  const hasSmallFrames = plan.recipes?.length === 0 && random.chance(0.3)
  const tight = {
    ...drawn,
    ...(hasSmallFrames && { frameBytesMax: 6_000, batchBytesMax: 500, chunkBytesMax: 200 }),
    ...(random.chance(0.3) && { windowChanges: 1_000, windowBytes: 3_000 }),
  }
  const hasChildJobs = plan.ensemble.durable.length >= 3 && plan.recipes?.length === 0 && random.chance(0.4)
  return withOtherNames({
    ...plan,
    hasSmallThresholds: true,
    ensemble: { ...plan.ensemble, tight: hasChildJobs ? tight : { ...tight, counterLast } },
    clients: plan.clients.map((client) => widened(random, client, plan.chaosMs, hasSmallFrames)),
    recipes: hasChildJobs ? [{ name: 'childJobs', machines: 3 }] : plan.recipes,
  })
}
