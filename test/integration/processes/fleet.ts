/**
 * A fleet of application processes on real sockets, three by default, with the parent's record of acknowledged writes.
 */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { built } from '../../support/bundle.ts'
import { isRunning, startProgram, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../sockets/fixture.ts'

interface Answer {
  readonly done?: string
  readonly error?: string
  readonly acknowledged?: string
  readonly path?: string
  readonly role?: string
  readonly state?: string
  readonly entries?: [string, string][]
  readonly leads?: { readonly id: string; readonly epoch: number }
}

const script = await built('test/integration/processes/app.ts')

export class App {
  readonly #child: ChildProcess
  readonly #fleet: AppFleet
  readonly #waiting: { readonly type: string; resolve(answer: Answer): void }[] = []

  constructor(fleet: AppFleet, script: string) {
    this.#fleet = fleet
    this.#child = startProgram(script)
    this.#child.on('message', (answer: Answer) => {
      if (answer.acknowledged !== undefined) fleet.noteAcknowledged(answer.acknowledged, answer.path as string)
      if (answer.leads !== undefined) fleet.leaders.set(answer.leads.epoch, answer.leads.id)
      const index = this.#waiting.findIndex(({ type }) => type === answer.done)
      if (index !== -1) this.#waiting.splice(index, 1)[0]?.resolve(answer)
    })
  }

  get isRunning(): boolean {
    return isRunning(this.#child)
  }

  async ask(type: string, more: object = {}): Promise<Answer> {
    this.#child.send({ type, ...more })
    const answer = await new Promise<Answer>((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no answer to ${type}`)), 60_000)
      this.#waiting.push({
        type,
        resolve: (found) => {
          clearTimeout(timer)
          resolve(found)
        },
      })
    })
    assert.equal(answer.error, undefined, `${type}: ${answer.error}`)
    return answer
  }

  async kill(): Promise<void> {
    await stop(this.#child)
  }

  /** Shuts down gracefully: the coord closes and the process exits by itself. */
  async end(): Promise<void> {
    if (!this.isRunning) return
    await this.ask('close')
    const exited = once(this.#child, 'exit')
    this.#child.disconnect()
    await exited
    this.#fleet.apps[this.#fleet.apps.indexOf(this)] = undefined
  }
}

/** The store of a fleet: none, LevelDB, or files. */
export type FleetStore = 'none' | 'level' | 'file'

export class AppFleet implements AsyncDisposable {
  readonly acknowledged: Map<string, string> = new Map()
  readonly apps: (App | undefined)[] = []
  /** The member that reported itself as leader in each epoch. */
  readonly leaders: Map<number, string> = new Map()
  /** The longest time between acknowledged writes, in milliseconds. */
  longestGapMs = 0
  readonly size: number
  readonly #store: FleetStore

  #acknowledgedAt: number | undefined
  readonly #directory = new TempFolder()
  #ports: number[] = []

  /** The script that the fleet's processes run. */
  readonly script: string

  constructor(store: FleetStore, size = 3, appScript: string = script) {
    this.#store = store
    this.size = size
    this.script = appScript
  }

  noteAcknowledged(value: string, path: string): void {
    this.acknowledged.set(value, path)
    const now = performance.now()
    if (this.#acknowledgedAt !== undefined) this.longestGapMs = Math.max(this.longestGapMs, now - this.#acknowledgedAt)
    this.#acknowledgedAt = now
  }

  /** The number of leader changes so far. */
  get leaderChanges(): number {
    const ids = [...this.leaders].sort(([a], [b]) => a - b).map(([, id]) => id)
    return ids.filter((id, index) => index > 0 && id !== ids[index - 1]).length
  }

  /** Launches all processes, and starts their writes once all have joined. */
  async start(paceMs = 0): Promise<void> {
    this.#ports = await freePorts(this.size)
    const apps = await Promise.all(this.#ports.map((_, index) => this.launch(index)))
    await Promise.all(apps.map((app) => app.ask('write', { paceMs })))
  }

  /**
   * Launches a process, optionally with `build` instead of the fleet's script. If the process cannot join, it exits and
   * the promise rejects.
   */
  async launch(index: number, build: string = this.script): Promise<App> {
    const app = new App(this, build)
    this.apps[index] = app
    const peers = this.#ports.map((port) => `ws://127.0.0.1:${port}`)
    const store = this.#store
    const dir = store === 'none' ? {} : { store, dir: this.#directory.at(`${index}`) }
    try {
      await app.ask('join', { name: `app-${index}`, port: this.#ports[index], peers, ...dir })
    } catch (error) {
      await app.kill()
      throw error
    }
    return app
  }

  /** Launches a process that writes until it is stopped. `paceMs` is the delay between writes. */
  async launchWriter(index: number, paceMs = 0, build?: string): Promise<void> {
    await (await this.launch(index, build)).ask('write', { paceMs })
  }

  running(): App[] {
    return this.apps.filter((app): app is App => app?.isRunning === true)
  }

  /** Waits until all running members agree on a leader, and returns the leader's index. */
  async leader(): Promise<number> {
    const agreed = async (): Promise<number | undefined> => {
      const running = this.running()
      const roles = await Promise.all(running.map((app) => app.ask('role')))
      const leading = running.filter((_, index) => roles[index]?.role === 'leader')
      const settled = roles.every(({ state, role }) => state === 'connected' && role !== 'looking')
      return leading.length === 1 && settled ? this.apps.indexOf(leading[0]) : undefined
    }
    return until('one leads', agreed, 60_000)
  }

  /** Waits for `count` more acknowledged writes. */
  async progress(count: number): Promise<void> {
    const target = this.acknowledged.size + count
    await until('writes are acknowledged', () => this.acknowledged.size >= target, 60_000)
  }

  /** Checks that every acknowledged write exists exactly once, at its acknowledged path. */
  async check(): Promise<void> {
    await Promise.all(this.running().map((app) => app.ask('stop')))
    const [app] = this.running()
    assert.ok(app !== undefined)
    let failure: unknown
    const list = (): Promise<Answer | undefined> =>
      app.ask('list').catch((error: unknown) => {
        failure = error
        return undefined
      })
    const listed = until('the writes are listed', list, 60_000)
    const { entries = [] } = await listed.catch(() => assert.fail(`the writes cannot be listed: ${String(failure)}`))
    const paths = new Map<string, string>()
    for (const [path, value] of entries) {
      assert.ok(!paths.has(value), `${value} is there twice`)
      paths.set(value, path)
    }
    for (const [value, path] of this.acknowledged) assert.equal(paths.get(value), path, `acknowledged ${value} is lost`)
    assert.ok(this.acknowledged.size > 0)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running().map((app) => app.kill()))
    this.#directory[Symbol.dispose]()
  }
}
