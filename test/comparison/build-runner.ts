/** Runs one family's scenarios on one build in a child process, and caches their outcomes. */
import { type ChildProcess, fork } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { buildSync } from 'esbuild'
import type { Request } from './runner.ts'
import type { Outcome } from './scenario.ts'

const cache = resolve('node_modules/.cache/embedded-coord/comparison')

const digestOf = (texts: readonly string[]): string =>
  createHash('sha256').update(texts.join('\0')).digest('hex').slice(0, 24)

/** Writes a file atomically, because comparisons may run concurrently. */
function store(file: string, text: string): string {
  mkdirSync(cache, { recursive: true })
  writeFileSync(`${file}.${process.pid}`, text)
  renameSync(`${file}.${process.pid}`, file)
  return file
}

/** Bundles a source file into a file that is named after its content. */
function bundle(source: string): string {
  const entryPoints = [join(import.meta.dirname, source)]
  const { outputFiles } = buildSync({
    entryPoints,
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
  })
  const text = outputFiles.map((file) => file.text).join('')
  return store(join(cache, `${digestOf([text])}.mjs`), text)
}

export class BuildRunner implements Disposable {
  readonly #start: () => ChildProcess
  /** Identifies the code on which the outcomes depend. */
  readonly #digest: string
  #child: ChildProcess | undefined

  constructor(folder: string, family: string, seeds: readonly number[]) {
    const [runner, familyFile] = [bundle('runner.ts'), bundle(`families/${family}.ts`)]
    const code = readdirSync(join(folder, 'dist'), { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.js'))
      .sort()
      .map((file) => readFileSync(join(folder, 'dist', file), 'utf8'))
    this.#digest = digestOf([process.version, runner, familyFile, ...code])
    this.#start = () => fork(runner, [folder, familyFile, JSON.stringify(seeds)], { execArgv: [] })
  }

  async run(request: Request): Promise<Outcome> {
    const file = join(cache, `${digestOf([this.#digest, JSON.stringify(request)])}.json`)
    if (!existsSync(file)) store(file, JSON.stringify(await this.#send(request)))
    return JSON.parse(readFileSync(file, 'utf8'))
  }

  #send(request: Request): Promise<unknown> {
    this.#child ??= this.#start()
    const child = this.#child
    return new Promise((resolve, reject) => {
      const onExit = (): void => reject(new Error(`the process ended during "${request.name}", seed ${request.seed}`))
      child.once('exit', onExit).once('message', (outcome) => {
        child.off('exit', onExit)
        resolve(outcome)
      })
      child.send(request)
    })
  }

  [Symbol.dispose](): void {
    this.#child?.kill()
  }
}
