/** Random workflows, for the walk and for comparisons between releases. */
import type { Coord } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/index.ts'
import type { Random } from '../../../lib/testing/random.ts'

export type Plan =
  | { readonly kind: 'step' | 'slow' | 'flaky' | 'declined' | 'write' | 'broken'; readonly name: string }
  | { readonly kind: 'report' | 'nested' | 'any' | 'hopeless' | 'hanging' | 'loop'; readonly name: string }
  | { readonly kind: 'sleep' | 'event' | 'timed'; readonly name: string; readonly ms: number }
  | { readonly kind: 'child'; readonly name: string; readonly plan: Plan; readonly queue: string }
  | { readonly kind: 'series' | 'all' | 'race'; readonly name: string; readonly parts: readonly Plan[] }

export const queues = ['flows', 'parts'] as const

/** Generates a job. With `mayBreak`, the job may have a step that fails until an operator retries the job. */
export function planOf(random: Random, name: string, depth: number, mayBreak: boolean): Plan {
  if (depth > 0 && random.chance(0.7)) {
    const kind = random.pick(['series', 'series', 'all', 'race', 'child'] as const)
    const part = (index: number): Plan => planOf(random, `${name}.${index}`, depth - 1, mayBreak && kind !== 'race')
    if (kind === 'child') return { kind, name, plan: part(0), queue: random.pick(queues) }
    return { kind, name, parts: Array.from({ length: random.between(2, 3) }, (_, index) => part(index)) }
  }
  if (mayBreak && random.chance(0.05)) return { kind: 'broken', name }
  if (random.chance(0.02)) return { kind: 'hanging', name }
  if (random.chance(0.25)) return { kind: random.pick(['report', 'nested', 'any', 'hopeless', 'loop'] as const), name }
  if (random.chance(0.5)) return { kind: random.pick(['step', 'slow', 'flaky', 'declined', 'write'] as const), name }
  return { kind: random.pick(['sleep', 'event', 'event', 'timed'] as const), name, ms: random.pick([0, 30, 500, 9000]) }
}

export interface PlanWorld {
  readonly coord: Coord
  /** Receives the name of a step for each execution. */
  readonly effects: unknown[]
  delay(ms: number): Promise<unknown>
  /** Awaited instead of each sleep and event wait, if set. */
  readonly gate?: ((name: string, run: JobRun) => Promise<unknown>) | undefined
}

/**
 * Runs a plan without faults, so that its result and its executions do not depend on timing. A race therefore also waits
 * for its losers, and a hanging step throws instead.
 */
export async function followPlan(world: PlanWorld, queue: string, plan: Plan, run: JobRun): Promise<string> {
  const { coord, effects, gate } = world
  const { name } = plan
  const follow = (part: Plan): Promise<string> => followPlan(world, queue, part, run)
  const step = (own: string, action: Parameters<JobRun['step']>[1] = () => {}, attempts?: number): Promise<string> =>
    run.step(
      own,
      async (argument) => {
        effects.push(own)
        await action(argument)
        return own
      },
      { attempts },
    )
  const fail = (): never => {
    run.retryInMs = 20
    throw new Error('planned failure')
  }
  if (gate !== undefined && 'ms' in plan) return gate(name, run).then(() => step(`${name} after`))
  switch (plan.kind) {
    case 'step':
      return step(name)
    case 'slow':
      return step(name, () => world.delay(300))
    case 'flaky':
    case 'broken':
      return step(name, () => effects.indexOf(name) === effects.lastIndexOf(name) && fail())
    case 'declined':
    case 'hopeless':
    case 'hanging':
      return step(name, fail, 1).catch((error) => error.code)
    case 'write':
      return step(name, (own) => own.write({ type: 'create', path: `/${name}` }))
    case 'report':
      await run.step(`${name} report`, () => run.report(name))
      return step(name)
    case 'nested':
      return run.step(name, () => step(`${name} inner`))
    case 'any':
      return Promise.any([run.step(`${name} primary`, fail, { attempts: 1 }), step(name)])
    case 'loop':
      for (let index = 0; index < 6; index += 1)
        await step(`${name} ${index}`).then((own) => run.sleep(`${own} pause`, 5))
      return name
    case 'sleep':
      return String(await run.sleep(name, plan.ms))
    case 'timed':
      return String(await run.waitFor(name, { timeoutMs: plan.ms }))
    case 'event':
      await step(`${name} send`, () => coord.jobs(queue).job(run.id).send(name, plan.ms))
      return String(await run.waitFor(name))
    case 'child':
      return String(await run.child(name, coord.jobs(plan.queue), plan.plan))
    case 'all':
    case 'race': {
      const parts = plan.parts.map(follow)
      if (plan.kind === 'race') await Promise.race(parts).then(() => step(`${name} won`))
      return (await Promise.all(parts)).join()
    }
    case 'series': {
      const results = []
      for (const part of plan.parts) results.push(await follow(part))
      return results.join()
    }
  }
}
