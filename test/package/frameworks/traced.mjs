// Runs jobs, a task and a schedule under the OpenTelemetry SDK, and prints the finished spans as JSON.
import { once } from 'node:events'
import { context, propagation, trace } from '@opentelemetry/api'
// biome-ignore lint/correctness/noUndeclaredDependencies: the test installs the SDK beside this program.
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import { joinEnsemble } from 'embedded-coord'

const exporter = new InMemorySpanExporter()
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] })
provider.register()
const tracer = trace.getTracer('shop')
const mark = (name) => tracer.startSpan(name).end()
const inSpan = (name, act) => tracer.startActiveSpan(name, (span) => act().finally(() => span.end()))

const coord = await joinEnsemble({ valueEncoding: 'json' })
const mails = coord.jobs('mails')

async function send(to, run) {
  await coord.sync()
  mark(`send to ${to} for ${propagation.getActiveBaggage()?.getEntry('tenant')?.value}`)
  run.retryInMs = 0
  if (to === 'ann' && run.failures === 0) throw new TypeError('fetch failed', { cause: new Error('no route') })
}

await inSpan('startup', async () => {
  const worker = await mails.work(send)
  worker.on('failed', () => mark('failed listener'))
  await coord.workers('/tasks').work(() => mark('task'))
  const schedule = coord.schedule('report', { everyMs: 1000 }, () => mark('report'))
  await once(schedule, 'fired')
  await schedule.close()
})
const baggage = propagation.createBaggage({ tenant: { value: 'acme' } })
const job = await context.with(propagation.setBaggage(context.active(), baggage), () =>
  inSpan('request', () => mails.submit('ann')),
)
await job.result()
await (await mails.submit('bob')).result()
await (await coord.workers('/tasks').submit(1)).finished()
await coord.close()

await provider.forceFlush()
const spans = exporter.getFinishedSpans().map((span) => {
  const { name, kind, status, attributes, events, parentSpanContext } = span
  return { name, kind, status, attributes, events, id: span.spanContext().spanId, parent: parentSpanContext?.spanId }
})
console.log(JSON.stringify(spans))
