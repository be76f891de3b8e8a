/** The type `JsonOutput` documents every field that `--json` prints and that the dashboard receives. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import ts from 'typescript-5.9'
import type { JsonOutput } from '../../../adapters/cli/index.ts'
import { run } from '../../../adapters/cli/run.ts'
import { serveOperatorPage } from '../../../adapters/operator/index.ts'
import { type Coord, joinEnsemble, READ_ACL } from '../../../lib/index.ts'
import type { JobRun } from '../../../lib/recipes/jobs/jobs.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { root } from './pages.ts'

/** Reads the declaration of `JsonOutput`, and compares values with it. */
class Declared {
  readonly #checker: ts.TypeChecker
  readonly #outputs: ReadonlyMap<string, ts.Type>

  constructor() {
    const file = join(root, 'adapters/cli/json-output.ts')
    const options = { strict: true, module: ts.ModuleKind.NodeNext, allowImportingTsExtensions: true, types: [] }
    const program = ts.createProgram([file], options)
    const checker = program.getTypeChecker()
    const module = checker.getSymbolAtLocation(program.getSourceFile(file) as ts.SourceFile) as ts.Symbol
    const type = checker.getDeclaredTypeOfSymbol(checker.tryGetMemberInModuleExports('JsonOutput', module) as ts.Symbol)
    this.#checker = checker
    this.#outputs = new Map(type.getProperties().map((output) => [output.name, checker.getTypeOfSymbol(output)]))
  }

  /** Returns the fields without a doc comment. The field of an inline type is described by the field that contains it. */
  undocumented(): string[] {
    const types = new Set(this.#outputs.values())
    const found: string[] = []
    for (const type of types) {
      if (type.isUnion()) for (const one of type.types) types.add(one)
      else if (this.#checker.isArrayLikeType(type)) types.add(type.getNumberIndexType() as ts.Type)
      else if (isObjectType(type))
        for (const field of type.getProperties()) {
          const owner = field.declarations?.[0]?.parent
          if (owner && ts.isInterfaceDeclaration(owner) && field.getDocumentationComment(this.#checker).length === 0)
            found.push(`${owner.name.text}.${field.name}`)
          types.add(this.#checker.getTypeOfSymbol(field))
        }
    }
    return found
  }

  /** Returns the fields of a command's output that are not declared, and the required fields that it lacks. */
  problemsOf(command: keyof JsonOutput, value: unknown): string[] {
    return this.#problems(this.#outputs.get(command) as ts.Type, value, `${command} `)
  }

  #problems(type: ts.Type, value: unknown, place: string): string[] {
    if (typeof value !== 'object' || value === null) return []
    const forms = alternativesOf(type).filter(isObjectType)
    if (forms.length === 0) return [`${place} is not declared as an object`]
    const problems = forms.map((form) => this.#problemsOfObject(form, value, place))
    return problems.sort((a, b) => a.length - b.length)[0] ?? []
  }

  #problemsOfObject(type: ts.Type, value: object, place: string): string[] {
    const element = type.getNumberIndexType()
    if (Array.isArray(value))
      return element ? value.flatMap((one) => this.#problems(element, one, `${place}[]`)) : [`${place} is an array`]
    // The application defines the fields of a record, such as the `meta` of a service.
    if (type.getStringIndexType() !== undefined) return []
    const fields = new Map(type.getProperties().map((field) => [field.name, this.#checker.getTypeOfSymbol(field)]))
    const absent = [...fields].filter(([name, field]) => !Object.hasOwn(value, name) && !mayBeUndefined(field))
    return [
      ...absent.map(([name]) => `${place}.${name} is absent`),
      ...Object.entries(value).flatMap(([name, inner]) => {
        const field = fields.get(name)
        return field ? this.#problems(field, inner, `${place}.${name}`) : `${place}.${name} is not declared`
      }),
    ]
  }
}

const alternativesOf = (type: ts.Type): ts.Type[] => (type.isUnion() ? type.types : [type])
const isObjectType = (type: ts.Type): boolean => (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0
const mayBeUndefined = (type: ts.Type): boolean =>
  alternativesOf(type).some(({ flags }) => flags & (ts.TypeFlags.Undefined | ts.TypeFlags.Unknown))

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
  await coord.entities('/rooms', { address: 'http://a.example', load: String, unload: String })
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
  let declared: Declared
  const seen: (readonly [name: keyof JsonOutput, value: unknown])[] = []

  before(async () => {
    declared = new Declared()
    coord = await joinEnsemble({ name: 'orders-1', listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })
    const ids = await begin(coord)
    const page = await serveOperatorPage(coord, { port: 0, authorize: () => 'look' })
    const print = async (name: keyof JsonOutput, ...words: readonly string[]): Promise<void> => {
      let printed = ''
      await run(
        [...words, '--json'],
        { COORD_PEERS: coord.member.address },
        {
          out: (text) => (printed += String(text)),
          error: (text) => assert.fail(text),
        },
      )
      for (const line of printed.trimEnd().split('\n')) seen.push([name, JSON.parse(line)])
    }
    /** Fetches a dashboard view, which must have the same fields as the command's output. */
    const show = async (
      name: keyof JsonOutput,
      ask: string,
      query: Readonly<Record<string, string>> = {},
    ): Promise<void> => {
      const response = await fetch(`${page.url}?${new URLSearchParams({ ask, ...query }).toString()}`)
      seen.push([name, await response.json()])
    }
    await print('set PATH', 'set', '/config/limit', '5', '--reason', 'spam').catch(() => {})
    await print('create PATH', 'create', '/config/limit', '5')
    await print('set PATH', 'set', '/config/limit', '6', '--reason', 'spam')
    await print('rm PATH', 'rm', '/config/limit')
    await coord.create('/read-only', undefined, { acl: READ_ACL })
    await print('inherit-acl PATH', 'inherit-acl', '/read-only')
    for (const command of ['status', 'why', 'who', 'sessions', 'processes', 'events', 'history', 'jobs'] as const)
      await print(command, command)
    for (const command of ['can-stop', 'voters', 'ls', 'tree', 'du'] as const) await print(command, command)
    for (const command of ['queues', 'schedules', 'workers', 'entities', 'services', 'config'] as const)
      await print(command, command)
    await coord.keyValue('codes').add('ann')
    await print('entities PATH owner KEY', 'entities', '/rooms', 'owner', 'lobby')
    await print('keys', 'keys')
    await print('keys NAME', 'keys', 'codes')
    await print('who PATH', 'who', '/locks/ledger')
    await print('get PATH', 'get', '/config/flags/dark')
    await print('history PATH', 'history', '/config/flags/dark')
    await print('jobs NAME', 'jobs', 'mails')
    for (const id of ids) await print('jobs NAME ID', 'jobs', 'mails', id)
    await print('jobs NAME', 'jobs', 'orders')
    await print('jobs NAME ID', 'jobs', 'orders', 'order')
    await print('ACTION', 'jobs', 'mails', 'retry')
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
    for (const kind of ['queues', 'schedules', 'workers', 'services'] as const) seen.push([kind, atWork[kind]])
    await page.close()
  })

  after(() => coord.close())

  it('contains only declared fields, and always includes the required fields', () => {
    const problems = new Set(seen.flatMap(([name, value]) => declared.problemsOf(name, value)))
    assert.deepEqual([...problems].sort(), [])
  })

  it('is compared with the declarations in both directions', () => {
    assert.deepEqual(declared.problemsOf('keys', [{ name: 'codes', size: 1 }]), [
      'keys [].keys is absent',
      'keys [].size is not declared',
    ])
  })

  it('has a doc comment for every field', () => {
    assert.deepEqual(declared.undocumented(), [])
  })
})
