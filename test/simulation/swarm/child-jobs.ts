/**
 * A crawler: each job starts its children in its own queue, and adds up their results. Unrelated keys change between
 * the jobs, so that the queue's idle nodes are packed. Names are long or outside Latin-1, and nodes have a long ACL.
 */
import assert from 'node:assert/strict'
import type { JobRun } from '../../../lib/recipes/index.ts'
import { again, isExpected, type Life, requireEmpty, tolerate, type WorkloadFactory } from './workload.ts'

const name = 'страницы'
const acl = [
  { scheme: 'world', id: 'anyone', permissions: 'cdrwa' },
  ...Array.from({ length: 5 }, (_, n) => ({ scheme: 'digest', id: `читатель${n}:hash`, permissions: 'r' })),
]
const links = ['首页', 'link'.padEnd(300, 'k')]

export const childJobs: WorkloadFactory = (world) => {
  const pagesOf = (life: Life) => life.coord.jobs<number, number>(name, { acl })
  let isSubmitting = true
  const submitters = new Set<Life>()
  let crawled = 0
  const crawl = async (life: Life, depth: number, run: JobRun): Promise<number> => {
    const counts = await Promise.all(
      (depth === 0 ? [] : links).map((link) => run.child(link, pagesOf(life), depth - 1)),
    )
    return counts.reduce((sum, count) => sum + count, 1)
  }
  const work = async (life: Life): Promise<void> => {
    const options = { capacity: 2, attempts: 1_000, signal: world.ending }
    const worker = await again(world, life, () => pagesOf(life).work((depth, run) => crawl(life, depth, run), options))
    worker.on('failed', () => {})
    while (!world.isEnding) await life.sleep(500, 500)
    await worker.close()
  }
  const submit = async (life: Life): Promise<void> => {
    const cache = life.coord.keyValue('cache', { acl })
    submitters.add(life)
    while (isSubmitting && !world.isEnding) {
      const depth = world.random.between(1, 2)
      try {
        const job = await pagesOf(life).submit(depth)
        const count = await job.result({ signal: world.ending })
        if (count !== 2 ** (depth + 1) - 1) world.fail(`a crawl of depth ${depth} counted ${count} pages`)
        crawled += 1
      } catch (error) {
        if (!isExpected(error)) throw error
      }
      await life.sleep(1_000, 8_000)
      await tolerate(Promise.all(links.map((key) => cache.set(key, depth))))
    }
    submitters.delete(life)
  }
  return {
    run: async (life) => {
      await Promise.all([work(life), submit(life)])
    },
    settle: async () => {
      await world.eventually('a crawl has finished', async () => crawled > 0, 600_000)
      isSubmitting = false
      const areDone = async (): Promise<boolean> => {
        if ([...submitters].some((life) => !life.isOver)) return false
        await world.observer.sync()
        const { waiting, running } = await world.observer.jobs(name).counts()
        return waiting + running === 0
      }
      await world.eventually('all jobs are done', areDone, 600_000)
    },
    check: async () => {
      const { children } = await world.until(world.observer.getChildren('/jobs').catch(() => ({ children: [] })))
      assert.ok(crawled > 0)
      for (const queue of children.filter((child) => decodeURIComponent(child) === name))
        await requireEmpty(world, ...['items', 'failed', 'steps'].map((folder) => `/jobs/${queue}/${folder}`))
    },
  }
}
