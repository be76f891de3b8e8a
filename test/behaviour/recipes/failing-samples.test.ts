/** Runs the samples of the manual and the examples while the application's own function fails. */
import assert from 'node:assert/strict'
import { transformSync } from 'esbuild'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
import { snippetOf, textOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { capturedWarnings } from '../../support/system-faults.ts'

const minuteMs = 60_000

/** Returns the part of a program from the text `first` up to the text `next`. */
function between(code: string, first: string, next: string): string {
  const [start, end] = [code.indexOf(first), code.indexOf(next)]
  assert.ok(start >= 0 && end > start, `the program must contain ${first} before ${next}`)
  return code.slice(start, end)
}

/** An ensemble whose application depends on a database. */
class Application implements AsyncDisposable {
  readonly ensemble: TestEnsemble<3, unknown>
  readonly coord: Coord<unknown>
  /** The values that the database has accepted. */
  readonly stored: unknown[] = []
  isDown = false
  readonly #warnings = capturedWarnings()

  private constructor(ensemble: TestEnsemble<3, unknown>) {
    this.ensemble = ensemble
    this.coord = ensemble.coords[0]
  }

  static async open(): Promise<Application> {
    return new Application(await createTestEnsemble({ size: 3, valueEncoding: 'json' }))
  }

  async store(value: unknown): Promise<void> {
    if (this.isDown) throw new TypeError('fetch failed', { cause: new Error('the database is down') })
    this.stored.push(value)
  }

  /** The `setTimeout` of `node:timers/promises`, on the virtual clock. */
  readonly sleep = (ms: number, _value?: undefined, { signal }: { signal?: AbortSignal } = {}): Promise<void> =>
    new Promise((resolve, reject) => {
      const abort = (): void => reject(new Error('aborted'))
      if (signal?.aborted) return abort()
      signal?.addEventListener('abort', abort)
      void this.ensemble.sleep(ms).then(() => resolve(signal?.removeEventListener('abort', abort)))
    })

  run(code: string, scope: Record<string, unknown>): Promise<void> {
    const common = { coord: this.coord, sleep: this.sleep, console: { error: () => {} } }
    return runSnippet(code.replace(/^import .* as sleep .*/m, ''), { ...common, ...scope })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.ensemble[Symbol.asyncDispose]()
    this.#warnings[Symbol.dispose]()
  }
}

const queueConsumer = (): string => snippetOf('docs/guides/queues.md', 'A consumer that retries')
const mails = Array.from({ length: 50 }, (_, index) => index)

type Action = (app: Application) => Promise<unknown>

interface Sample {
  /** Starts the sample. It may keep running. */
  readonly start: Action
  readonly duringOutage?: Action
  readonly afterOutage?: Action
  /** The distinct values that the database must receive after the outage. Only `isOrdered` checks their order. */
  readonly expected: readonly unknown[]
  readonly isOrdered?: boolean
}

const samples: Readonly<Record<string, Sample>> = {
  'the partitions of workers.md': {
    start: (app) =>
      app.run(
        between(snippetOf('docs/guides/workers.md', 'Example'), 'const shards', 'while (reading.size').replace(
          'await setTimeout(100)',
          'await readRows(table)',
        ),
        { readRows: (table: string) => app.store(table).then(() => app.sleep(1000)) },
      ),
    expected: ['a', 'b', 'c'],
  },
  'the collector of examples/log-collection': {
    async start(app) {
      await app.coord.create('/collected/web', { offset: 0 }, { parents: true })
      await app.coord.workers('/sources').partition({ web: { name: 'web', file: 'web.log' } })
      const code = between(textOf('examples/log-collection/collector.ts'), 'const sources', 'stopping.signal.add')
      await app.run(transformSync(code, { loader: 'ts' }).code, {
        sourcesPath: '/sources',
        collectedPath: '/collected',
        delay: app.sleep,
        linesFrom: (file: string) => app.store(file).then(() => []),
      })
    },
    expected: ['web.log'],
  },
  'the consumer of queues.md': {
    start: (app) => app.run(queueConsumer(), { send: (mail: number) => app.store(mail) }),
    duringOutage: (app) => Promise.all(mails.map((mail) => app.coord.queue('/mails').put(mail))),
    expected: mails,
    isOrdered: true,
  },
  'the singleton of leader-election.md': {
    start: (app) =>
      app.run(snippetOf('docs/guides/leader-election.md', 'Example'), { sendMails: () => app.store('mails') }),
    expected: ['mails'],
  },
  'the watch loop of znodes-and-watches.md': {
    start(app) {
      const code = between(
        snippetOf('docs/guides/znodes-and-watches.md', 'Watching for changes'),
        'for await',
        'console.log',
      )
      return app.run(code.replace(/.*only to end this example/, ''), {
        handle: ({ data }: { data: unknown }) => app.store(data),
      })
    },
    duringOutage: (app) => app.coord.create('/config', 'red'),
    afterOutage: (app) => app.coord.setData('/config', 'blue'),
    expected: ['blue'],
  },
}

describe('after its function has failed for ten minutes @slow', () => {
  for (const [name, { start, duringOutage, afterOutage, expected, isOrdered }] of Object.entries(samples))
    it(`${name} continues`, async () => {
      await using app = await Application.open()
      const errors: unknown[] = []
      start(app).catch((error: unknown) => errors.push(error))
      await app.ensemble.advance(5000)
      app.isDown = true
      await app.ensemble.until(Promise.resolve(duringOutage?.(app)))
      await app.ensemble.advance(10 * minuteMs)
      app.isDown = false
      app.stored.length = 0
      await app.ensemble.until(Promise.resolve(afterOutage?.(app)))
      await app.ensemble.advance(2 * minuteMs)
      const stored = [...new Set(app.stored)]
      assert.deepEqual(errors, [])
      assert.deepEqual(isOrdered ? stored : stored.map(String).sort(), expected)
    })
})

describe('the consumer of queues.md @slow', () => {
  it('sets aside the items that are at fault, and sends the others', async () => {
    await using app = await Application.open()
    const text = app.coord.namespace<string>('/', { valueEncoding: 'utf8' })
    for (const value of ['{', 'null', '"nobody"', '"ann"']) await text.queue('/mails').put(value)
    const invalid = Object.assign(new Error('unknown recipient'), { code: 'INVALID_ADDRESS' })
    void app.run(queueConsumer(), {
      send: (to: string) => (to.trim() === 'nobody' ? Promise.reject(invalid) : app.store(to)),
    })
    await app.ensemble.advance(minuteMs)
    assert.deepEqual(app.stored, ['ann'])
    assert.deepEqual([await text.queue('/mails').size(), await text.queue('/failed-mails').size()], [0, 3])
  })

  it('ends when its coord closes during an outage, which does not count against the item', async () => {
    await using app = await Application.open()
    const other = app.ensemble.coords[1].queue('/mails')
    app.isDown = true
    await app.ensemble.until(other.put('ann'))
    const consumed = app.run(queueConsumer(), { send: (to: string) => app.store(to) })
    await app.ensemble.advance(12_000)
    await app.ensemble.until(Promise.all([app.coord.close(), consumed]))
    const { attempt, failures } = await app.ensemble.until(other.take())
    assert.deepEqual({ attempt, failures }, { attempt: 2, failures: 0 })
  })
})

describe('the compensation of durable-steps.md', () => {
  it('cancels the car while the service of the hotel is down @slow', async () => {
    await using app = await Application.open()
    const calls: string[] = []
    const serviceOf = (action: string) => async (what: string) => {
      if (what === 'hotel') throw new Error('the service is down')
      calls.push(action)
    }
    const code = between(snippetOf('docs/guides/durable-steps.md', 'Compensation'), 'await trips.work', 'console.log')
    const trips = app.coord.jobs('trips')
    const scope = { trips, book: serviceOf('book'), cancel: serviceOf('cancel') }
    await app.ensemble.until(
      app.run(code.replace("book('hotel', run.key))", "book('hotel', run.key), { attempts: 1 })"), scope),
    )
    await app.ensemble.until(trips.submit('Rome'))
    await app.ensemble.advance(minuteMs)
    assert.deepEqual([...new Set(calls)], ['book', 'cancel'])
  })

  it('cancels the booking of a step whose process has crashed @slow', async () => {
    await using app = await Application.open()
    const [first, second, third] = app.ensemble.coords
    const booked = new Set<string>()
    const code = between(snippetOf('docs/guides/durable-steps.md', 'Compensation'), 'await trips.work', 'console.log')
    const work = (coord: Coord<unknown>): Promise<void> =>
      app.run(code, {
        trips: coord.jobs('trips'),
        book(what: string, key: string) {
          booked.add(`${what} ${key}`)
          return what === 'car' ? new Promise(() => {}) : undefined
        },
        cancel: (what: string, key: string) => booked.delete(`${what} ${key}`),
      })
    await app.ensemble.until(work(first))
    const job = await app.ensemble.until(second.jobs('trips').submit('Rome'))
    await app.ensemble.advance(1000)
    assert.equal(booked.size, 2)
    await app.ensemble.until(work(third))
    app.ensemble.crash(first)
    assert.equal(await app.ensemble.until(job.result()), 'cancelled')
    assert.deepEqual([...booked], [])
  })
})
