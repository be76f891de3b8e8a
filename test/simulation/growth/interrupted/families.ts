/** The families of situations. Each has the invariants that its calls share. */
import type { WaitOptions } from '../../../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../../../lib/index.ts'
import type { Election, Held, Queue, QueueItem, Worker } from '../../../../lib/recipes/index.ts'
import { codeOf } from '../../../support/outcomes.ts'
import { allowed } from './exceptions.ts'
import type { Scene, Situation } from './trial.ts'

type Call<T> = (client: Client, options?: WaitOptions) => Promise<T>
type Releasable = { readonly held: boolean; release(): Promise<void> } | undefined
type Closable = { close(): Promise<void> }

export const nothing = (): undefined => undefined
export const release = (handle: Releasable): unknown => handle?.release()
export const close = (handle: Closable | undefined): unknown => handle?.close()

/** Acquires a resource that `b` may hold at first, and must be able to acquire afterwards. */
export function acquiring(
  takes: 'wait' | 'signal',
  acquire: Call<Releasable>,
  block?: Call<Releasable>,
): Situation<Releasable> {
  return async ({ a, b, expect }) => {
    const blocker = await block?.(b)
    const call = async (options?: WaitOptions): Promise<Releasable> => {
      const handle = await acquire(a, options)
      expect(!(handle?.held && blocker?.held), 'two processes hold the resource')
      return handle
    }
    return {
      takes,
      call,
      grant: blocker && (() => blocker.release()),
      rivals: { 'same call': () => call().then(release) },
      blocksRivals: true,
      end: release,
      check: async () => expect(await (block ?? acquire)(b), 'the resource stays taken'),
    }
  }
}

/** Four other callers of both processes compete with the call. All must be served, and at most `permits` at a time. */
export function competing(permits: number, acquire: Call<Releasable>): Situation {
  return ({ a, b, sleep, expect, fault }) => {
    const handles: Releasable[] = []
    const use = async (client: Client, options?: WaitOptions): Promise<void> => {
      const handle = await acquire(client, options)
      handles.push(handle)
      expect(handles.filter((one) => one?.held).length <= permits, 'there are too many holders')
      void sleep(3).then(() => release(handle))
    }
    const others: Promise<unknown>[] = []
    const compete = (): unknown =>
      others.push(
        use(b),
        use(a).catch(() => expect(fault.closes, 'another call fails')),
      )
    return {
      takes: 'wait',
      call: (options) => {
        compete()
        const used = use(a, options)
        compete()
        return used
      },
      end: () => Promise.all(others),
    }
  }
}

/** Opens a handle. A second handle of the same client must work, whatever happens to the first. */
export function opening<H extends Closable>(
  open: Call<H>,
  change: (b: Client) => unknown,
  sees: (handle: H) => boolean,
): Situation<H> {
  return ({ a, b, sleep, expect }) => {
    let twin: Promise<H | undefined> | undefined
    return {
      takes: 'wait',
      stores: true,
      call: (options) => {
        const opened = open(a, options)
        twin ??= open(a).catch((): undefined => {
          expect(a.state === 'closed', 'the second handle fails to open')
        })
        return opened
      },
      end: async (handle) => {
        const handles = [handle, await twin].filter((one) => one !== undefined)
        await change(b)
        await sleep(150)
        if (a.state === 'connected') expect(handles.every(sees), 'an open handle misses a change')
        await Promise.all(handles.map(close))
      },
    }
  }
}

/** A write is applied once if it resolves, never if its error has `notApplied`, and otherwise at most once. */
export function writing<H extends Closable>(
  write: (a: Client, options: WaitOptions, handle: H) => Promise<unknown>,
  count: Call<unknown>,
  open?: Call<H>,
): Situation {
  return async ({ a, b, expect }) => {
    const handle = await open?.(a)
    return {
      takes: 'signal',
      stores: true,
      call: (options) => write(a, options, handle as H),
      end: () => close(handle),
      check: async ({ code, notApplied }) => {
        const times = Number(await count(b))
        expect(code === 'done' ? times === 1 : times <= (notApplied ? 0 : 1), `applied ${times} times after ${code}`)
      },
    }
  }
}

export async function drain(queue: Queue<unknown>): Promise<QueueItem<unknown>[]> {
  const item = await queue.tryTake()
  await item?.done()
  return item === undefined ? [] : [item, ...(await drain(queue))]
}

/** The only consumer takes the first of two items, which `isLate` puts while it waits. */
export function taking(
  kind: 'queue' | 'priorityQueue',
  method: 'take' | 'tryTake',
  { isLate, delayMs }: { readonly isLate?: boolean; readonly delayMs?: number } = {},
): Situation<QueueItem<unknown> | undefined> {
  return async ({ a, b, expect, fault }) => {
    const put = (): Promise<unknown> => Promise.all([1, 2].map((value) => b[kind]('/q').put(value, { delayMs })))
    if (!isLate) await put()
    const items: QueueItem<unknown>[] = []
    const finish = (item?: QueueItem<unknown>): unknown => item?.done().then(() => items.push(item), nothing)
    return {
      takes: method === 'take' ? 'wait' : 'signal',
      call: (options) => a[kind]('/q')[method](options),
      grant: isLate ? put : undefined,
      rivals: { take: () => a[kind]('/q').take().then(finish) },
      end: finish,
      check: async ({ code, value }) => {
        items.push(...(await drain(b[kind]('/q'))))
        const values = items
          .map((item) => String(item.value))
          .sort()
          .join()
        expect(values === '1,2', `the delivered items are ${values}`)
        if (allowed('itemReturns', fault.losesSession)) return
        // Items with the same due time have no order, and neither have two consumers.
        if (code === 'done' && !delayMs && !fault.rival) expect(value?.value === 1, 'the second item comes first')
        const hasFailure = items.some(({ failures }) => failures > 0)
        expect(!hasFailure || allowed('closeFailsItem', fault.closes), 'an item that nobody received has a failure')
      },
    }
  }
}

/** One side of a synchronous queue. Both sides must agree on whether the value was handed over. */
export function handingOver(side: 'put' | 'take', isLate = false): Situation {
  return async ({ a, b, expect, sleep, fault }) => {
    const stop = new AbortController()
    const use = (client: Client, isPut: boolean, options: WaitOptions): Promise<unknown> =>
      isPut ? client.synchronousQueue('/s').put(1, options) : client.synchronousQueue('/s').take(options)
    let other: Promise<string> | undefined
    const start = (): void => {
      other = codeOf(use(b, side !== 'put', { signal: stop.signal }))
    }
    if (!isLate) start()
    await sleep(20)
    return {
      takes: 'wait',
      mayOverrun: () => allowed('handoverOverruns', side === 'take' && fault.timeoutMs),
      mayFailInOutage: true,
      call: (options) => use(a, side === 'put', options),
      grant: isLate ? start : undefined,
      end: () => sleep(50).then(() => stop.abort()),
      check: async ({ code }) => {
        const unknown = ['COORD_CONNECTION_LOSS', 'COORD_CLOSED', (side === 'put' || fault.outage) && 'ABORT_ERR']
        if (allowed('handoverUnknown', unknown.includes(code))) return
        expect((code === 'done') === ((await other) === 'done'), `the sides end with ${code} and ${await other}`)
      },
    }
  }
}

export function limiting(method: 'take' | 'tryTake'): Situation {
  const limiter = (client: Client) => client.rateLimit('r', { limit: 9, perMs: 3_600_000 })
  return ({ a, b, expect, fault, sleep }) => ({
    takes: method === 'take' ? 'wait' : 'signal',
    call: (options) => limiter(a)[method]('k', options),
    check: async ({ code }) => {
      await sleep(200)
      const used = 9 - (await limiter(b).status('k')).remaining
      const granted = Number(code === 'done')
      const mayKeep = allowed('permitKept', fault.outage || fault.closes)
      expect(mayKeep ? used >= granted : used === granted, `${used} permits are used after ${code}`)
    },
  })
}

/** The life of an election, written as in the manual: the work stops in an abort listener. */
export function electing(
  start: (client: Client, onElected: (term: Held) => unknown, onLeader: () => unknown) => Election<unknown>,
  isLate = false,
): Situation {
  return async ({ a, b, callback, sleep, expect }) => {
    const first = isLate ? start(b, nothing, nothing) : undefined
    await sleep(20)
    let election: Election<unknown>
    let working = 0
    const work = callback((term: Held) => {
      working += 1
      expect(term.held, 'the callback starts with a term that has ended')
      term.signal.addEventListener('abort', () => working--)
    })
    return {
      call: () => {
        const listener = callback(nothing)
        election = start(a, work, listener).on('elected', listener).on('ended', listener)
        return sleep(isLate ? 28 : 22)
      },
      grant: first && (() => first.close()),
      rivals: {
        close: () => election.close(),
        resign: () => election.resign(),
        'resign and close': () => Promise.all([election.resign(), election.close()]),
      },
      end: () => election.close(),
      check: () => {
        expect(working === 0, 'the work of a term never stops')
        return new Promise((elected) => start(b, elected, nothing))
      },
    }
  }
}

type Submitted = { cancel(): Promise<unknown> } & (
  | { result(options?: WaitOptions): Promise<unknown> }
  | { finished(options?: WaitOptions): Promise<unknown> }
)

type WorkRecipe<R> = (client: Client) => {
  submit(value: number, options?: { id: string }): Promise<Submitted>
  work(fn: (value: unknown, run: R) => unknown, options?: WaitOptions): Promise<Worker<unknown>>
}

const endOf = (work: Submitted, options?: WaitOptions): Promise<unknown> =>
  'result' in work ? work.result(options) : work.finished(options)

/** Two jobs or tasks pass through a worker of `a`. A worker of `b` must be able to finish the rest. */
export function working<R extends Held & { readonly failures: number }>(
  recipe: WorkRecipe<R>,
  phase: 'start' | 'run',
  body: (run: R, scene: Scene) => Promise<unknown> = (_, { sleep }) => sleep(3),
): Situation {
  return async (scene) => {
    const { a, b, callback, sleep, expect, fault } = scene
    const runs: string[] = []
    let worker: Worker<unknown>
    let submitted: Promise<Submitted[]>
    let isOver = false
    const perform = async (value: unknown, run: R): Promise<void> => {
      expect(run.held, 'a run starts after it has ended')
      expect(run.failures === 0 || fault.misbehaves || fault.outage, 'there is a failure, although no run has failed')
      await body(run, scene)
      runs.push(String(value))
    }
    const performHere = callback((value: unknown, run: R) => {
      expect(!isOver, 'a run starts after its worker has ended')
      return perform(value, run)
    })
    const submit = async (): Promise<void> => {
      submitted = Promise.all([recipe(b).submit(1), recipe(b).submit(2, { id: 'second' })])
      await submitted
    }
    const start = async (options?: WaitOptions): Promise<void> => {
      worker = await recipe(a)
        .work(performHere, options)
        .catch((error: unknown) => {
          isOver = true
          throw error
        })
    }
    const check = async (): Promise<void> => {
      await recipe(b).work(perform)
      await Promise.all((await submitted).slice(fault.rival === 'cancel' ? 1 : 0).map((work) => endOf(work)))
      const stopsRuns =
        fault.rival === 'cancel' || fault.rival === 'dispose' || fault.losesSession || (fault.closes && fault.outage)
      if (!stopsRuns && !fault.misbehaves) expect(runs.sort().join() === '1,2', `the runs are ${runs.join()}`)
    }
    const common = { stores: true, end: () => close(worker), check }
    await (phase === 'start' ? submit() : start().then(() => sleep(60)))
    if (phase === 'start') return { ...common, takes: 'signal', call: start }
    return {
      ...common,
      call: () => submit().then(() => sleep(20)),
      rivals: {
        close: async () => {
          await worker.close()
          isOver = true
        },
        dispose: () => worker[Symbol.asyncDispose](),
        'drain and close': () => Promise.all([worker.drain(), worker.close(), worker.close()]),
        'close and work': () => Promise.all([worker.close(), start()]),
        cancel: async () => (await submitted)[0]?.cancel(),
      },
    }
  }
}

export function awaiting(recipe: WorkRecipe<unknown>): Situation {
  return async ({ a, b }) => {
    const work = await recipe(a).submit(1)
    return {
      takes: 'wait',
      stores: true,
      call: (options) => endOf(work, options),
      grant: () => recipe(b).work(nothing),
    }
  }
}

/** Updates a registration or membership. The last call wins, even if it has timed out. */
export function updating<H extends Closable>(
  open: Call<H>,
  update: (handle: H, value: number, options?: WaitOptions) => Promise<void>,
  read: Call<unknown[]>,
): Situation {
  return async ({ a, b, sleep, expect, fault }) => {
    const handle = await open(a)
    return {
      takes: 'wait',
      call: (options) => update(handle, 1, options),
      rivals: {
        close: () => handle.close(),
        update: () => update(handle, 2),
        'close and update': () => Promise.all([handle.close(), update(handle, 2), handle.close()]),
      },
      end: async () => {
        await sleep(300)
        const seen = JSON.stringify(await read(b))
        const wanted = fault.rival === undefined ? '[1]' : fault.rival === 'update' ? '[2]' : '[]'
        if (a.state !== 'closed') expect(seen === wanted, `others see ${seen}, not ${wanted}`)
        await handle.close()
      },
    }
  }
}

/** A listener receives none of three changes twice, and none after `close()`. Otherwise, it receives the last. */
export function listening(
  listen: (a: Client, listener: (value: unknown) => unknown) => Promise<Closable>,
  change: (client: Client, value: number) => Promise<unknown>,
): Situation {
  return async ({ a, b, callback, sleep, expect, fault }) => {
    const seen: unknown[] = []
    let isClosed = false
    const listener = callback((value: unknown) => {
      expect(!isClosed, 'a listener is called after close()')
      expect(!value || !seen.includes(value), 'a change is delivered twice')
      seen.push(value)
    })
    const handle = await listen(a, listener)
    return {
      stores: true,
      call: async () => {
        for (const value of [1, 2, 3]) await change(b, value)
        await sleep(4)
      },
      rivals: {
        close: async () => {
          await handle.close()
          isClosed = true
        },
        write: async () => Object(await change(a, 0)).close?.(),
      },
      end: async () => {
        await sleep(fault.losesSession ? 3300 : 300)
        if (!isClosed && !fault.closes && !seen.includes(0)) expect(seen.includes(3), 'the last change is missing')
        await handle.close()
      },
    }
  }
}
