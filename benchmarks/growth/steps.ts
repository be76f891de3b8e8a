/** Scaling cases for loops in a job with durable steps, which would be quadratic if every wait caused a replay. */
import type { JobRun, Jobs } from 'embedded-coord'
import type { Case } from './case.ts'

const loop = (
  name: string,
  size: number,
  workflow: (run: JobRun, count: number, parts: Jobs<string>) => Promise<unknown>,
): Case => ({
  name: `steps: ${name}`,
  size,
  prepare: async (coord, count) => {
    const [flows, parts] = [coord.jobs('flows'), coord.jobs('parts')]
    await parts.work((value) => value, { capacity: 10 })
    await flows.work(async (_, run) => void (await workflow(run, count, parts)))
    return async () => (await flows.submit('')).result()
  },
})

export const steps: readonly Case[] = [
  loop('children in sequence', 334, async (run, count, parts) => {
    for (let index = 0; index < count; index += 1) await run.child(`${index}`, parts, '')
  }),
  loop('a window of ten children', 1667, (run, count, parts) => {
    let next = 0
    const lane = async (): Promise<void> => {
      while (next < count) await run.child(`${next++}`, parts, '')
    }
    return Promise.all(Array.from({ length: 10 }, lane))
  }),
  loop('rounds of a step and a short sleep', 334, async (run, count) => {
    for (let index = 0; index < count; index += 1) {
      await run.step(`step ${index}`, () => '')
      await run.sleep(`sleep ${index}`, 1)
    }
  }),
]
