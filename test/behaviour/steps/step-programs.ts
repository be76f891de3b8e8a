/** Workflows as users write them, and how each release differs from the outcome that their code asks for. */
import { AsyncLocalStorage } from 'node:async_hooks'
import pLimit from 'p-limit'
import pMap from 'p-map'
import pRetry from 'p-retry'
import type { JobFunction, Scenario } from './step-scenario.ts'

export interface Program {
  readonly title: string
  /** The number of members, if more than one. */
  readonly size?: number
  readonly expected: string
  /** The releases with another outcome, and the reason for each. */
  readonly differences?: Readonly<Record<string, string | undefined>>
  run(s: Scenario): Promise<unknown>
}

export const programs: Program[] = []

function add(title: string, expected: string, run: Program['run'], more: Partial<Program> = {}): void {
  programs.push({ title, expected, run, ...more })
}

/** Lists the reason why a release has another outcome in the program that was added last. */
function differs(release: string, reason: string): void {
  const last = programs.pop() as Program
  programs.push({ ...last, differences: { ...last.differences, [release]: reason } })
}

type FanOut = (items: string[], each: (item: string) => Promise<unknown>) => Promise<unknown>
const fanOuts: Record<string, FanOut> = {
  'Promise.all': (items, each) => Promise.all(items.map(each)),
  'p-map': (items, each) => pMap(items, each, { concurrency: 3 }),
  'p-limit': (items, each) => {
    const limit = pLimit(3)
    return Promise.all(items.map((item) => limit(each, item)))
  },
}

for (const [helper, fanOut] of Object.entries(fanOuts))
  add(`${helper} with a failure and sleeps`, 'a,b,c,d,e,A,B,C,D,E', async (s) => {
    await s.start((_, run) =>
      fanOut('abcde'.split(''), async (item) => {
        await run.step(`check ${item}`, () => s.failFirst('check'))
        await s.act(run, item, 10)
        await run.sleep(`pause ${item}`, 100)
        return item.toUpperCase()
      }),
    )
    await s.ensemble.advance(5000)
    s.effects.sort()
    await s.finish()
  })

add('p-retry inside a step and around steps', 'paid,3', (s) =>
  s.complete(async (_, run) => {
    const options = { minTimeout: 0 }
    await run.step('pay', () => pRetry(() => s.failFirst('pay', 2), options).then(() => s.log('paid')))
    const ship = (attempt: number): Promise<number> =>
      run.step(`ship ${attempt}`, () => s.failFirst('ship', 2), { attempts: 1 }).then(() => attempt)
    return pRetry(ship, options)
  }),
)

add('compensation', 'hotel,undo', (s) =>
  s.complete(async (_, run) => {
    const car = run.step('car', () => s.failFirst('car'), { attempts: 1 })
    const outcomes = await Promise.allSettled([s.act(run, 'hotel', 50), car])
    if (outcomes.some(({ status }) => status === 'rejected')) await s.act(run, 'undo')
  }),
)

add('a sleep until a date in the past', 'remind', (s) =>
  s.complete((_, run) => run.sleep('due', -5).then(() => s.act(run, 'remind')), { attempts: 1 }),
)
differs('0.3.0', 'rejects a negative duration')

add('a step that races an event that has already arrived', 'pack,cancel', async (s) => {
  await s.start(async (_, run) => {
    await s.act(run, 'pack', 1000)
    return Promise.race([s.act(run, 'ship', 50), run.waitFor('cancel')])
  })
  await s.send('cancel')
  await s.finish()
})
differs('0.3.0', 'starts a step whose race is already decided')

add('worker.close() between two steps', 'charge,deployed,ship', async (s) => {
  const fn: JobFunction = (_, run) => s.act(run, 'charge', 300).then(() => s.act(run, 'ship', 300))
  await s.deploy(await s.start(fn), fn)
  await s.finish()
})
differs('0.3.0', 'starts steps in a closing worker, where the end of the grace period can interrupt them')

add('a failing step in an async helper that the job does not await', 'ship', (s) =>
  s.complete(async (_, run) => {
    const sendReceipt = async (): Promise<void> => {
      await run.step('receipt', () => s.log(s.failFirst('mail') ?? 'receipt'))
    }
    sendReceipt().catch(s.log)
    await s.act(run, 'ship', 100)
  }),
)
differs(
  '0.3.0',
  'retries the whole job. The helper looks exactly like the loser of Promise.any(), which must be dropped',
)

add('an event that sets a flag in a job that replaces itself', 'skipped 1,skipped 2,charged 3', async (s) => {
  await s.start(async (month, run) => {
    let skips = false
    void run.waitFor('skip').then(() => (skips = true))
    await run.step('load', () => {})
    await run.sleep('month', 1000)
    await run.step('charge', () => s.log(`${skips ? 'skipped' : 'charged'} ${String(month)}`))
    if (month !== 3) await run.step('renew', (step) => s.replace(Number(month) + 1, step.signal))
  })
  await s.send('skip')
  await s.finish()
})
differs('0.3.0', 'carries no event over. That suits this program, but not the next, which makes the same calls')

add('a flag that is set after its check in a job that replaces itself', 'charged 1,cancelled', async (s) => {
  await s.start(async (month, run) => {
    let isCancelled = false
    void run.waitFor('cancel').then(() => (isCancelled = true))
    await run.step('load', () => {})
    if (isCancelled) return 'cancelled'
    await run.sleep('month', 1000)
    await run.step('charge', () => s.log(`charged ${String(month)}`))
    return month === 3 || run.step('renew', (step) => s.replace(Number(month) + 1, step.signal))
  })
  await s.send('cancel')
  await s.finish()
})
differs('0.3.0', 'loses the event')

for (const attempts of [undefined, 3])
  add(
    `the async context of parallel and retried steps with attempts: ${attempts}`,
    'ann,bob,cy',
    async (s) => {
      const tenant = new AsyncLocalStorage<string>()
      const bill = (): unknown => s.failFirst('billing') ?? tenant.getStore()
      await s.complete(async (_, run) => {
        const bills = ['ann', 'bob', 'cy'].map((name) => tenant.run(name, () => run.step(name, bill, { attempts })))
        await run.step('slow', () => s.ensemble.sleep(3000))
        return Promise.all(bills)
      })
      tenant.disable()
    },
    { differences: { '0.4.0': 'calls a step in the context of another' } },
  )

add('a late cancellation, and a deploy that adds a step', 'charge,ship,deployed,audit', async (s) => {
  const version =
    (number: number): JobFunction =>
    async (_, run) => {
      let isCancelled = false
      void run.waitFor('cancel').then(() => (isCancelled = true))
      await s.act(run, 'charge')
      if (number === 2) await s.act(run, 'audit')
      await run.waitFor('packed')
      if (await run.step('is cancelled', () => isCancelled)) return s.act(run, 'refund')
      await s.act(run, 'ship')
      await run.waitFor('delivered')
    }
  const old = await s.start(version(1))
  for (const event of ['packed', 'cancel']) await s.send(event)
  await s.deploy(old, version(2))
  await s.send('delivered')
  await s.finish()
})

for (const trouble of ['a crash', 'a throw', 'a deploy', 'its own attempts'])
  add(
    `a step with ${trouble} that reads a reassigned variable`,
    '0,1,2',
    async (s) => {
      const victim = s.ensemble.coords[1] as Scenario['coord']
      const attempts = trouble === 'its own attempts' ? 3 : undefined
      const importPages =
        (hangs: boolean): JobFunction =>
        async (_, run) => {
          const save = async (page: number): Promise<void> => {
            await s.request(hangs && page === 1 ? 1e9 : 50, run.signal)
            if (trouble === 'a throw' && page === 1) s.failFirst('save')
            s.log(page)
          }
          let page = 0
          for (let index = 0; index < 3; index += 1) {
            const saving = run.step(`save ${index}`, () => save(page), { attempts })
            page = await run.step(`fetch ${index + 1}`, () => index + 1)
            await saving
          }
        }
      const old = await s.start(importPages(trouble === 'a crash' || trouble === 'a deploy'), {}, victim.jobs('orders'))
      if (trouble === 'a crash') s.ensemble.crash(victim)
      if (trouble === 'a deploy') await s.ensemble.until(old.close())
      await s.work(importPages(false))
      await s.finish()
    },
    { size: 3, differences: { '0.4.0': 'delivers later results before it starts the step' } },
  )

for (const [helper, fanOut] of Object.entries(fanOuts)) {
  add(`${helper} in a worker that closes`, 'a,b,c,deployed', async (s) => {
    const fn: JobFunction = async (_, run) => {
      const send = async (item: string): Promise<void> => {
        await s.act(run, item, { a: 500, b: 600, c: 3000 }[item])
        await run.step(`log ${item}`, () => {})
      }
      await fanOut(['a', 'b', 'c'], send).catch(s.log)
    }
    await s.deploy(await s.start(fn), fn)
    await s.finish()
  })
  if (helper === 'p-map') differs('0.4.0', 'takes calls that are a microtask apart for nested calls')
}

add('a step beside a nested wait in a worker that closes', 'mail,deployed,go', async (s) => {
  const fn: JobFunction = async (_, run) =>
    (await Promise.all([run.step('outer', () => run.waitFor('go')), s.act(run, 'mail', 3000)]))[0]
  await s.deploy(await s.start(fn), fn)
  await s.send('go')
  await s.finish()
})
differs('0.3.0', 'discards the result of the running step')
differs('0.4.0', 'discards the results of all running steps when it releases a nested call')

add('an edit of a running job that has been approved', 'unapproved', async (s) => {
  await s.start(async (_, run) => {
    await run.step('scan', () => s.ensemble.sleep(2000))
    return (await run.waitFor('approval', { timeoutMs: 1000 })) ?? 'unapproved'
  })
  await s.send('approval')
  await s.ensemble.until(s.replace(9000))
  await s.finish()
})
differs('0.4.0', 'takes every caller in the client for the job itself')

add('an edit through an outbox that an earlier step has started', 'unapproved', async (s) => {
  await s.start(async (amount, run) => {
    await run.step('connect', () => {
      if (amount === 1) void s.ensemble.sleep(1000).then(() => s.replace(9000))
    })
    await run.step('scan', () => s.ensemble.sleep(2000))
    return (await run.waitFor('approval', { timeoutMs: 1000 })) ?? 'unapproved'
  })
  await s.send('approval')
  await s.finish()
})
differs('0.4.0', 'takes every caller in the client for the job itself')

add('an awaited event after 1,000 unread events were carried over @slow', 'cancel', async (s) => {
  await s.start(async (round, run) => {
    if (round === 2) return run.waitFor('cancel')
    await run.sleep('month', 5000)
    return run.step('renew', (step) => s.replace(2, step.signal))
  })
  await s.ensemble.until(Promise.all(Array.from({ length: 1000 }, (_, index) => s.job.send(`seen ${index}`))))
  await s.ensemble.advance(6000)
  await s.send('cancel').then(() => s.finish(), s.log)
})
differs('0.4.0', 'rejects every further event')

for (const place of ['in a step', 'after a step', 'through a namespace', 'through another member']) {
  add(
    `an unread event of a job that replaces itself ${place}`,
    'cancel',
    async (s) => {
      const other = place === 'through a namespace' ? s.coord.namespace('/') : s.ensemble.coords[1]
      const renew = (): Promise<void> =>
        s.replace(2, undefined, place.startsWith('through') ? other?.jobs('orders') : s.jobs)
      await s.start(async (round, run) => {
        if (round === 2) return run.waitFor('cancel', { timeoutMs: 100 })
        await run.step('invoice', () => s.ensemble.sleep(1000))
        return place === 'after a step' ? renew() : run.step('renew', () => s.ensemble.sleep(10).then(renew))
      })
      await s.send('cancel')
      await s.finish()
    },
    { size: 3 },
  )
  differs('0.3.0', 'carries no event over')
  if (place.startsWith('through')) differs('0.4.0', "recognizes only the worker's own client")
}

add(
  'overlapping reports',
  '40,at most one write each',
  (s) =>
    s.complete(async (_, run) => {
      const before = await s.coord.topic('/position').publish(0)
      await Promise.all(
        Array.from({ length: 40 }, (_, index) => s.ensemble.sleep(index).then(() => run.report(index + 1))),
      )
      const writes = (await s.coord.topic('/position').publish(0)) - before
      return [(await s.job.status())?.report, writes <= 40 ? 'at most one write each' : `${writes} writes`]
    }),
  { size: 3 },
)
for (const release of ['0.3.0', '0.4.0']) differs(release, 'retries each report against all the others')

add(
  'reports that outlive the job function',
  'done',
  async (s) => {
    await s.complete((_, run) => {
      for (const percent of [98, 99, 100]) run.report(percent).catch(s.log)
      return 'done'
    })
    await s.ensemble.advance(1000)
  },
  { size: 3 },
)
for (const release of ['0.3.0', '0.4.0']) differs(release, 'rejects them')

add(
  'reports that outlive a task function',
  'done',
  async (s) => {
    const tasks = s.coord.workers('/tasks')
    const fn = (_: unknown, run: { report(value: number): Promise<void> }): void => {
      for (const percent of [98, 99, 100]) run.report(percent).catch(s.log)
      s.log('done')
    }
    await s.ensemble.until(tasks.work(fn).then(() => tasks.submit(1)))
    await s.ensemble.advance(5000)
  },
  { size: 3 },
)
for (const release of ['0.3.0', '0.4.0']) differs(release, 'rejects them')

add(
  'a timer that reports progress beside the steps',
  'a,b,in time',
  (s) =>
    s.complete(async (_, run) => {
      let ticks = 0
      void (async () => {
        for (; ticks < 60; ticks += 1) await s.ensemble.sleep(1).then(() => void run.report(ticks).catch(() => {}))
      })()
      for (const name of ['a', 'b']) await s.act(run, name, 5)
      return ticks < 60 ? 'in time' : 'late'
    }),
  { size: 3 },
)
differs('0.4.0', 'delivers no result while any report is in flight')

add('nested steps in a worker that closes', 'outer,a,b,deployed', async (s) => {
  const fn: JobFunction = (_, run) =>
    run.step('outer', async () => {
      s.log('outer')
      for (const name of ['a', 'b']) await s.act(run, name, 300)
    })
  await s.deploy(await s.start(fn), fn)
  await s.finish()
})
differs('0.4.0', 'starts no nested step in a closing worker')

add('close() of the only member, which has no storage', 'charge,ship,mail', async (s) => {
  await s.start(async (_, run) => {
    for (const name of ['charge', 'ship', 'mail']) await s.act(run, name, 300)
  })
  await s.ensemble.until(s.coord.close({ timeoutMs: 60_000 }))
})
differs('0.4.0', 'hands the job over although no process can take it')

const handlers: Record<string, (step: Promise<unknown>) => Promise<unknown>> = {
  'catch()': (step) => step.catch(() => {}),
  'then().catch()': (step) => step.then(() => {}).catch(() => {}),
  'then() with two handlers': (step) =>
    step.then(
      () => {},
      () => {},
    ),
  'finally().catch()': (step) => step.finally(() => {}).catch(() => {}),
}
for (const [handler, attach] of Object.entries(handlers)) {
  add(`a background step with ${handler} that fails once`, 'receipt', (s) =>
    s.complete(async (_, run) => {
      void attach(run.step('receipt', () => s.log(s.failFirst('mail') ?? 'receipt')))
      await run.step('ship', () => s.ensemble.sleep(100))
    }),
  )
  differs('0.4.0', 'takes a step with any handler for the loser of a race')
}

const wrappers: typeof handlers = { ...handlers, 'an async function': async (step) => step }
for (const [wrapper, wrap] of Object.entries(wrappers)) {
  add(`the loser of a race behind ${wrapper}`, 'fast', (s) =>
    s.complete((_, run) => {
      const slow = run.step('slow', (step) => s.request(5000, step.signal ?? run.signal).then(() => s.log('slow')))
      return Promise.race([wrap(slow), s.act(run, 'fast', 10)])
    }),
  )
  differs('0.3.0', 'has no step.signal')
}

for (const holder of ['step', 'run'] as const) {
  add(`a timeout beside a healthy step, with ${holder}.signal`, 'charging,charged,updated', (s) => {
    let updates = 0
    return s.complete(
      async (_, run) => {
        const call = (name: string, ms: () => number, attempts?: number): Promise<void> =>
          run.step(
            name,
            (step) => s.request(ms(), { step, run }[holder].signal ?? run.signal).then(() => s.log(name)),
            { attempts },
          )
        await Promise.all([
          call('updated', () => (++updates === 1 ? 1e9 : 500)),
          run
            .step('check', () => s.ensemble.sleep(4900))
            .then(() => call('charged', () => s.log('charging') ?? 300, 1)),
        ])
      },
      { timeoutMs: 5000 },
    )
  })
  differs('0.3.0', 'limits the whole run, and repeats the interrupted charge')
  differs('0.4.0', 'charges the timeout to every running step')
}

add('a step that exceeds its limit beside an endless series of steps', 'timed out', (s) =>
  s.complete(
    (_, run) => {
      const poll = async (): Promise<void> => {
        for (let index = 0; ; index += 1) await run.step(`poll ${index}`, () => s.ensemble.sleep(700))
      }
      return Promise.race([poll(), run.step('hang', () => s.request(1e9, run.signal)).catch(() => 'timed out')])
    },
    { timeoutMs: 2000, attempts: 2 },
  ),
)
differs('0.3.0', 'does not count a timeout as an attempt of the step')

add('staggered failures of 20 parallel steps', 'few runs', (s) => {
  let runs = 0
  const push = (index: number): Promise<void> =>
    s.ensemble.sleep(runs === 1 ? 30 * index : 2).then(() => s.failFirst(`${index}`, 3))
  return s.complete(async (_, run) => {
    runs += 1
    await Promise.all(Array.from({ length: 20 }, (_, index) => run.step(`${index}`, () => push(index))))
    return runs <= 5 ? 'few runs' : `${runs} runs`
  })
})
differs('0.4.0', 'replays the job for each failure')

for (const ending of ['at once', 'after a sleep']) {
  add(`the numbers of a step's attempts, if the job fails ${ending}`, '1 false,2 false,3 true,3', async (s) => {
    const worker = await s.start(
      async (_, run) => {
        await run.sleep('day', 1000)
        await run
          .step('send', () => s.failFirst('mail', 9))
          .catch(async (error) => {
            if (ending !== 'at once') await run.sleep('undo', 10)
            throw error
          })
      },
      { attempts: 3 },
    )
    worker.on('failed', (_error, _id, attempt, isPermanent) => s.log(`${attempt} ${isPermanent}`))
    await s.ensemble.advance(10_000)
    s.log((await s.ensemble.until(s.job.status()))?.failures)
  })
  for (const release of ['0.3.0', '0.4.0']) differs(release, 'reports the last attempt as the first')
}
