/** docs/reference/json-output.md documents every field that `--json` prints and that the dashboard receives. */
import assert from 'node:assert/strict'
import { run } from '../../../adapters/cli/run.ts'
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { type Coord, joinEnsemble, READ_ACL } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { textOf } from './pages.ts'

/** Maps each field name to whether the field is always present. */
type Fields = ReadonlyMap<string, boolean>

const codesIn = (text: string): string[] => [...text.matchAll(/`([^`]+)`/g)].map(([, code = '']) => code)

/**
 * Returns the documented fields of each object, keyed by a command and a jq path into its output. The line above a
 * table names its objects. A row can list the fields of a nested object, as `{ name, pid? }`.
 */
function documented(): ReadonlyMap<string, Fields> {
  const objects = new Map<string, Map<string, boolean>>()
  const add = (name: string, field: string): void => {
    const fields = objects.get(name) ?? new Map<string, boolean>()
    objects.set(name, fields.set(field.replaceAll(/[[\]?]/g, ''), !field.endsWith('?')))
  }
  const addRow = (name: string, row: string): void => {
    const [, fields = '', meaning = ''] = row.split('|')
    const nested = /`\{ (.*?) \}`/.exec(meaning)?.[1]?.split(', ') ?? []
    for (const field of codesIn(fields)) {
      if (!field.includes('.')) add(name, field)
      for (const inner of nested) add(`${name}${name.includes('.') ? '' : ' '}.${field.replace('?', '')}`, inner)
    }
  }
  const tables = textOf('docs/reference/json-output.md').matchAll(/^\*\*.*\*\* \((.*)\):\n\n((?:\|.*\n)+)/gm)
  for (const [, names = '', rows = ''] of tables)
    for (const name of codesIn(names)) for (const row of rows.split('\n')) addRow(name, row)
  return objects
}

function* objectsIn(command: string, value: unknown, place = ''): Generator<readonly [name: string, object: object]> {
  if (Array.isArray(value)) for (const one of value) yield* objectsIn(command, one, `${place || '.'}[]`)
  else if (typeof value === 'object' && value !== null) {
    yield [`${command} ${place}`.trimEnd(), value]
    // The `meta` field of a service is application-defined.
    for (const [field, inner] of Object.entries(value))
      if (field !== 'meta') yield* objectsIn(command, inner, `${place}.${field}`)
  }
}

/** Creates an example of each kind of object in each state. */
async function begin(coord: Coord<unknown>): Promise<readonly string[]> {
  await coord.lock('/locks/ledger')
  coord.lock('/locks/ledger').catch(() => {})
  await coord.services.register('api', { url: 'http://10.0.0.5:8080', meta: { zone: 'a' } })
  const flags = await coord.treeCache('/config/flags')
  await flags.publish({ dark: true }, { reason: 'release 2.4' })
  await flags.rollOut({ dark: false }, { percent: 10 })
  const parcels = coord.queue('/parcels')
  for (const delayMs of [0, 0, 60_000]) await parcels.put('parcel', { delayMs })
  await parcels.take()
  const stock = coord.schedule('stock', { everyMs: 1000 }, () => Promise.reject(new Error('no answer')))
  stock.on('failed', () => {})
  const perform = async (value: unknown, one: Pick<JobRun, 'signal'> & Partial<JobRun>): Promise<void> => {
    if (value === 'wrong') throw new Error('no such address')
    await one.report?.('half')
    await new Promise((resolve) => one.signal.addEventListener('abort', resolve))
  }
  const pictures = coord.workers('/pictures', { attempts: 1 })
  const mails = coord.jobs('mails')
  for (const worker of [
    await pictures.work((value, { signal }) => perform(value, { signal }), { capacity: 2 }),
    await mails.work(perform, { attempts: 1, capacity: 2, runningMaxPerGroup: 1 }),
  ])
    worker.on('failed', () => {})
  for (const value of ['wrong', 'right']) await pictures.submit(value)
  const failed = await mails.submit('wrong')
  const running = await mails.submit('right', { group: 'ann', priority: 1 })
  const waiting = await mails.submit('right', { group: 'ann' })
  await coord.jobs('news').pause({ reason: 'the texts are checked' })
  await coord.jobs('news').submit('spring')
  const orders = coord.jobs('orders')
  await orders.work((_, one) => one.waitFor('approval'))
  const order = await orders.submit('book', { id: 'order' })
  await until(
    'the order is suspended',
    async () => (await order.steps()).length > 0 && (await orders.counts()).running === 0,
  )
  await failed.result().catch(() => {})
  await until('the schedule runs', async () => (await stock.history()).at(-1)?.outcome === 'failed')
  await until('the job runs', async () => (await running.status())?.report === 'half')
  return [failed.id, running.id, waiting.id]
}

describe('CLI and dashboard JSON output @slow', () => {
  let coord: Coord<unknown>
  const seen: (readonly [name: string, object: object])[] = []

  before(async () => {
    coord = await joinEnsemble({ name: 'orders-1', listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    const ids = await begin(coord)
    const page = await serveOperatorPage(coord, { port: 0, authorize: () => 'look' })
    const print = async (name: string, ...words: readonly string[]): Promise<void> => {
      let printed = ''
      await run(
        [...words, '--json'],
        { COORD_PEERS: coord.member.address },
        {
          out: (text) => (printed += String(text)),
          error: (text) => assert.fail(text),
        },
      )
      for (const line of printed.trimEnd().split('\n')) seen.push(...objectsIn(name, JSON.parse(line)))
    }
    /** Fetches a dashboard view, which must have the same fields as the command's output. */
    const show = async (name: string, ask: string, query: Readonly<Record<string, string>> = {}): Promise<void> => {
      const response = await fetch(`${page.url}?${new URLSearchParams({ ask, ...query }).toString()}`)
      seen.push(...objectsIn(name, await response.json()))
    }
    await print('set PATH', 'set', '/config/limit', '5', '--reason', 'spam').catch(() => {})
    await print('create PATH', 'create', '/config/limit', '5')
    await print('set PATH', 'set', '/config/limit', '6', '--reason', 'spam')
    await print('rm PATH', 'rm', '/config/limit')
    await coord.create('/read-only', undefined, { acl: READ_ACL })
    await print('inherit-acl PATH', 'inherit-acl', '/read-only')
    for (const command of ['status', 'why', 'who', 'sessions', 'processes', 'events', 'history', 'jobs'])
      await print(command, command)
    for (const command of ['can-stop', 'voters', 'ls', 'tree', 'du']) await print(command, command)
    for (const command of ['queues', 'schedules', 'workers', 'services', 'config']) await print(command, command)
    await coord.keyValue('codes').add('ann')
    await print('keys', 'keys')
    await print('keys NAME', 'keys', 'codes')
    await print('who PATH', 'who', '/locks/ledger')
    await print('get PATH', 'get', '/config/flags/dark')
    await print('history PATH', 'history', '/config/flags/dark')
    await print('jobs NAME', 'jobs', 'mails')
    for (const id of ids) await print('jobs NAME ID', 'jobs', 'mails', id)
    await print('jobs NAME', 'jobs', 'orders')
    await print('jobs NAME ID', 'jobs', 'orders', 'order')
    await print('jobs NAME ACTION', 'jobs', 'mails', 'retry')
    await print('free PATH', 'free', '/locks/ledger')
    for (const [name, ask, query] of [
      ['who', 'locks'],
      ['sessions', 'sessions'],
      ['processes', 'processes'],
      ['history', 'changes'],
      ['jobs', 'jobs'],
      ['jobs NAME', 'jobs', { name: 'mails' }],
      ['jobs NAME ID', 'job', { name: 'mails', id: ids[0] ?? '' }],
    ] as const)
      await show(name, ask, query)
    const atWork = (await (await fetch(`${page.url}?ask=work`)).json()) as Readonly<Record<string, unknown>>
    for (const kind of ['queues', 'schedules', 'workers', 'services']) seen.push(...objectsIn(kind, atWork[kind]))
    await page.close()
  })

  after(() => coord.close())

  it('contains only documented fields, and always includes the required fields', () => {
    const known = documented()
    const problems = new Set<string>()
    for (const [name, object] of seen) {
      const fields = known.get(name)
      if (fields === undefined) problems.add(`${name} has no row: ${Object.keys(object).join()}`)
      for (const field of Object.keys(object)) {
        if (fields?.has(field) === false) problems.add(`${name}: ${field} is not documented`)
      }
      for (const [field, isAlways] of fields ?? [])
        if (isAlways && !Object.hasOwn(object, field)) problems.add(`${name}: ${field} is absent`)
    }
    assert.deepEqual([...problems].sort(), [])
  })
})
