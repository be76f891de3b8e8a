/** Plants changes in a small package and checks which of them show in the API report. */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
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

/** Each change, with a pattern for a line that must leave the report. */
const breaking: Record<string, readonly [RegExp, ...Edit[]]> = {
  'a removed export': [/value codes\b/, ['export const codes', 'const codes']],
  'a renamed type': [/type Mode\b/, [/\bMode\b/g, 'Kind']],
  'a renamed method': [/Client {} \.get\b/, ['get(', 'read(']],
  'a renamed static member': [/value Client {} \.version\b/, ['static version', 'static release']],
  'a renamed inherited method': [/Lock {} \.close\b/, ['close(', 'end(']],
  'a renamed option': [/Options {} \.retry\b/, ['retry?', 'backoff?']],
  'a renamed member of a non-exported type': [/\.retry {} \.attempts\b/, ['attempts', 'tries']],
  'a renamed member of a non-exported generic alias': [/\.boxed\b/, ['boxed:', 'inner:']],
  'a renamed member in a conditional type': [/else {} \.bytes\b/, ['bytes', 'size']],
  'a renamed event of an external base class': [/extends Map<1> {} \.lost\b/, ['lost', 'expired']],
  'a removed literal': [/Mode: "persistent"$/m, [" | 'persistent'", '']],
  'a renamed discriminant': [/\.type: "delete"/, ["'delete'", "'remove'"]],
  'a property removed from one union member': [/"delete"} \.path\b/, ['path: string; version', 'version']],
  'a removed element of a constant list': [/codes \[]: "A"$/m, ["'A', ", '']],
  'a removed overload': [/open \(\)#2 arg0: string/, ['export function open(url: string): Client', '']],
  'a removed parameter': [/\.get \(\) arg1\b/, [', options?: Options', '']],
  'a new required parameter': [/\.release \(\): arity 0$/m, ['release()', 'release(force: boolean)']],
  'an option that becomes required': [/\.mode: optional$/m, ['mode?', 'mode']],
  'a changed type argument': [/Promise<0> <0>: string$/m, ['Box<string>', 'Box<number>']],
  'a method that becomes internal': [/\.run\b/, ['  run(', '  /** @internal */\n  run(']],
  'a method that becomes private': [/\.run\b/, ['  run(', '  private run(']],
  'a class that is only exported as a type': [
    /value Client: exported$/m,
    ['export class', 'class'],
    append('export type { Client }'),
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

/** Changes that add to the report. */
const additions: Record<string, readonly Edit[]> = {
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
}

describe('the public API report @slow', () => {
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
      ...Object.values(additions),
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

  const linesOnlyIn = (first: readonly Edit[], second: readonly Edit[]): string[] => {
    const others = new Set(reportOf(second).split('\n'))
    return reportOf(first)
      .split('\n')
      .filter((line) => !others.has(line))
  }

  for (const { title, expected, edits } of breakingCases) {
    it(`loses a line with ${title}`, () => assert.match(linesOnlyIn(unchanged, edits).join('\n'), expected))
  }

  for (const [title, edits] of Object.entries(invisible)) {
    it(`is unchanged by ${title}`, () => assert.equal(reportOf(edits), reportOf(unchanged)))
  }

  for (const [title, edits] of Object.entries(additions)) {
    it(`gains a line with ${title}`, () => assert.notDeepEqual(linesOnlyIn(edits, unchanged), []))
  }
})
