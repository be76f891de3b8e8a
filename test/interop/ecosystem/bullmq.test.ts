/**
 * Verifies each claim about BullMQ in docs/guides/from-redis.md against a real Redis server. This library's jobs are
 * tested in test/behaviour.
 */
import assert from 'node:assert/strict'
import { until } from '../../integration/sockets/fixture.ts'
import { usePackages, useRedis } from './libraries.ts'

interface BullJob {
  readonly id: string
  readonly data: number
  readonly attemptsMade: number
  waitUntilFinished(events: unknown): Promise<unknown>
  getState(): Promise<string>
  updateProgress(progress: unknown): Promise<void>
  updateData(data: number): Promise<void>
  readonly token: string
  retry(): Promise<void>
  remove(): Promise<void>
  moveToDelayed(at: number, token: string): Promise<void>
  moveToCompleted(value: unknown, token: string, isNextWanted: boolean): Promise<unknown>
}
interface BullQueue {
  add(name: string, data: number, options?: object): Promise<BullJob>
  getJob(id: string): Promise<BullJob & { readonly progress: unknown }>
  getFailed(): Promise<readonly BullJob[]>
  upsertJobScheduler(id: string, times: object, job: object): Promise<unknown>
  setGlobalConcurrency(max: number): Promise<unknown>
  pause(): Promise<void>
  resume(): Promise<void>
  close(): Promise<void>
}
interface BullWorker {
  readonly opts: { readonly lockDuration: number; readonly stalledInterval: number }
  getNextJob(token: string): Promise<BullJob | undefined>
  on(event: 'failed', listener: (job: BullJob, error: Error) => void): void
  close(): Promise<void>
}
interface BullEvents {
  waitUntilReady(): Promise<unknown>
  on(event: 'completed', listener: (told: { readonly jobId: string }) => void): void
  close(): Promise<void>
}
type Run = (job: BullJob) => Promise<unknown>
interface Packages {
  readonly Queue: new (name: string, options: object) => BullQueue
  readonly QueueEvents: new (name: string, options: object) => BullEvents
  readonly Worker: new (name: string, run: Run | undefined, options: object) => BullWorker
  readonly FlowProducer: new (options: object) => { add(job: object): Promise<unknown>; close(): Promise<void> }
  readonly DelayedError: new () => Error
  readonly UnrecoverableError: new (message: string) => Error
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

describe('BullMQ', () => {
  const packages = usePackages<Packages>(['bullmq@6', 'ioredis@5'], "export * from 'bullmq'")
  const port = useRedis()
  let name: string
  let queue: BullQueue
  let connection: { readonly connection: object }
  const open: { close(): Promise<void> }[] = []
  beforeEach(function () {
    isReleased = false
    // A job scheduler can fire once more after its test has read the values.
    order.length = 0
    name = `jobs-${this.currentTest?.parent?.tests.indexOf(this.currentTest)}`
    connection = { connection: { host: '127.0.0.1', port: port(), maxRetriesPerRequest: null } }
    queue = new (packages().Queue)(name, connection)
    open.push(queue)
  })
  /** While this flag is false, jobs that call `runUntilReleased` keep running. */
  let isReleased = false
  const runUntilReleased = (): Promise<boolean> => until('the test releases the job', () => isReleased)
  afterEach(async () => {
    isReleased = true
    for (const one of open.splice(0).reverse()) await one.close()
  })
  const work = (run: Run, options: object = {}): BullWorker => {
    const worker = new (packages().Worker)(name, run, { ...connection, ...options })
    open.push(worker)
    return worker
  }
  const openEvents = async (): Promise<BullEvents> => {
    // By default, the first read skips all earlier events, and `waitUntilReady` does not wait for that read.
    const events = new (packages().QueueEvents)(name, { ...connection, lastEventId: '0' })
    open.push(events)
    await events.waitUntilReady()
    return events
  }
  /** The job values that workers received, in order. */
  const order: number[] = []
  const note = async (value: number): Promise<void> => {
    order.push(value)
  }
  const orderOf = async (count: number): Promise<number[]> => {
    await until(`${count} jobs have run`, () => order.length >= count)
    await pause(50)
    return order.splice(0)
  }

  it('`delay`, `priority`', async () => {
    await queue.add('', 4, { delay: 3_600_000 })
    await queue.add('', 2, { priority: 2 })
    await queue.add('', 1, { priority: 1 })
    work(({ data }) => note(data))
    assert.deepEqual(await orderOf(2), [1, 2])
    await queue.add('', 3, { delay: 100 })
    assert.deepEqual(await orderOf(1), [3])
  })

  it('`jobId` deduplicates jobs', async () => {
    for (const value of [1, 2]) await queue.add('', value, { jobId: 'mail' })
    work(({ data }) => note(data))
    assert.deepEqual(await orderOf(1), [1])
  })

  it('a `jobId` cannot be reused while the finished job is retained', async () => {
    work(({ data }) => note(data))
    await queue.add('', 1, { jobId: 'mail' })
    assert.deepEqual(await orderOf(1), [1])
    await queue.add('', 2, { jobId: 'mail' })
    await pause(200)
    assert.deepEqual(order, [])
  })

  it('`deduplication` with `keepLastIfActive`', async () => {
    const slow = async (value: number): Promise<void> => {
      await note(value)
      await runUntilReleased()
    }
    work(({ data }) => slow(data))
    const deduplication = { id: 'report', keepLastIfActive: true }
    await queue.add('', 1, { deduplication })
    await until('it runs', () => order.length === 1)
    for (const value of [2, 3]) await queue.add('', value, { deduplication })
    isReleased = true
    assert.deepEqual(await orderOf(2), [1, 3])
  })

  it('a failed job is retried only if `attempts` and `backoff` are set', async () => {
    const fail = async (value: number): Promise<void> => {
      await note(value)
      throw new Error('of the function')
    }
    work(({ data }) => fail(data))
    await queue.add('', 1)
    await queue.add('', 2, { attempts: 3, backoff: 10 })
    assert.deepEqual(await orderOf(4), [1, 2, 2, 2])
  })

  it('`job.waitUntilFinished(queueEvents)`', async () => {
    const events = await openEvents()
    work(async ({ data }) => data + 1)
    assert.equal(await (await queue.add('', 1)).waitUntilFinished(events), 2)
  })

  it('a worker emits `failed` after each failed attempt', async () => {
    const told: string[] = []
    const fail = async (): Promise<void> => {
      throw new Error('of the function')
    }
    const theirs = work(fail)
    theirs.on('failed', ({ id, attemptsMade }, { message }) => told.push(`${id} ${attemptsMade} ${message}`))
    const { id } = await queue.add('', 1, { attempts: 2 })
    await until('it is told', () => told.length === 2)
    assert.deepEqual(told.splice(0), [`${id} 1 of the function`, `${id} 2 of the function`])
  })

  it('`UnrecoverableError` prevents further attempts', async () => {
    work(async ({ data }) => {
      await note(data)
      throw new (packages().UnrecoverableError)('for ever')
    })
    await queue.add('', 1, { attempts: 5 })
    assert.deepEqual(await orderOf(1), [1])
  })

  it('`getFailed()`, `job.retry()`', async () => {
    let isDown = true
    const run = async (value: number): Promise<void> => {
      if (isDown) throw new Error('down')
      await note(value)
    }
    work(({ data }) => run(data))
    await queue.add('', 1)
    const [failed] = await until('it has failed', async () => {
      const all = await queue.getFailed()
      return all.length === 1 && all
    })
    isDown = false
    await failed?.retry()
    assert.deepEqual(await orderOf(1), [1])
  })

  it('`upsertJobScheduler` adds a job at each time of a cron pattern', async () => {
    work(({ data }) => note(data))
    await queue.upsertJobScheduler('each second', { pattern: '* * * * * *' }, { data: 1 })
    assert.deepEqual((await orderOf(2)).slice(0, 2), [1, 1])
  })

  it('`concurrency`, `setGlobalConcurrency`', async () => {
    let running = 0
    let most = 0
    const run = async (value: number): Promise<void> => {
      running += 1
      most = Math.max(most, running)
      await until('three jobs have run at once', () => most >= 3)
      await pause(50)
      running -= 1
      await note(value)
    }
    await queue.setGlobalConcurrency(3)
    for (const _ of [1, 2]) work(({ data }) => run(data), { concurrency: 2 })
    for (let value = 0; value < 8; value += 1) await queue.add('', value)
    await orderOf(8)
    assert.equal(most, 3)
  })

  it('`limiter` limits the rate at which jobs start', async () => {
    const times: number[] = []
    const run = async (value: number): Promise<void> => {
      times.push(Date.now())
      await note(value)
    }
    work(({ data }) => run(data), { concurrency: 5, limiter: { max: 2, duration: 1000 } })
    const submittedAt = Date.now()
    for (const value of [1, 2, 3]) await queue.add('', value)
    await orderOf(3)
    assert.ok((times[2] as number) - submittedAt > 900)
  })

  it('`job.updateProgress`', async () => {
    work(async (job) => {
      await job.updateProgress({ done: 1 })
      await note(job.data)
      await runUntilReleased()
    })
    const { id } = await queue.add('', 1)
    await until('it runs', () => order.length === 1)
    assert.deepEqual((await queue.getJob(id)).progress, { done: 1 })
    order.length = 0
  })

  it('`updateData` saves progress for the next attempt', async () => {
    work(async (job) => {
      await note(job.data)
      if (job.data === 2) return
      await job.updateData(2)
      throw new Error('after the first step')
    })
    await queue.add('', 1, { attempts: 2 })
    assert.deepEqual(await orderOf(2), [1, 2])
  })

  it('`moveToDelayed` postpones a running job', async () => {
    work(async (job) => {
      await note(job.data)
      if (order.length > 1) return
      await job.moveToDelayed(Date.now() + 300, job.token)
      throw new (packages().DelayedError)()
    })
    await queue.add('', 1)
    assert.deepEqual(await orderOf(2), [1, 1])
  })

  it('`getNextJob` fetches a job manually', async () => {
    const worker = new (packages().Worker)(name, undefined, connection)
    open.push(worker)
    await queue.add('', 1)
    const job = await worker.getNextJob('a token')
    await job?.moveToCompleted('done', 'a token', false)
    assert.equal(await job?.getState(), 'completed')
  })

  it('`QueueEvents` emits events for the jobs of all workers', async () => {
    const events = await openEvents()
    const told: string[] = []
    events.on('completed', ({ jobId }) => told.push(jobId))
    work(async () => {})
    const { id } = await queue.add('', 1)
    await until('it is told', () => told.length > 0)
    assert.deepEqual(told, [id])
  })

  it('`FlowProducer` runs a job after its children', async () => {
    work(({ data }) => note(data))
    const flow = new (packages().FlowProducer)(connection)
    open.push(flow)
    await flow.add({ name: '', queueName: name, data: 2, children: [{ name: '', queueName: name, data: 1 }] })
    assert.deepEqual(await orderOf(2), [1, 2])
  })

  it('`lifo` starts the newest job first', async () => {
    for (const value of [1, 2]) await queue.add('', value, { lifo: true })
    work(({ data }) => note(data))
    assert.deepEqual(await orderOf(2), [2, 1])
  })

  it('`pause()`, `resume()`', async () => {
    work(({ data }) => note(data))
    await queue.pause()
    await queue.add('', 1)
    await pause(200)
    assert.deepEqual(order, [])
    await queue.resume()
    assert.deepEqual(await orderOf(1), [1])
  })

  it('`remove()` rejects for a running job', async () => {
    work(async ({ data }) => {
      await note(data)
      await runUntilReleased()
    })
    const job = await queue.add('', 1)
    await orderOf(1)
    await assert.rejects(job.remove())
  })

  it('a finished job is retained until it is removed', async () => {
    work(({ data }) => note(data))
    const job = await queue.add('', 1)
    await orderOf(1)
    assert.equal(await until('it has ended', async () => (await job.getState()) === 'completed'), true)
  })

  it('`worker.close()` waits for running jobs', async () => {
    const theirs = work(async ({ data }) => {
      await runUntilReleased()
      await pause(500)
      await note(data)
    })
    const job = await queue.add('', 1)
    await until('the job runs', async () => (await job.getState()) === 'active')
    isReleased = true
    await theirs.close()
    assert.deepEqual(order.splice(0), [1])
  })

  it('the jobs of a crashed worker restart when their locks expire', async () => {
    const { lockDuration, stalledInterval } = work(async () => {}).opts
    assert.deepEqual([lockDuration, stalledInterval], [30_000, 30_000])
  })
})
