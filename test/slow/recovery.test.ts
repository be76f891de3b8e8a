/** The ways out of docs/OPERATIONS.md for ensembles that cannot go on by themselves: real processes, and the commands of an operator. */
import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Said } from '../adapters/run-cli.ts'
import { runCli } from '../adapters/run-cli.ts'
import { built } from '../bundle.ts'
import { ask, kill } from '../children.ts'
import { freePorts } from '../free-ports.ts'

const app = await built('test/slow/recovered-app.ts')
const names = ['orders-1', 'orders-2', 'orders-3']

class Host {
  readonly folder = mkdtempSync(join(tmpdir(), 'embedded-coord-recovery-'))
  readonly #processes = new Map<string, ChildProcess>()
  readonly #ports: readonly number[]
  readonly #environment: NodeJS.ProcessEnv

  constructor(ports: readonly number[]) {
    this.#ports = ports
    const PEERS = ports.map((port) => `ws://127.0.0.1:${port}`).join()
    this.#environment = { ...process.env, PEERS, COORD_SECRET: 'of the test' }
  }

  /** `isDurable`: with a store in a folder of its own. */
  async start(name: string, isDurable: boolean, more: NodeJS.ProcessEnv = {}): Promise<void> {
    const PORT = `${this.#ports[names.indexOf(name)]}`
    const store = isDurable ? { DIRECTORY: join(this.folder, name) } : {}
    const env = { ...this.#environment, NAME: name, PORT, ...store, ...more }
    const child = fork(app, { env, execArgv: [] })
    this.#processes.set(name, child)
    await once(child, 'message')
  }

  async kill(name: string, losesDisk = false): Promise<void> {
    const child = this.#processes.get(name)
    this.#processes.delete(name)
    if (child !== undefined) await kill(child)
    if (losesDisk) rmSync(join(this.folder, name), { recursive: true, force: true })
  }

  async diverge(name: string): Promise<void> {
    await ask(this.#processes.get(name) as ChildProcess, 'diverge')
  }

  cli(...words: readonly string[]): Promise<Said> {
    return runCli(words, this.#environment)
  }

  /** Repeats a command until its output matches. */
  async until(expected: RegExp, ...words: readonly string[]): Promise<void> {
    const end = Date.now() + 90_000
    for (;;) {
      const { text } = await this.cli(...words)
      if (expected.test(text)) return
      assert.ok(Date.now() < end, `${words.join(' ')}: ${text}`)
      await new Promise((resolve) => setTimeout(resolve, 200))
    }
  }

  /** As the page says: stop all, empty the stores, start all founders, one of them with the file and a store. */
  async restore(file: string): Promise<void> {
    for (const name of names) await this.kill(name, true)
    await Promise.all(names.map((name, index) => this.start(name, true, index === 0 ? { FILE: file } : {})))
    await this.until(/a quorum serves/, 'status')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of names) await this.kill(name)
    rmSync(this.folder, { recursive: true, force: true })
  }
}

async function ensemble(isDurable: boolean): Promise<Host> {
  const host = new Host(await freePorts(3))
  await Promise.all(names.map((name) => host.start(name, isDurable)))
  await host.until(/a quorum serves/, 'status')
  assert.equal((await host.cli('create', '/config', 'old')).code, 0)
  return host
}

describe('recovery as docs/OPERATIONS.md describes it', () => {
  it('two members that differ, when the third is lost: the trusted state is saved and restored', async () => {
    await using host = await ensemble(false)
    await host.kill('orders-3')
    await host.until(/a quorum serves/, 'status')
    await host.diverge('orders-2')
    await host.cli('set', '/config', 'new')
    await host.until(/disagree about the state.*restore the one/s, 'why', 'orders-1')
    assert.equal((await host.cli('status')).code, 2)
    const [trusted, wrong] = [join(host.folder, 'trusted'), join(host.folder, 'wrong')]
    for (const [file, name] of [
      [trusted, 'orders-1'],
      [wrong, 'orders-2'],
    ] as const) {
      const saved = await host.cli('snapshot', file, name)
      assert.equal(saved.code, 0, saved.text)
    }
    assert.notEqual((await host.cli('verify', trusted)).text, (await host.cli('verify', wrong)).text)
    await host.restore(trusted)
    assert.match((await host.cli('get', '/config')).text, /new/)
    assert.equal((await host.cli('get', '/wrong')).code, 3)
  }).timeout(300_000)

  for (const isDurable of [false, true]) {
    const what = isDurable ? 'that lost its disks' : 'in memory that restarted'
    it(`a majority ${what}: what the survivor has is saved and restored`, async () => {
      await using host = await ensemble(isDurable)
      const lost = ['orders-2', 'orders-3']
      await Promise.all(lost.map((name) => host.kill(name, true)))
      await Promise.all(lost.map((name) => host.start(name, isDurable)))
      await host.until(/majority of the voters restarted without their data/, 'why', 'orders-1')
      const file = join(host.folder, 'saved')
      const saved = await host.cli('snapshot', file, 'orders-1')
      assert.equal(saved.code, 0, saved.text)
      await host.restore(file)
      assert.match((await host.cli('get', '/config')).text, /old/)
    }).timeout(300_000)
  }

  it('one member whose disk was replaced: it takes its seat again by itself', async () => {
    await using host = await ensemble(true)
    await host.kill('orders-2', true)
    await host.start('orders-2', true)
    await host.until(/yes|quorum/, 'can-stop', 'orders-3')
    let isQuorum = false
    for (let tries = 0; tries < 200 && !isQuorum; tries += 1)
      isQuorum = (await host.cli('can-stop', 'orders-3')).code === 0
    assert.ok(isQuorum)
    await host.kill('orders-3')
    await host.until(/old/, 'get', '/config')
  }).timeout(300_000)
})
