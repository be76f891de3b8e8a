/** A service in real processes, on which a test runs the commands of docs/operations/storage.md. */
import assert from 'node:assert/strict'
import { type ChildProcess, execFile } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, renameSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { blocksOf, root } from '../../../repo/docs/pages.ts'
import { built } from '../../../support/bundle.ts'
import { ask, kill, nextMessage, outputOf, startProgram, stop } from '../../../support/children.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli, type Said } from '../../adapters/run-cli.ts'
import { addressAt } from '../../sockets/fixture.ts'
import type { AppOptions } from './app.ts'

export const page = 'docs/operations/storage.md'
export const backups = 'docs/operations/backups.md'

const program = await built('test/integration/deployments/erasure/app.ts')
export const marker = 'Zq7markerStreet'
const markerForms = [marker, ...[0, 1, 2].map((start) => btoa(marker.slice(start, start + 12)))]

/** Returns the files below a directory that contain the marker, as text or in base64. */
export function markedFilesIn(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => {
    const file = join(directory, name)
    const bytes = statSync(file).isFile() ? readFileSync(file) : undefined
    return markerForms.some((form) => bytes?.includes(form))
  })
}

/** Runs a program of the manual, and returns its output. */
export async function runProgram(code: string, ...args: string[]): Promise<string> {
  const flags = ['--import', 'tsx', '--input-type=module', '--eval', code, 'program.mjs']
  return (await promisify(execFile)(process.execPath, [...flags, ...args], { cwd: root })).stdout.trim()
}

export class Service implements AsyncDisposable {
  readonly folder: TempFolder = new TempFolder()
  /** The numbers of the processes, from 1. */
  readonly numbers: readonly number[]
  readonly #ports: readonly number[]
  readonly #options: Partial<AppOptions>
  readonly #running = new Map<number, ChildProcess>()
  readonly #outputs: (() => string)[] = []

  constructor(ports: readonly number[], options: Partial<AppOptions>) {
    this.numbers = ports.map((_, index) => index + 1)
    this.#ports = ports
    this.#options = options
    for (const name of ['backup', 'stores']) mkdirSync(this.folder.at(name))
  }

  get #isShared(): boolean {
    return this.#options.store === 'share'
  }

  directoryOf(number: number): string {
    return this.folder.at('stores', `${this.#isShared ? 1 : number}`)
  }

  moveAside(number: number): void {
    const aside = this.folder.at(`aside-${number}`)
    renameSync(this.directoryOf(number), aside)
    assert.notDeepEqual(markedFilesIn(aside), [], 'the old store has the marker')
  }

  /** Starts processes, and waits until each has written. */
  async start(numbers: readonly number[] = this.numbers, more: Partial<AppOptions> = {}): Promise<void> {
    const starts = numbers.map(async (number) => {
      const listen = { host: '127.0.0.1', port: this.#ports[number - 1] }
      const member = this.#isShared ? {} : { name: `orders-${number}`, listen }
      const options = { ...member, location: this.directoryOf(number), ...this.#options, ...more }
      const child = startProgram(program, [JSON.stringify(options)], { silent: true })
      const output = outputOf(child)
      this.#running.set(number, child)
      this.#outputs.push(output)
      await nextMessage(child).catch(() => assert.fail(output()))
      await until('a write is acknowledged', () => /^acknowledged/m.test(output()))
    })
    await Promise.all(starts)
  }

  async stop(numbers: readonly number[] = this.numbers, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    await Promise.all(numbers.map((number) => kill(this.#running.get(number) as ChildProcess, signal)))
  }

  /** Runs a command line of the manual, for the member with this number. */
  attempt(line: string, number = 1): Promise<Said> {
    const words = line
      .replace('npx --no embedded-coord ', '')
      .replace('orders-1', `orders-${number}`)
      .replace('/backup/', `${this.folder.at('backup')}/`)
      .replace('/var/lib/orders/coord', this.directoryOf(number))
      .split(' ')
    const target = this.#isShared ? ['--share', this.directoryOf(1)] : ['--peers', this.#ports.map(addressAt).join()]
    const needsMember = words[0] !== 'verify' && !words.includes('--store')
    return runCli(needsMember ? [...words, ...target] : words, {}, false)
  }

  /** Like `attempt`, but the command must succeed. Returns its output. */
  async run(line: string, number = 1): Promise<string> {
    const { code, text } = await this.attempt(line, number)
    assert.equal(code, 0, `${line}: ${text}`)
    return text
  }

  async #searchBackup(): Promise<string> {
    for (const line of blocksOf(backups, 'Taking a backup', 'sh').join('\n').split('\n')) await this.run(line)
    const [search = ''] = blocksOf(page, 'Remove the copies', 'js')
    return await runProgram(search, this.folder.at('backup', 'coord.snapshot'), marker)
  }

  /** Stores the marker, and follows "Remove the copies". */
  async storeAndDelete(): Promise<void> {
    await ask(this.#running.get(1) as ChildProcess, ['store', marker])
    await this.run('rm /customer')
    for (const line of blocksOf(page, 'Remove the copies', 'sh')) {
      assert.equal(await this.#searchBackup(), 'found', `before ${line}`)
      await this.run(line)
    }
    assert.equal(await this.#searchBackup(), 'not found')
  }

  /** Stops the service. It must have every acknowledged write, and its stores must not contain the marker. */
  async expectErased(): Promise<void> {
    const acknowledged = this.#outputs.flatMap((output) => output().match(/(?<=^acknowledged )\S+(?=\n)/gm) ?? [])
    for (const child of this.#running.values()) {
      const names = new Set(await ask<string[]>(child, ['list']))
      assert.deepEqual(
        acknowledged.filter((name) => !names.has(name)),
        [],
      )
    }
    assert.equal(await this.#searchBackup(), 'not found')
    await this.stop()
    assert.deepEqual(markedFilesIn(this.folder.at('stores')), [])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.values()].map((child) => stop(child)))
    this.folder[Symbol.dispose]()
  }
}
