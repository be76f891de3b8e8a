/** Plants changes in a small package and checks which of them the API report treats as removals. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { findRemovals } from '../../scripts/api/compare.ts'
import { generateReport } from '../../scripts/api/report.ts'
import { TempFolder } from '../support/temp-folder.ts'

const source = `
interface Retry { attempts: number; next?: Retry }
interface Events { lost: [reason: string]; ready: [] }
type Operation = { type: 'create'; path: string } | { type: 'delete'; path: string; version: number }
type Boxed<T> = { boxed: T }
abstract class Handle<E> extends Map<string, E> {
  close(): void {}
  protected cleanUp(): void {}
}
class Lock extends Handle<Events> { release(): void {} }
export type { Lock }
export type Mode = 'ephemeral' | 'persistent'
export type Result<T> = T extends string ? { text: T } : { bytes: number }
export interface Options { mode?: Mode; retry?: Retry; level: 1 | 2 }
export interface Box<T> { value: T }
export class Client {
  #secret = 1
  private cache = 2
  /** @internal */
  debug(): void {}
  static version = 1
  get(path: string, options?: Options): Promise<Box<string>> { throw path }
  run(operations: Operation[]): Boxed<number> { throw operations }
}
export function open(port: number): Client
export function open(url: string): Client
export function open(target: unknown): Client { throw target }
export const codes = ['A', 'B'] as const
export const errors = { A: { text: 'the node exists' } } as const
/** @internal */
export const hook = 1
`

type Edit = readonly [from: string | RegExp, to: string]
const append = (text: string): Edit => [/$/g, text]
const deprecatedAlias = (alias: string): Edit => append(`\n/** @deprecated */\nexport ${alias}`)

/** Each change, with a pattern for the removal that must be reported. */
const breaking: Record<string, readonly [RegExp, ...Edit[]]> = {
  'a removed export': [/value codes$/, ['export const codes', 'const codes']],
  'a renamed type': [/type Mode$/, [/\bMode\b/g, 'Kind']],
  'a renamed method': [/Client {} \.get$/, ['get(', 'read(']],
  'a renamed static member': [/value Client {} \.version$/, ['static version', 'static release']],
  'a renamed inherited method': [/Lock {} \.close$/, ['close(', 'end(']],
  'a renamed option': [/Options {} \.retry$/, ['retry?', 'backoff?']],
  'a renamed member of a non-exported type': [/\.retry {} \.attempts$/, ['attempts', 'tries']],
  'a renamed member of a non-exported generic alias': [/\.boxed$/, ['boxed:', 'inner:']],
  'a renamed member in a conditional type': [/else {} \.bytes$/, ['bytes', 'size']],
  'a renamed event of an external base class': [/extends Map<1> {} \.lost$/, ['lost', 'expired']],
  'a removed literal': [/Mode: "persistent"$/, [" | 'persistent'", '']],
  'a renamed discriminant': [/\.type: "delete"/, ["'delete'", "'remove'"]],
  'a property removed from one union member': [/"delete"} \.path$/, ['path: string; version', 'version']],
  'a removed element of a constant list': [/codes \[]: "A"$/, ["'A', ", '']],
  'a removed overload': [/open \(\)#2 arg0: string/, ['export function open(url: string): Client', '']],
  'a removed parameter': [/\.get \(\) arg1$/, [', options?: Options', '']],
  'a new required parameter': [/\.release \(\): arity 0$/, ['release()', 'release(force: boolean)']],
  'an option that becomes required': [/\.mode: optional$/, ['mode?', 'mode']],
  'a changed type argument': [/Promise<0> <0>: string$/, ['Box<string>', 'Box<number>']],
  'a method that becomes internal': [/\.run$/, ['  run(', '  /** @internal */\n  run(']],
  'a method that becomes private': [/\.run$/, ['  run(', '  private run(']],
  'a class that is only exported as a type': [
    /value Client$/,
    ['export class', 'class'],
    append('export type { Client }'),
  ],
  'a deprecated alias that lacks a member': [
    /Options {} \.level/,
    [/\bOptions\b/g, 'GetOptions'],
    ['level', 'depth'],
    deprecatedAlias('type Options = GetOptions'),
  ],
}

/** Changes that leave the report identical. */
const invisible: Record<string, readonly Edit[]> = {
  'renamed non-exported types': [[/\b(Retry|Events|Operation|Boxed|Handle)\b/g, 'Internal$1']],
  'renamed parameters and type parameters': [[/\b(operations|options|port|reason|T|E)\b/g, '$1Renamed']],
  'renamed private and internal members': [[/\b(secret|cache|debug|hook|cleanUp)\b/g, '$1Renamed']],
  'a reordered union': [[/(\{ type: 'create'.*?\}) \| (\{.*\})/g, '$2 | $1']],
  'an inlined non-exported alias': [['Operation[]', `(${/Operation = (.*)/.exec(source)?.[1]})[]`]],
  'a reworded message in a constant': [['the node exists', 'the znode already exists']],
}

/** Changes that alter the report without removing anything. */
const compatible: Record<string, readonly Edit[]> = {
  'a new optional parameter': [['release()', 'release(force?: boolean)']],
  'a new option': [['level:', 'signal?: string; level:']],
  'a new literal': [["'ephemeral' |", "'container' | 'ephemeral' |"]],
  'a new object in a union': [['retry?: Retry', 'retry?: Retry | { forever: true }']],
  'a new first element of a constant list': [["['A'", "['Z', 'A'"]],
  'a new first overload': [['export function open(port', 'export function open(): Lock\nexport function open(port']],
  'a newly exported type': [[/^(interface Retry|type Operation|type Boxed)/gm, 'export $1']],
  'a new export that references a non-exported type directly': [
    append('export const defaults: Retry = { attempts: 1 }'),
  ],
  'a deprecated alias of an interface': [[/\bOptions\b/g, 'GetOptions'], deprecatedAlias('type Options = GetOptions')],
  'a deprecated alias of a union': [[/\bMode\b/g, 'Kind'], deprecatedAlias('type Mode = Kind')],
  'a deprecated alias of a generic interface': [[/\bBox\b/g, 'Cell'], deprecatedAlias('type Box<T> = Cell<T>')],
  'a deprecated alias of a generic alias': [[/\bResult\b/g, 'Reply'], deprecatedAlias('type Result<T> = Reply<T>')],
  'a deprecated alias of a function': [[/\bopen\b/g, 'connect'], deprecatedAlias('const open = connect')],
  'a deprecated alias of a class': [[/\bClient\b/g, 'Agent'], deprecatedAlias('{ Agent as Client }')],
}

describe('the public API compatibility report @slow', () => {
  const reports = new Map<readonly Edit[], string>()
  const unchanged: Edit[] = []
  const breakingCases = Object.entries(breaking).map(([title, [expected, ...edits]]) => ({ title, expected, edits }))
  const reportOf = (edits: readonly Edit[]): string => reports.get(edits) ?? assert.fail('no report was generated')

  // Every variant is an entry point of one package, in a file of its own, so the compiler runs only once.
  before(() => {
    const variants = [
      unchanged,
      ...breakingCases.map(({ edits }) => edits),
      ...Object.values(invisible),
      ...Object.values(compatible),
    ]
    using folder = new TempFolder()
    mkdirSync(folder.at('lib'))
    const entryPoints = variants.map((edits, index) => {
      let text = source
      for (const [from, to] of edits) {
        const edited = text.replaceAll(from, to)
        assert.notEqual(edited, text, `${from} does not occur in the source`)
        text = edited
      }
      // The compiler shares a union of literals between files, so each variant gets a literal of its own.
      writeFileSync(folder.at('lib', `${index}.ts`), text.replace('ephemeral', `ephemeral-${index}`))
      return [`./v${index}`, { default: `./dist/lib/${index}.js` }]
    })
    const compilerOptions = {
      strict: true,
      exactOptionalPropertyTypes: true,
      lib: ['es2015'],
      target: 'es2022',
      types: [],
    }
    writeFileSync(folder.at('tsconfig.json'), JSON.stringify({ compilerOptions }))
    writeFileSync(folder.at('package.json'), JSON.stringify({ exports: Object.fromEntries(entryPoints) }))
    const lines = generateReport(folder.path).split('\n')
    for (const [index, edits] of variants.entries()) {
      const own = lines.filter((line) => new RegExp(`^\\./v${index}\\b`).test(line))
      reports.set(edits, own.join('\n').replaceAll(`./v${index}`, '.').replaceAll(`ephemeral-${index}`, 'ephemeral'))
    }
  })

  for (const { title, expected, edits } of breakingCases) {
    it(`reports ${title} as a breaking change`, () => {
      const removals = findRemovals(reportOf(unchanged), reportOf(edits))
      assert.ok(
        removals.some((removal) => expected.test(removal)),
        `reported: ${JSON.stringify(removals)}`,
      )
    })
  }

  for (const [title, edits] of Object.entries(invisible)) {
    it(`is unchanged by ${title}`, () => assert.equal(reportOf(edits), reportOf(unchanged)))
  }

  for (const [title, edits] of Object.entries(compatible)) {
    it(`accepts ${title} as a compatible change`, () => {
      assert.notEqual(reportOf(edits), reportOf(unchanged))
      assert.deepEqual(findRemovals(reportOf(unchanged), reportOf(edits)), [])
    })
  }

  it('reports a removed entry point', () => {
    assert.deepEqual(findRemovals('.: entry point\n./client: entry point\n', '.: entry point\n'), ['./client'])
  })

  it('uses a release 0.12.0 baseline file that matches its recorded checksum', () => {
    const digest = createHash('sha256').update(readFileSync('api/0.12.0.txt')).digest('hex')
    assert.equal(digest, 'c092f3fd5b7744b9f268ed4c3a7e6c2b7eabdd85a5ab0762dbb530500f96d919')
  })
})
