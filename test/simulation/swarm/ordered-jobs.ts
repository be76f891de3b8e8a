/**
 * Ordered jobs in groups with a rate. No job starts before its predecessor has succeeded, or after its successor has
 * started. No group exceeds its rate, and every acknowledged job succeeds, although an operator pauses groups and has to
 * retry dead letters.
 */
import assert from 'node:assert/strict'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { again, type Life, lifeNumbers, tolerate, type WorkloadFactory } from './workload.ts'

const name = 'ordered'
const groups = ['a', 'b']
const rate = { limit: 3, perMs: 2000 }
/** A last attempt is confirmed before it starts, and clocks drift. */
const toleranceMs = 500

interface Event {
  readonly group: string
  readonly orderKey: string
  readonly sequence: number
}

export const orderedJobs: WorkloadFactory = (world) => {
  const numberOf = lifeNumbers()
  /** The highest sequence number of each key that was acknowledged, has started, and has succeeded. */
  const [acknowledged, started, succeeded] = [
    new Map<string, number>(),
    new Map<string, number>(),
    new Map<string, number>(),
  ]
  const starts = new Map<string, number[]>(groups.map((group) => [group, []]))
  let isSubmitting = true
  const checkStart = ({ group, orderKey, sequence }: Event): void => {
    if (sequence > (succeeded.get(orderKey) ?? 0) + 1) world.fail(`${orderKey} ${sequence} overtakes its predecessor`)
    if (sequence < (started.get(orderKey) ?? 0)) world.fail(`${orderKey} ${sequence} starts after its successor`)
    started.set(orderKey, sequence)
    const times = starts.get(group) as number[]
    times.push(world.now)
    const spanMs = world.now - (times.at(-1 - rate.limit) ?? Number.NEGATIVE_INFINITY)
    if (spanMs < rate.perMs - toleranceMs && world.clockLeaps(2 * rate.perMs) === 0)
      world.fail(`the group ${group} has ${rate.limit + 1} starts within ${spanMs} ms`)
  }
  const perform = async (life: Life, event: Event, run: JobRun): Promise<void> => {
    if (world.isAwake(life) && run.held) checkStart(event)
    await life.sleep(0, 300)
    if (world.random.chance(0.05)) run.retryAfter(world.random.between(1, 2000))
    run.retryInMs = world.random.chance(0.1) ? Number.POSITIVE_INFINITY : world.random.between(0, 1000)
    if (run.signal.aborted || world.random.chance(0.2)) throw new Error('it failed')
    succeeded.set(event.orderKey, Math.max(event.sequence, succeeded.get(event.orderKey) ?? 0))
  }
  const submit = async (life: Life): Promise<void> => {
    const jobs = life.coord.jobs<Event>(name)
    while (isSubmitting && !world.isEnding) {
      const group = world.random.pick(groups)
      const orderKey = `${numberOf(life)} ${group} ${world.random.pick(['x', 'y'])}`
      const sequence = (acknowledged.get(orderKey) ?? 0) + 1
      // The kept id makes it safe to repeat a submission whose outcome is unknown.
      const options = { group, orderKey, id: `${orderKey} ${sequence}`, idKeptMs: 86_400_000, signal: world.ending }
      await again(world, life, () => jobs.submit({ group, orderKey, sequence }, options))
      acknowledged.set(orderKey, sequence)
      await life.sleep(100, 3000)
    }
  }
  const operate = async (life: Life): Promise<void> => {
    while (!world.isEnding) {
      const group = life.coord.jobs(name).group(world.random.pick(groups))
      const options = { signal: world.ending }
      await tolerate(isSubmitting && world.random.chance(0.2) ? group.pause(options) : group.resume(options))
      await tolerate(group.retry(options))
      await life.sleep(1000, 4000)
    }
  }
  return {
    run: async (life) => {
      const jobs = life.coord.jobs<Event>(name)
      await again(world, life, () => jobs.setLimits({ ratePerGroup: rate }, { signal: world.ending }))
      const options = { capacity: 3, attempts: 1000, signal: world.ending }
      const worker = await again(world, life, () => jobs.work((event, run) => perform(life, event, run), options))
      worker.on('failed', () => {})
      await Promise.all([submit(life), operate(life)])
      await worker.close()
    },
    settle: async () => {
      isSubmitting = false
      const areDone = async (): Promise<boolean> =>
        Object.values(await world.observer.jobs(name).counts()).every((count) => count === 0)
      await world.eventually('all ordered jobs are done', areDone, 900_000)
    },
    check: () => {
      const lost = [...acknowledged].filter(([orderKey, sequence]) => (succeeded.get(orderKey) ?? 0) < sequence)
      assert.deepEqual(lost, [], `seed ${world.seed}: lost`)
      assert.ok(started.size > 0)
      return Promise.resolve()
    },
  }
}
