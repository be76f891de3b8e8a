/** Trace propagation for jobs, using OpenTelemetry's API with a minimal context manager and propagator. */
import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { type Context, context, createContextKey, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api'
import { createTestEnsemble } from '../modes/mode.ts'

const span = createContextKey('span')

function register(): void {
  const storage = new AsyncLocalStorage<Context>()
  context.setGlobalContextManager({
    active: () => storage.getStore() ?? ROOT_CONTEXT,
    with: (active, act, self, ...args) => storage.run(active, () => act.call(self as never, ...args)),
    bind: (_, target) => target,
    enable() {
      return this
    },
    disable() {
      return this
    },
  })
  propagation.setGlobalPropagator({
    inject: (from, carrier, setter) => {
      const id = from.getValue(span)
      if (id !== undefined) setter.set(carrier, 'traceparent', id as string)
    },
    extract: (into, carrier, getter) => into.setValue(span, getter.get(carrier, 'traceparent')),
    fields: () => ['traceparent'],
  })
}

function unregister(): void {
  context.disable()
  propagation.disable()
  trace.disable()
}

describe('the trace context of a job', () => {
  before(register)
  after(unregister)

  it('is propagated from the submission to every attempt', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
    const [a, b] = ensemble.coords
    const found: unknown[] = []
    const work = () =>
      a.jobs('mails').work((value) => {
        found.push([value, context.active().getValue(span)])
        if (found.length === 1) throw new Error('again')
      })
    const worker = await ensemble.until(context.with(ROOT_CONTEXT.setValue(span, 'start'), work))
    worker.on('failed', () => {})
    const submit = (value: string) => b.jobs('mails').submit(value)
    const job = await ensemble.until(context.with(ROOT_CONTEXT.setValue(span, 'request 1'), () => submit('x')))
    await ensemble.until(job.result())
    await ensemble.until((await ensemble.until(submit('y'))).result())
    assert.deepEqual(found, [
      ['x', 'request 1'],
      ['x', 'request 1'],
      ['y', undefined],
    ])
  })

  it('has a span for each run of a job or schedule, in which the failed listeners also run', async () => {
    const ended: unknown[] = []
    const startSpan = (name: string, _options: unknown, parent: Context) => {
      let status = 'ok'
      const setStatus = ({ message }: { message: string }) => {
        status = message
      }
      const end = () => ended.push([name, parent.getValue(span), status])
      return { name, setStatus, end, setAttribute() {}, recordException() {} }
    }
    trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan }) } as never)
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const active: unknown[] = []
    const note = () =>
      active.push([(trace.getActiveSpan() as { name?: string })?.name, context.active().getValue(span)])
    await context.with(ROOT_CONTEXT.setValue(span, 'start'), async () => {
      const worker = await ensemble.until(a.jobs('mails').work(() => Promise.reject(new Error('no')), { attempts: 1 }))
      worker.on('failed', note)
      a.schedule('report', { everyMs: 10_000 }, note)
    })
    await ensemble.until(context.with(ROOT_CONTEXT.setValue(span, 'request'), () => a.jobs('mails').submit('x')))
    await ensemble.advance(11_000)
    assert.deepEqual(ended, [
      ['process mails', 'request', 'Error: no'],
      ['schedule report', undefined, 'ok'],
    ])
    assert.deepEqual(active, [
      ['process mails', 'request'],
      ['schedule report', undefined],
    ])
  })
})

describe('the next round of a job that replaces itself', () => {
  before(() => {
    register()
    propagation.disable()
    propagation.setGlobalPropagator({
      inject: (from, carrier, setter) => {
        if (trace.getSpan(from) !== undefined) setter.set(carrier, 'traceparent', 'parent')
        setter.set(carrier, 'baggage', 'tenant')
      },
      extract: (into, carrier, getter) => into.setValue(span, getter.keys(carrier).join()),
      fields: () => [],
    })
    trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan: () => ({ end() {} }) }) } as never)
  })
  after(unregister)

  for (const hasSteps of [false, true])
    it(`keeps the baggage but starts a new trace, ${hasSteps ? 'with' : 'without'} steps`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
      const jobs = ensemble.coords[0].jobs('polls')
      const headers: Record<string, unknown> = {}
      const submit = async (): Promise<void> => {
        for (const id of ['other', 'own']) await jobs.submit('next', { id, replace: true })
      }
      await ensemble.until(
        jobs.work(async (value, run) => {
          if (value === 'next') headers[run.id] = context.active().getValue(span)
          else await (hasSteps ? run.step('renew', submit) : submit())
        }),
      )
      await ensemble.until(jobs.submit('first', { id: 'own' }))
      await ensemble.advance(1000)
      assert.deepEqual(headers, { other: 'traceparent,baggage', own: 'baggage' })
    })
})

describe('the baggage of a job', () => {
  before(() => {
    register()
    propagation.disable()
    propagation.setGlobalPropagator({
      inject: (from, carrier, setter) => {
        setter.set(carrier, 'traceparent', 'parent')
        for (const [name, { value }] of propagation.getBaggage(from)?.getAllEntries() ?? [])
          setter.set(carrier, name, value)
      },
      extract: (into, carrier, getter) => into.setValue(span, getter.keys(carrier).join()),
      fields: () => [],
    })
  })
  after(unregister)

  it('is dropped if it is too large, and the job stays in its trace', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const jobs = ensemble.coords[0].jobs('mails')
    await ensemble.until(jobs.work(() => String(context.active().getValue(span))))
    for (const [length, headers] of [
      [100, 'traceparent,tenant'],
      [1500, 'traceparent'],
    ] as const) {
      const baggage = propagation.createBaggage({ tenant: { value: 'x'.repeat(length) } })
      const job = context.with(propagation.setBaggage(ROOT_CONTEXT, baggage), () => jobs.submit('ann'))
      assert.equal(await ensemble.until((await ensemble.until(job)).result()), headers)
    }
  })
})
