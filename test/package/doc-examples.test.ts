/**
 * Runs the code blocks in the documentation that are marked `runnable` after their language. TypeScript is type-checked
 * first. JavaScript runs unchanged, in a folder that contains only the package. A comment after a `console.log` must
 * equal its output.
 *
 * With `processes=3`, a block runs in three processes of one ensemble. All must join, exactly one must send mails, and
 * another must take over when that process is killed.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pages, root, textOf } from '../repo/docs/pages.ts'
import { EmptyFolder } from '../repo/docs/pasted.ts'
import {
  addressAt,
  documentedOutput,
  ended,
  ensembleAt,
  homeAt,
  readmePrograms,
  runTogether,
  type TogetherProgram,
  withFreePorts,
} from '../repo/docs/together.ts'
import { Bundle, built } from '../support/bundle.ts'
import { Children, kill, outputOf } from '../support/children.ts'
import { until } from '../support/until.ts'

interface Example {
  readonly name: string
  readonly language: 'js' | 'ts'
  readonly code: string
  readonly processes: number
}

const examples = pages.flatMap((page): Example[] =>
  [
    ...textOf(page).matchAll(/^```(?<language>ts|js) runnable(?: processes=(?<processes>\d))?\n(?<code>.*?)^```$/gms),
  ].map(({ groups }, index) => ({
    name: `${page.replaceAll('/', '-').replace('.md', '').toLowerCase()}-${index + 1}`,
    language: groups?.['language'] === 'ts' ? 'ts' : 'js',
    code: groups?.['code'] ?? '',
    processes: Number(groups?.['processes'] ?? 1),
  })),
)

describe('the documentation', () => {
  /** The folder in which the TypeScript examples are compiled. */
  let folder = ''
  let bundle: Bundle
  let empty: EmptyFolder
  const programs = new Map<string, TogetherProgram>()
  const sourceOf = (name: string): string => join(folder, `${name}.ts`)

  before(async () => {
    folder = mkdtempSync(join(root, 'test/package/.examples-'))
    // Typical application settings, which are less strict than this library's.
    const compilerOptions = {
      noPropertyAccessFromIndexSignature: false,
      noUnusedLocals: false,
      noImplicitReturns: false,
      isolatedDeclarations: false,
    }
    const tsconfig = { extends: '../../../tsconfig.json', compilerOptions, include: ['*.ts'] }
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(tsconfig))
    for (const { name, language, code, processes } of examples) {
      const program = await withFreePorts(code, processes)
      programs.set(name, program)
      if (language === 'ts') writeFileSync(sourceOf(name), program.code)
    }
    bundle = await Bundle.of(examples.filter(({ language }) => language === 'ts').map(({ name }) => sourceOf(name)))
    empty = await EmptyFolder.withPackage()
  })

  after(() => {
    bundle[Symbol.dispose]()
    empty[Symbol.dispose]()
    rmSync(folder, { recursive: true, force: true })
  })

  it('uses plain JavaScript in the README and the recipe guides, so that new users can run the examples directly', () => {
    for (const page of ['readme', 'docs-guides-locks', 'docs-guides-jobs', 'docs-guides-rate-limits']) {
      const languages = examples.filter(({ name }) => name.startsWith(page)).map(({ language }) => language)
      assert.deepEqual([...new Set(languages)], ['js'], page)
    }
  })

  it('has TypeScript examples that type-check', async () => {
    const { code, output } = await ended(start(['node_modules/typescript/bin/tsc', '-p', folder], root))
    assert.equal(code, 0, output)
  })

  for (const { name, language, code: program, processes } of examples) {
    it(`has an example ${name} that runs and prints the documented output`, async () => {
      const ready = programs.get(name) as TogetherProgram
      const file = language === 'ts' ? bundle.programOf(sourceOf(name)) : empty.paste(name, ready.code)
      const home = join(dirname(file), `${name}-home`)
      mkdirSync(home, { recursive: true })
      const run = (args: readonly string[], env: Record<string, string>): ChildProcess =>
        start([file, ...args], dirname(file), { ...homeAt(home), ...env })
      if (processes > 1) return await runTogether(ready, run)
      const { code, output } = await ended(run([], {}))
      assert.equal(code, 0, output)
      const lines = output.split('\n')
      for (const line of documentedOutput(program)) assert.ok(lines.includes(line), output)
    })
  }

  it("keeps the data of the README's three members when all are killed and restart", async () => {
    await using children = new Children()
    const { code, ports } = await withFreePorts(readmePrograms.at(-1)?.code ?? '', 3)
    const file = empty.paste('readme-restart', code)
    const tool = await built('adapters/cli/main.ts')
    const cli = async (...words: string[]): Promise<string> =>
      (await ended(start([tool, ...words], root, ensembleAt(ports)))).output
    const startAll = async (cwd: string): Promise<ChildProcess[]> => {
      const members = ports.map((port) =>
        children.add(
          start([file, `m${port}`, addressAt(port)], cwd, { ...homeAt(dirname(file)), ...ensembleAt(ports) }),
        ),
      )
      const outputs = members.map((member) => outputOf(member))
      await until('all have joined', () => outputs.every((output) => output().includes('has joined')), 40_000)
      return members
    }
    const first = await startAll(dirname(file))
    assert.equal(await cli('create', '/invoice', '1041'), '/invoice\n')
    await Promise.all(first.map((member) => kill(member, 'SIGKILL')))
    await startAll(root)
    assert.match(await cli('get', '/invoice'), /^1041$/m)
  })
})

function start(command: readonly string[], cwd: string, env: Record<string, string> = {}): ChildProcess {
  return spawn(process.execPath, command, {
    cwd,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: 45_000,
    killSignal: 'SIGKILL',
  })
}
