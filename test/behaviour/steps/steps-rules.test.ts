/** The rules of the step runner (lib/recipes/jobs/steps/step-runner.ts), through the public API. */
import assert from 'node:assert/strict'
import { historyNodesMax } from '../../../lib/core/jobs/records/step-records.ts'
import { eventValue } from '../../../lib/operator/job-value.ts'
import type { JobRun, JobWorkOptions } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { testWith } from '../../support/with-fixture.ts'

const open = () => createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json', durable: true, networkDelayMs: 1 })
const test = testWith(open, 'coords')
type Ensemble = Awaited<ReturnType<typeof open>>
type JobFunction = (value: unknown, run: JobRun) => unknown

/** Starts a worker and submits the job `x`. */
async function start(ensemble: Ensemble, fn: JobFunction, options: JobWorkOptions = {}) {
  const jobs = ensemble.coords[0].jobs('orders')
  const worker = await ensemble.until(jobs.work(fn, options))
  const errors: unknown[] = []
  worker.on('failed', (error) => errors.push(error))
  const job = await ensemble.until(jobs.submit(1, { id: 'x', keptMs: 1e9 }))
  return { jobs, job, worker, errors, result: () => ensemble.until(job.result(), 120_000) }
}

function decline(): never {
  throw Object.assign(new RangeError('declined', { cause: new Error('no funds') }), { code: 'card_declined' })
}

const untilAborted = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)))

describe('the progress of a job with steps', () => {
  test('continues after report() while a wait is pending', async (ensemble) => {
    const pages: number[] = []
    const work = async (run: JobRun): Promise<void> => {
      for (const page of [0, 1, 2]) {
        await run.step(`${page}`, () => pages.push(page))
        await run.report(page)
      }
    }
    await (await start(ensemble, (_, run) => Promise.race([work(run), run.waitFor('cancel')]))).result()
    assert.deepEqual(pages, [0, 1, 2])
  })

  test('retries an inner step and the step around it, and reports both failures', async (ensemble) => {
    let [inner, outer] = [0, 0]
    const { result, errors } = await start(ensemble, (_, run) =>
      run.step('outer', async () => {
        await run.step('inner', () => ++inner === 1 && decline())
        return ++outer === 1 ? decline() : 'done'
      }),
    )
    assert.deepEqual([await result(), inner, outer, errors.length], ['done', 2, 2, 2])
  })

  test('frees the only slot for a child that a step waits for', async (ensemble, [a]) => {
    const { result } = await start(ensemble, (value, run) =>
      value === 2 ? 'child' : run.step('outer', () => run.child('c', a.jobs('orders'), 2)),
    )
    assert.equal(await result(), 'child')
  })

  test('is named by status(), for a suspended job and inside a step', async (ensemble) => {
    const { job } = await start(ensemble, async (_, run) => {
      await run.waitFor('first one')
      await run.step('outer', () => run.waitFor('second'))
    })
    await ensemble.advance(100)
    assert.deepEqual((await ensemble.until(job.status()))?.waitingFor, ['first one'])
    await ensemble.until(job.send('first one'))
    await ensemble.advance(2000)
    assert.deepEqual((await ensemble.until(job.status()))?.waitingFor, ['second'])
  })

  test('is not held up by the loser of a race, even if it ignores its signal', async (ensemble) => {
    let signal: AbortSignal | undefined
    const hang = (step: { signal: AbortSignal }): Promise<never> => {
      signal = step.signal
      return new Promise(() => {})
    }
    const warnings = await warningsDuring(async () => {
      const fn: JobFunction = (_, run) => Promise.race([run.step('ask', hang), run.sleep('s', 50).then(() => 'late')])
      assert.equal(await (await start(ensemble, fn, { timeoutMs: 5000 })).result(), 'late')
    })
    assert.equal(signal?.aborted, true)
    assert.match(`${warnings[0]?.message}`, /step "ask" .* is still running/)
  })

  test('includes a step that the function never awaits', async (ensemble) => {
    let calls = 0
    const { result } = await start(ensemble, (_, run) => void run.step('log', () => ++calls === 1 && decline()))
    await result()
    assert.equal(calls, 2)
  })
})

describe('the start of a step', () => {
  test('is left to another worker once the worker is closing', async (ensemble) => {
    const started: number[] = []
    const fn: JobFunction = async (_, run) => {
      for (const turn of [0, 1, 2]) await run.step(`${turn}`, () => ensemble.sleep(started.push(turn) && 1000))
    }
    const { jobs, worker, result } = await start(ensemble, fn)
    await ensemble.advance(700)
    await ensemble.until(worker.close())
    assert.deepEqual(started, [0])
    await ensemble.until(jobs.work(fn))
    await result()
    assert.deepEqual(started, [0, 1, 2])
  })

  test('fails the job permanently if the history is full @slow', async (ensemble, [a]) => {
    let calls = 0
    const { job, result, errors } = await start(ensemble, async (_, run) => {
      await run.waitFor('go')
      await run.step('mail', () => ++calls)
    })
    await ensemble.advance(100)
    const [history] = (await ensemble.until(a.getChildren('/jobs/orders/steps'))).children
    const create = (index: number) => ({ type: 'create', path: `/jobs/orders/steps/${history}/-${index}` }) as const
    for (let left = historyNodesMax - 3; left > 0; left -= 1000)
      await ensemble.until(a.multi(Array.from({ length: Math.min(left, 1000) }, (_, index) => create(left - index))))
    await ensemble.until(job.send('go'))
    await assert.rejects(result(), /has reached its limit/)
    assert.deepEqual([calls, errors.length], [0, 1])
  })
})

describe('the attempts of a step', () => {
  test('are not reset by a parallel branch, and leave the original error as the cause', async (ensemble) => {
    let calls = 0
    const { result } = await start(ensemble, async (_, run) => {
      const sms = run.step('sms', () => ++calls && decline(), { attempts: 2 })
      for (let page = 0; page < 10; page += 1) await run.step(`${page}`, () => ensemble.sleep(500))
      return sms.catch(({ cause }) => [cause.name, cause.code, cause.cause.message, /decline /.test(cause.stack)])
    })
    assert.deepEqual([await result(), calls], [['RangeError', 'card_declined', 'no funds', true], 2])
  })

  test('do not hold up Promise.any() or an event', async (ensemble) => {
    const { job, result } = await start(ensemble, async (_, run) => {
      const failing = (): never => {
        run.retryInMs = 3_600_000
        return decline()
      }
      const rate = await Promise.any([run.step('primary', failing), run.step('fallback', () => 1.08)])
      return [rate, await run.waitFor('go')]
    })
    await ensemble.advance(1000)
    await ensemble.until(job.send('go'))
    assert.deepEqual(await result(), [1.08, true])
  })

  for (const attempts of [1, 2]) {
    const saga = (effects: string[]) => async (_: unknown, run: JobRun) => {
      await run.step('book', (step) => effects.push('book') && untilAborted(step.signal)).catch(() => {})
      await run.step('refund', () => effects.push('refund'))
    }
    const expected = [...Array.from({ length: attempts }, () => 'book'), 'refund']

    test(`include timeouts, with ${attempts} allowed`, async (ensemble) => {
      const effects: string[] = []
      await (await start(ensemble, saga(effects), { attempts, timeoutMs: 500 })).result()
      assert.deepEqual(effects, expected)
    })

    test(`include crashes, with ${attempts} allowed`, async (ensemble, [first]) => {
      const effects: string[] = []
      await start(ensemble, saga(effects), { attempts })
      let coord = first
      for (let crashes = 0; crashes < attempts; crashes += 1) {
        while (effects.length <= crashes) await ensemble.advance(500)
        await ensemble.advance(500)
        ensemble.crash(coord)
        coord = (await ensemble.restart(coord)) as typeof first
        const worker = await ensemble.until(coord.jobs('orders').work(saga(effects), { attempts }))
        worker.on('failed', () => {})
      }
      await ensemble.until(coord.jobs('orders').job('x').result(), 120_000)
      assert.deepEqual(effects, expected)
    })
  }

  test('start again after retry() if nobody caught the failure, or if the step is named', async (ensemble) => {
    let isDown = true
    const flaky = (): string => (isDown ? decline() : 'ok')
    const { job, result } = await start(ensemble, async (_, run) => {
      const uncaught = run.step('uncaught', flaky, { attempts: 1 })
      const caught = await run.step('caught', flaky, { attempts: 1 }).catch(() => 'failed')
      await run.step('later', () => {})
      const both = `${await uncaught} ${caught}`
      if (caught === 'ok') return both
      run.retryInMs = Number.POSITIVE_INFINITY
      throw new Error(both)
    })
    await assert.rejects(result(), /step "uncaught" failed/)
    isDown = false
    await ensemble.until(job.retry())
    await assert.rejects(result(), /ok failed/)
    await assert.rejects(ensemble.until(job.retry({ step: 'later' })), /has no failed step "later"/)
    await ensemble.until(job.retry({ step: 'caught' }))
    assert.equal(await result(), 'ok ok')
  })
})

describe('an event', () => {
  test('is true without a value, even from a client that sends no bytes', async (ensemble) => {
    const { job, result } = await start(ensemble, (_, run) => Promise.all([run.waitFor('a'), run.waitFor('b')]))
    await ensemble.until(Promise.all([job.send('a'), job.sendBytes('b', undefined)]))
    assert.deepEqual(await result(), [true, true])
  })

  test('is rejected after its deadline although no worker has recorded the timeout', async (ensemble) => {
    const { jobs, job, result } = await start(ensemble, (_, run) => run.waitFor('code', { timeoutMs: 1000 }))
    await ensemble.advance(100)
    await ensemble.until(jobs.pause())
    await ensemble.advance(2000)
    assert.equal(await ensemble.until(job.send('code', 1)), false)
    await ensemble.until(jobs.resume())
    assert.equal(await result(), undefined)
  })

  for (const during of ['invoice', 'renew'])
    test(`reaches the next round if it is unread, when sent during the step ${during}`, async (ensemble, [a]) => {
      const jobs = a.jobs('orders')
      const { job, result } = await start(ensemble, async (round, run) => {
        if (round === 2) return [await run.waitFor('cancel'), (await run.waitFor('tick', { timeoutMs: 9 })) ?? 'none']
        await run.waitFor('tick')
        await Promise.race([run.waitFor('cancel'), run.sleep('month', 50)])
        for (const name of ['invoice', 'renew'])
          await run.step(name, async () => {
            if (name === during) await jobs.job('x').send('cancel', 'now')
            await ensemble.sleep(50)
            if (name === 'renew') await jobs.submit(2, { id: 'x', replace: true })
          })
        return undefined
      })
      await ensemble.until(job.send('tick'))
      assert.deepEqual(await result(), ['now', 'none'])
    })

  type Round = (run: JobRun, pause: (name: string) => Promise<unknown>, renew: () => Promise<void>) => Promise<unknown>
  /** Each round receives the event `e` 150 ms after its start. A pause is a step of 100 ms. */
  const rounds: Record<string, [isCarried: boolean, round: Round]> = {
    'is awaited long after its call': [
      false,
      async (run, pause, renew) => {
        const event = run.waitFor('e')
        for (const name of ['a', 'b', 'c']) await pause(name)
        await event
        await run.step('renew', renew)
      },
    ],
    'is awaited together with a later step': [
      false,
      async (run, pause, renew) => {
        const event = run.waitFor('e')
        await pause('a')
        await Promise.all([event, pause('b')])
        await run.step('renew', renew)
      },
    ],
    'is awaited by the step that replaces the job': [
      false,
      (run, _, renew) => {
        const event = run.waitFor('e')
        return run.step('renew', () => event.then(renew))
      },
    ],
    'is never awaited': [
      true,
      async (run, _, renew) => {
        void run.waitFor('e')
        await run.sleep('month', 300)
        await run.step('renew', renew)
      },
    ],
    'has lost a race beside a slower branch': [
      true,
      async (run, _, renew) => {
        await Promise.all([Promise.race([run.waitFor('e'), run.sleep('short', 50)]), run.sleep('long', 300)])
        await run.step('renew', renew)
      },
    ],
    'sets a flag after the replacing step has started': [
      true,
      async (run, pause, renew) => {
        await pause('a')
        void run.waitFor('e').then(() => {})
        await run.step('renew', renew)
      },
    ],
  }
  for (const [title, [isCarried, round]] of Object.entries(rounds))
    test(`${isCarried ? 'reaches' : 'does not reach'} the next round if it ${title}`, async (ensemble, [a]) => {
      const renew = async (): Promise<void> => {
        await ensemble.sleep(100)
        await a.jobs('orders').submit(2, { id: 'x', replace: true })
      }
      const { job, result } = await start(ensemble, async (value, run) => {
        if (value === 2) return (await run.waitFor('e', { timeoutMs: 9 })) ?? false
        return round(run, (name) => run.step(name, () => ensemble.sleep(100)), renew)
      })
      await ensemble.advance(150)
      assert.equal(await ensemble.until(job.send('e')), true)
      assert.equal(await result(), isCarried)
    })

  it("from an operator must be JSON if the job's value or its worker is", () => {
    const number = new TextEncoder().encode('42')
    assert.throws(() => eventValue('yes', undefined, number), /must be JSON/)
    assert.throws(() => eventValue('yes', undefined, Uint8Array.of(0xa0)), /must be JSON/)
    assert.throws(() => eventValue('yes', 'json', undefined), /must be JSON/)
    assert.equal(new TextDecoder().decode(eventValue('yes', 'utf8', number)), 'yes')
  })

  it('from an operator must have no number that the job would round', () => {
    const sent = (text: string, encoding: string): string =>
      new TextDecoder().decode(eventValue(text, encoding, undefined))
    for (const encoding of ['json', 'cbor']) {
      for (const text of ['{"payment":1234567890123456789}', '[-9007199254740993]', '9007199254740993.0', '1e400'])
        assert.throws(() => sent(text, encoding), /put it in double quotes/)
      for (const text of ['{"a\\"":"1234567890123456789"}', '[9007199254740991,0.12345678901234568,1e21]'])
        assert.equal(sent(text, encoding), text)
    }
    assert.equal(sent('1234567890123456789', 'utf8'), '1234567890123456789')
  })
})

describe('a recorded call', () => {
  test('is replayed although its arguments have become invalid', async (ensemble, [a]) => {
    await ensemble.until(a.jobs('parcels').work((value) => value))
    const { result, errors } = await start(ensemble, async (_, run) => {
      const ms = run.attempt === 1 ? 10.5 : Number.NaN
      const all = await Promise.all([
        run.sleep('nap', ms),
        run.waitFor('code', { timeoutMs: ms }),
        run.child('c', a.jobs('parcels'), ms),
        run.sleep('overdue', -ms),
      ])
      return all[2]
    })
    assert.deepEqual([await result(), errors], [10.5, []])
  })
})

describe('a job that replaces itself', () => {
  /** Starts a job whose last step cancels the job and replaces it `delayMs` later. Returns its rounds. */
  async function cancelDuringRenewal(ensemble: Ensemble, delayMs: number, passesSignal: boolean): Promise<unknown[]> {
    const jobs = ensemble.coords[0].jobs('orders')
    const rounds: unknown[] = []
    await start(ensemble, async (round, run) => {
      await run.step('charge', () => rounds.push(round))
      if (round === 2) return
      await run.step('renew', async (step) => {
        await jobs.job('x').cancel()
        if (delayMs > 0) await ensemble.sleep(delayMs)
        await jobs.submit(2, { id: 'x', replace: true, signal: passesSignal ? step.signal : undefined })
      })
    })
    await ensemble.advance(5000)
    return rounds
  }

  for (const delayMs of [0, 300])
    test(`stays cancelled if it passes step.signal ${delayMs} ms after cancel()`, async (ensemble) => {
      assert.deepEqual(await cancelDuringRenewal(ensemble, delayMs, true), [1])
    })

  test('stays cancelled if the cancellation commits while its submission is in flight', async (ensemble, [a]) => {
    const rounds: unknown[] = []
    const { errors } = await start(ensemble, async (round, run) => {
      await run.step('charge', () => rounds.push(round))
      if (round === 2) return
      await run.step('renew', async ({ signal }) => {
        void a.delete('/jobs/orders/items/x/run')
        void a.delete('/jobs/orders/items/x')
        await a.jobs('orders').submit(2, { id: 'x', replace: true, signal })
      })
    })
    await ensemble.advance(5000)
    assert.deepEqual([rounds, errors], [[1], []])
  })

  test('continues with step.signal after it was a dead letter and was retried', async (ensemble, [a]) => {
    let isDown = true
    const { job, result } = await start(ensemble, async (round, run) => {
      if (round === 2) return 'renewed'
      await run.step('charge', () => isDown && decline(), { attempts: 1 })
      return run.step('renew', async ({ signal }) => {
        await a.jobs('orders').submit(2, { id: 'x', replace: true, signal })
      })
    })
    await assert.rejects(result(), /declined/)
    isDown = false
    await ensemble.until(job.retry())
    assert.equal(await result(), 'renewed')
  })

  const outboxes: Record<string, { signal?: 'step' | 'run'; sent?: 'early' | 'last'; expected: unknown[] }> = {
    'keeps its events with step.signal': { signal: 'step', sent: 'early', expected: [true] },
    'keeps its events with run.signal': { signal: 'run', sent: 'early', expected: [true] },
    'warns of a deleted event without a signal': { sent: 'early', expected: [false, 'COORD_WARN_EVENTS_DELETED'] },
    'warns of an event that was still in flight': { sent: 'last', expected: [false, 'COORD_WARN_EVENTS_DELETED'] },
    'causes no warning if it has read its events': { expected: [false] },
  }
  for (const [title, { signal, sent, expected }] of Object.entries(outboxes))
    test(`through an outbox ${title}`, async (ensemble) => {
      let signals: Record<string, AbortSignal> = {}
      const { jobs, job, result } = await start(ensemble, async (round, run) => {
        if (round === 2) return (await run.waitFor('cancel', { timeoutMs: 9 })) ?? false
        await run.waitFor('tick')
        return run.step('renew', (step) => {
          signals = { step: step.signal, run: run.signal }
          return ensemble.sleep(1000)
        })
      })
      const warnings = await warningsDuring(async () => {
        await ensemble.until(job.send('tick'))
        if (sent === 'early') await ensemble.until(job.send('cancel'))
        await ensemble.advance(100)
        if (sent === 'last') void job.send('cancel')
        await ensemble.until(jobs.submit(2, { id: 'x', replace: true, signal: signal && signals[signal] }))
        await result()
      })
      assert.deepEqual([await result(), ...warnings.map((warning) => Reflect.get(warning, 'code'))], expected)
    })

  test('goes on if it has cancelled itself, and passes no signal', async (ensemble) => {
    assert.deepEqual(await cancelDuringRenewal(ensemble, 300, false), [1, 2])
  })
})

describe('an edit of a job whose step is waiting', () => {
  const waits: Record<string, (run: JobRun, ensemble: Ensemble) => Promise<unknown>> = {
    'an event': (run) => run.step('ship', () => run.waitFor('packed')),
    'a long sleep': (run) => run.step('ship', () => run.sleep('nap', 86_400_000)),
    'a child job': (run, { coords }) => run.step('ship', () => run.child('label', coords[0].jobs('labels'), 1)),
    'an event that the job function has requested': (run, ensemble) => {
      const packed = run.waitFor('packed')
      packed.catch(() => {})
      return run.step('ship', () => ensemble.sleep(100).then(async () => await packed))
    },
  }
  for (const [what, wait] of Object.entries(waits))
    test(`restarts the job that waits for ${what}`, async (ensemble) => {
      await warningsDuring(async () => {
        const { jobs, errors, result } = await start(ensemble, (value, run) =>
          value === 1 ? wait(run, ensemble) : 'edited',
        )
        await ensemble.advance(1000)
        await ensemble.until(jobs.submit(2, { id: 'x', replace: true }))
        assert.deepEqual([await result(), errors], ['edited', []])
      })
    })

  test('does not abort a step that only runs beside a wait', async (ensemble) => {
    const aborted: boolean[] = []
    const { jobs, result } = await start(ensemble, async (value, run) => {
      const cancelled = run.waitFor('cancel')
      await run.step('quote', () => Promise.race([cancelled, ensemble.sleep(10)]))
      await run.step('charge', (step) => ensemble.sleep(2000).then(() => aborted.push(step.signal.aborted)))
      return value
    })
    await ensemble.advance(1000)
    await ensemble.until(jobs.submit(2, { id: 'x', replace: true }))
    assert.deepEqual([await result(), aborted], [2, [false, false]])
  })
})

describe('the backoff that a step requests', () => {
  for (const holder of ['step', 'run'] as const)
    test(`through ${holder}.retryInMs does not affect a parallel or a later step`, async (ensemble) => {
      const calls = { card: 0, parallel: 0, later: 0 }
      const { result } = await start(ensemble, async (_, run) => {
        const flaky = (name: 'parallel' | 'later'): Promise<unknown> =>
          run.step(name, () => ensemble.sleep(50).then(() => ++calls[name] === 1 && decline()))
        const card = run.step('card', async (step) => {
          calls.card += 1
          ;({ step, run })[holder].retryInMs = Number.POSITIVE_INFINITY
          await ensemble.sleep(200)
          decline()
        })
        await Promise.allSettled([card, flaky('parallel')])
        await run.step('succeeds', async (step) => {
          await ensemble.sleep(10)
          ;({ step, run })[holder].retryInMs = Number.POSITIVE_INFINITY
        })
        await flaky('later')
      })
      await result()
      assert.deepEqual(calls, { card: 1, parallel: 2, later: 2 })
    })
})

describe('a failure that the job function rethrows after other steps', () => {
  test('names the call that retries it', async (ensemble) => {
    const { result } = await start(ensemble, async (_, run) => {
      try {
        await run.step('ship', decline, { attempts: 1 })
      } finally {
        await run.step('notify', () => {})
      }
    })
    await assert.rejects(result(), /only retry\(\{ step: "ship" \}\) runs it again/)
  })

  test('fails the job at once as the cause of another error', async (ensemble) => {
    const { result, errors } = await start(ensemble, (_, run) =>
      run.step('ship', decline, { attempts: 1 }).catch(async (cause) => {
        await run.step('refund', () => {})
        throw new Error('order failed', { cause })
      }),
    )
    await assert.rejects(result(), /order failed/)
    assert.equal(errors.length, 1)
  })
})

describe('the result of a step', () => {
  it('fails the job at once and names the fix if valueEncoding cannot store it', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const jobs = ensemble.coords[0].jobs('orders')
    let charges = 0
    const worker = await ensemble.until(jobs.work((_, run) => run.step('charge', () => ({ id: ++charges })) as never))
    worker.on('failed', () => {})
    const job = await ensemble.until(jobs.submit(new Uint8Array(1)))
    await assert.rejects(ensemble.until(job.result()), /the step has run, but .* set valueEncoding .*'json'/)
    assert.equal(charges, 1)
  })
})

describe('the result of a child job', () => {
  for (const isAwaited of [false, true])
    test(`is not held up by 20 old children that are ${isAwaited ? 'also' : 'not'} awaited @slow`, async (ensemble, [
      a,
    ]) => {
      await ensemble.until(a.jobs('parcels').work(() => ensemble.sleep(300)))
      let receivedAt = Number.POSITIVE_INFINITY
      await start(ensemble, async (_, run) => {
        const old = Array.from({ length: 20 }, (_, index) => run.child(`${index}`, a.jobs('unserved'), index))
        if (isAwaited) void Promise.all(old)
        await run.waitFor('go')
        await run.child('quick', a.jobs('parcels'), 1)
        receivedAt = ensemble.now
      })
      await ensemble.advance(60_000)
      const sentAt = ensemble.now
      await ensemble.until(a.jobs('orders').job('x').send('go'))
      await ensemble.advance(5000)
      assert.ok(receivedAt - sentAt < (isAwaited ? 1500 : 500), `${receivedAt - sentAt} virtual ms`)
    })
})

describe('a loop of short waits @slow', () => {
  test('is replayed only in its first rounds, whatever timeoutMs is @slow', async (ensemble, [a]) => {
    await ensemble.until(a.jobs('parcels').work(() => ensemble.sleep(300)))
    let runs = 0
    const loop: JobFunction = async (_, run) => {
      runs += 1
      for (let round = 0; round < 30; round += 1) {
        await run.sleep(`sleep ${round}`, 300)
        await run.child(`child ${round}`, a.jobs('parcels'), round)
      }
    }
    const { result, errors } = await start(ensemble, loop, { timeoutMs: 200 })
    await result()
    assert.deepEqual([runs, errors], [5, []])
  })

  for (const options of [{ capacity: 1 }, { capacity: 2, runningMax: 1 }])
    test(`frees its slot for another job with ${JSON.stringify(options)}`, async (ensemble) => {
      const loop: JobFunction = async (value, run) => {
        for (let round = 0; value === 1; round += 1) await run.sleep(`${round}`, round < 8 ? 10 : 20_000)
      }
      const { jobs, job } = await start(ensemble, loop, options)
      await ensemble.advance(3000)
      const { state, waitingFor } = (await ensemble.until(job.status())) ?? {}
      assert.deepEqual([state, waitingFor], ['running', ['8']])
      await ensemble.until((await ensemble.until(jobs.submit(2))).result(), 1000)
    })
})
