/**
 * Checks the recipes' documentation against api/current.txt. Every function, method, property, event and field has a doc
 * comment. A page shows each of its recipe's functions, and names no member that does not exist. If it has tables of
 * members, their first column lists every function, method, property and event, and every field of an option or a result
 * appears in code on that page.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import ts from 'typescript-5.9'
import { root, textOf } from './pages.ts'

interface Recipe {
  /** The page in docs/guides, unless it has the recipe's name. */
  readonly page?: string
  /** The exported functions. Most are also methods of `coord`. */
  readonly functions?: string
  /** The types with methods, each with the variable name that the table uses for it. */
  readonly handles?: Readonly<Record<string, string>>
  /** The types of options and results. */
  readonly data?: string
}

/** The recipes by their name. Lists are separated by spaces. */
const recipes: Readonly<Record<string, Recipe>> = {
  barriers: {
    page: 'small-recipes',
    functions: 'barrier doubleBarrier',
    handles: { Barrier: 'barrier', DoubleBarrier: 'part' },
  },
  configuration: {
    functions: 'cache treeCache',
    handles: { Cache: 'cache', TreeCache: 'tree' },
    data: 'CacheChange CacheOptions PublishOptions Revision RollOutAudience',
  },
  counters: {
    page: 'small-recipes',
    functions: 'counter names',
    handles: { Counter: 'counter', Names: 'names', WatchedName: 'view', Ids: 'ids' },
    data: 'CounterGetOptions IdsOptions RebindOptions ResolveOptions',
  },
  'durable-steps': {
    handles: { Step: 'step' },
    data: 'ChildJobOptions RetryJobOptions StepOptions StepStatus WaitForOptions',
  },
  entities: { functions: 'entities', handles: { Entities: 'rooms' }, data: 'EntitiesOptions EntityOwner' },
  'fencing-tokens': {
    functions: 'sqlGuard fenceHeader fenceHeaders FenceGate',
    handles: { FenceGate: 'gate' },
    data: 'SqlGuard',
  },
  groups: {
    page: 'small-recipes',
    functions: 'group',
    handles: { Group: 'group', GroupView: 'view', GroupMembership: 'membership' },
    data: 'GroupMember JoinGroupOptions WaitOptions',
  },
  'job-groups': {
    handles: { JobGroup: 'group' },
    data: 'JobBlocker JobGroupLimits JobGroupStatus JobRate JobsLimits JobsPause',
  },
  jobs: {
    functions: 'jobs',
    handles: { Jobs: 'jobs', Job: 'job', JobRun: 'run', Worker: 'worker' },
    data: `AttemptError FailedJobsOptions JobCounts JobScheduleOptions JobStatus JobWorkOptions JobsOptions ListedJob
      PauseJobsOptions SubmitJobOptions`,
  },
  'key-value': {
    functions: 'keyValue',
    handles: { KeyValue: 'store' },
    data: 'KeyValueAddOptions KeyValueDeleteOptions KeyValueGetOptions KeyValueSetOptions KeyValueSum',
  },
  'leader-election': {
    functions: 'elect singleton',
    handles: { Election: 'election', Held: 'term' },
    data: 'ElectionOptions LeaderView',
  },
  locks: {
    functions: 'lock lockAll lockStatus requestRelease semaphore tryLock withLock',
    handles: { Lock: 'lock', MultiLock: 'all', Semaphore: 'semaphore' },
    data: 'AcquireOptions Contender LockOptions LockStatus ProcessRecord ReleaseRequest ReleaseRequestOptions',
  },
  queues: {
    functions: 'queue priorityQueue synchronousQueue',
    handles: { Queue: 'queue', QueueItem: 'item', SynchronousQueue: 'channel' },
    data: 'PutOptions',
  },
  'rate-limits': {
    functions: 'rateLimit',
    handles: { RateLimit: 'limiter' },
    data: 'RateLimitAnswer RateLimitOptions RateLimitStatus UseOptions',
  },
  'run-once': { page: 'small-recipes', functions: 'runOnce', data: 'RunOnceOptions' },
  schedules: {
    functions: 'schedule claim',
    handles: { Schedule: 'schedule', Firing: 'firing' },
    data: 'ClaimOptions FiringRecord ScheduleOptions ScheduleTimes',
  },
  'service-discovery': {
    functions: 'services strategyNames',
    handles: { Services: 'services', Registration: 'registration', ServiceView: 'view' },
    data: 'DrainOptions PickOptions PickedInstance ServiceDescription ServiceInstance ServiceUrl WatchServiceOptions',
  },
  topics: {
    functions: 'topic',
    handles: { Topic: 'topic', Subscription: 'subscription' },
    data: 'MessageInfo SubscribeOptions',
  },
  workers: {
    functions: 'workers policyNames',
    handles: { Workers: 'workers', Worker: 'worker', SubmittedTask: 'task', TaskRun: 'run' },
    data: 'SubmitOptions TaskStatus TaskWorkOptions WorkOptions WorkerStatus WorkersOptions WorkersStatus',
  },
}

/** Types that only describe an argument that is documented elsewhere. */
const argumentTypes = ['AnyRecipeTarget', 'RecipeTarget', 'ChildJobQueue', 'HandleOptions']
/** Exports that only list the values of an option, or name a header. */
const constants = ['policyNames', 'strategyNames', 'fenceHeader']
/** timeouts.md documents `signal` for all recipes. */
const commonFields = ['signal']

const report = textOf('api/current.txt')
const matchesOf = (text: string, pattern: RegExp): string[] => [
  ...new Set([...text.matchAll(pattern)].map(([, match = '']) => match)),
]
const wordsOf = (list = ''): string[] => list.split(/\s+/).filter((word) => word !== '')

/** Matches the start of the report's lines about an exported object type. api/README.md describes the format. */
const linesOf = (type: string): string => String.raw`^\.(?:/recipes)? type ${type}(?: <>)? \{[^}]*\}`
const membersOf = (type: string): string[] => matchesOf(report, new RegExp(String.raw`${linesOf(type)} \.(\w+)`, 'gm'))
const eventTypesOf = (type: string): string[] =>
  matchesOf(report, new RegExp(String.raw`${linesOf(type)} extends EventEmitter<0>: = \S+ type (\w+)`, 'gm'))

/** Returns `receiver.member`, `event name` or a function's name for everything in the first column of the tables. */
function documentedIn(page: string): string[] {
  const firstCellsOf = (tables: RegExp): string[] => matchesOf(matchesOf(page, tables).join(''), /^\| (.+?) \|/gm)
  const members = firstCellsOf(/^\| Name \|(?: Result \|)? Description \|\n((?:\|.*\n)+)/gm)
  const events = firstCellsOf(/^\| Event \| Arguments \| Description \|\n((?:\|.*\n)+)/gm)
  return [...members, ...events.map((cell) => `event ${cell}`)].flatMap((cell) => {
    let receiver = ''
    return [...cell.matchAll(/`(?:coord\.|new )?(\w*)(\.\w+)?[^`]*`/g)].map(([, name = '', member = '']) => {
      // A member without a receiver belongs to the previous one: `lock.held`, `.signal`.
      receiver = name || receiver
      return /^events? /.test(cell) ? `event ${name}` : `${receiver}${member}`
    })
  })
}

/** Returns the doc comment of an export, or of a member of an exported type. It is empty if there is none. */
function readComments(): (name: string, member?: string) => string {
  const files = ['lib/recipes/index.ts', 'lib/index.ts'].map((file) => join(root, file))
  const options = { module: ts.ModuleKind.NodeNext, allowImportingTsExtensions: true, types: [] }
  const program = ts.createProgram(files, options)
  const checker = program.getTypeChecker()
  const exports = files.flatMap((file) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file) as ts.SourceFile) as ts.Symbol),
  )
  return (name, member) => {
    const exported = exports.find((symbol) => symbol.name === name) ?? assert.fail(`${name} is not exported`)
    const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
    if (member === undefined) return ts.displayPartsToString(symbol.getDocumentationComment(checker))
    const type = checker.getDeclaredTypeOfSymbol(symbol)
    const declared = (type.isUnion() ? type.types : [type]).flatMap((form) => form.getProperty(member) ?? [])
    return ts.displayPartsToString(declared.flatMap((property) => property.getDocumentationComment(checker)))
  }
}

describe('the doc comments of the recipes @slow', () => {
  let commentOf: ReturnType<typeof readComments>
  before(() => {
    commentOf = readComments()
  })

  for (const [name, { functions, handles = {}, data }] of Object.entries(recipes))
    it(`describe every function, member, event and field of ${name}`, () => {
      const types = [...Object.keys(handles).flatMap((type) => [type, ...eventTypesOf(type)]), ...wordsOf(data)]
      const members = types.flatMap((type) =>
        membersOf(type).flatMap((member) => (commentOf(type, member) === '' ? `${type}.${member}` : [])),
      )
      assert.deepEqual([...wordsOf(functions).filter((word) => commentOf(word) === ''), ...members], [])
    })
})

describe('the pages of the recipes', () => {
  for (const [name, { page: file = name, functions, handles = {}, data }] of Object.entries(recipes)) {
    const page = textOf(`docs/guides/${file}.md`)

    it(`show every function of ${name}`, () => {
      const missing = wordsOf(functions).filter((word) => !new RegExp(String.raw`[.\`{ ]${word}[.(\`]`).test(page))
      assert.deepEqual(
        missing.filter((word) => !constants.includes(word)),
        [],
      )
    })

    if (documentedIn(page).length === 0) {
      it(`name only existing members of ${name}`, () => {
        const unknown = Object.entries(handles).flatMap(([type, receiver]) => {
          assert.notDeepEqual(membersOf(type), [], `${type} is not in the API report`)
          const named = matchesOf(page, new RegExp(`\`${receiver}\\.(\\w+)`, 'g'))
          return named.filter((member) => !membersOf(type).includes(member)).map((member) => `${receiver}.${member}`)
        })
        assert.deepEqual(unknown, [])
      })
      continue
    }

    it(`list exactly the recipe's members in the table of ${name}.md`, () => {
      const members = Object.entries(handles).flatMap(([type, receiver]) => {
        assert.notDeepEqual(membersOf(type), [], `${type} is not in the API report`)
        const events = eventTypesOf(type).flatMap(membersOf)
        return [...membersOf(type).map((member) => `${receiver}.${member}`), ...events.map((event) => `event ${event}`)]
      })
      assert.deepEqual(new Set(documentedIn(page)), new Set([...wordsOf(functions), ...members]))
    })

    it(`name every field of the options and results in ${name}.md`, () => {
      const code = matchesOf(page, /`([^`\n]+)`/g).flatMap((span) => span.split(/\W+/))
      const known = new Set([...code, ...commonFields])
      const fields = wordsOf(data).flatMap((type) => membersOf(type).map((field) => ({ type, field })))
      assert.deepEqual(
        fields.filter(({ field }) => !known.has(field)),
        [],
      )
    })
  }

  it('cover every export of embedded-coord/recipes', () => {
    const covered = Object.values(recipes).flatMap(({ functions, handles = {}, data }) => [
      ...wordsOf(functions),
      ...Object.keys(handles).flatMap((type) => [type, ...eventTypesOf(type)]),
      ...wordsOf(data),
    ])
    const values = matchesOf(report, /^\.\/recipes value (\w+): exported/gm)
    const types = matchesOf(report, /^\.\/recipes type (\w+): exported/gm).filter((type) => membersOf(type).length > 0)
    assert.ok(values.includes('lock') && types.includes('ServiceView'))
    assert.deepEqual(
      [...values, ...types].filter((name) => !covered.includes(name) && !argumentTypes.includes(name)),
      [],
    )
  })
})
