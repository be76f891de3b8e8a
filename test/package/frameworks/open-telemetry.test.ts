/** The spans of jobs, tasks and schedules, as the OpenTelemetry SDK exports them. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { SpanKind, SpanStatusCode } from '@opentelemetry/api'
import { installPacked } from '../../support/install.ts'

interface Span {
  readonly name: string
  readonly id: string
  readonly parent?: string
  readonly kind: SpanKind
  readonly status: object
  readonly attributes: Readonly<Record<string, unknown>>
  readonly events: readonly Pick<Span, 'name' | 'attributes'>[]
}

describe('an application that uses the OpenTelemetry SDK', () => {
  let spans: readonly Span[] = []

  before(() => {
    const folder = installPacked('@opentelemetry/api@1', '@opentelemetry/sdk-trace-node@2')
    try {
      cpSync('test/package/frameworks/traced.mjs', join(folder, 'traced.mjs'))
      spans = JSON.parse(execFileSync(process.execPath, ['traced.mjs'], { cwd: folder, encoding: 'utf8' })) as Span[]
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })

  function listAncestry({ name, parent }: Span): string {
    const above = spans.find(({ id }) => id === parent)
    return parent === undefined ? name : `${above === undefined ? 'unknown' : listAncestry(above)} > ${name}`
  }

  it("has each run in its submitter's trace or in a new trace, and never in the trace of work()", () => {
    assert.deepEqual([...new Set(spans.map(listAncestry))].sort(), [
      'process /tasks',
      'process /tasks > task',
      'process mails',
      'process mails > send to bob for undefined',
      'request',
      'request > process mails',
      'request > process mails > failed listener',
      'request > process mails > send to ann for acme',
      'schedule report',
      'schedule report > report',
      'startup',
    ])
  })

  it('has a consumer span for each attempt, which records the error with its cause', () => {
    const runs = spans.filter(({ name }) => name === 'process mails')
    const failed = { code: SpanStatusCode.ERROR, message: 'TypeError: fetch failed, caused by Error: no route' }
    const succeeded = { code: SpanStatusCode.UNSET }
    assert.deepEqual(
      runs.map(({ kind, status }) => [kind, status]),
      [failed, succeeded, succeeded].map((status) => [SpanKind.CONSUMER, status]),
    )
    const [{ attributes, events }] = runs as [Span]
    assert.deepEqual([attributes['error.type'], attributes['messaging.destination.name']], ['TypeError', 'mails'])
    assert.match(String(events[0]?.attributes['exception.stacktrace']), /Caused by: Error: no route/)
  })
})
