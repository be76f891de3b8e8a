/** Plays the orchestrator for a set of replica processes, and checks the ensemble after each change. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { renameSync, writeFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { memberTls } from '../../integration/adapters/certificates.ts'
import { runCli, type Said } from '../../integration/adapters/run-cli.ts'
import type { Bundle } from '../../support/bundle.ts'
import { Children, isRunning, outputOf, startProgram, stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn, portOf } from '../../support/loopback.ts'
import { StallError } from '../../support/stalls.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { Journal } from './journal.ts'
import { type Access, now, patienceMs, type Settings, type StoreSettings, type View } from './settings.ts'

const sourceOf = (program: string): string => `test/interop/bootstrap-lease/${program}.ts`

/** The sources that the fleet's bundle must contain. */
export const fleetPrograms: readonly string[] = ['replica', 'replica-options', 'remote-client'].map(sourceOf)

export interface Features {
  readonly thread?: Settings['thread']
  readonly hasTls?: boolean
  readonly hasClient?: boolean
}

export interface FleetOptions extends Features {
  readonly bundle: Bundle
  readonly store: StoreSettings
  readonly restMs: number
  /** Deletes the lease directly in its store. */
  readonly deleteLease: () => Promise<unknown>
}

export interface Replica {
  readonly process: ChildProcess
  readonly settings: Settings
  readonly output: () => string
  view?: View | undefined
}

/**
 * What became of the ensemble during a stage. `same`: it survived. `first`: a new ensemble has no predecessor.
 * Otherwise, how the previous ensemble ended, and whether the new ensemble kept its data.
 */
export type Outcome = 'same' | 'first' | 'lost, kept' | 'lost, empty' | 'closed, empty'

export interface StageResult {
  readonly title: string
  readonly outcome: string
  /** The longest interval between two turns of the ledger lock. */
  readonly pauseMs: number
}

export class ReplicaFleet implements AsyncDisposable {
  readonly options: FleetOptions
  readonly results: StageResult[] = []
  /** The replicas that formed the ensemble at the end of the last stage. */
  replicas: readonly Replica[] = []
  /** The secret that new replicas get. */
  secret: string = randomUUID()
  readonly #folder = new TempFolder()
  readonly #journal = new Journal(this.#folder.at('journal'))
  readonly #children = new Children()
  readonly #started: Replica[] = []
  readonly #balancer = createServer((socket) => this.#forward(socket))
  #client: Replica | undefined
  #lastView: View | undefined
  #markers: readonly string[] = []

  constructor(options: FleetOptions) {
    this.options = options
    for (const file of ['ca', 'cert', 'key'] as const) writeFileSync(this.#folder.at(file), memberTls[file])
  }

  /** Starts replicas, without waiting for them to join. */
  async start(count: number, secret: string = this.secret): Promise<Replica[]> {
    const replicas: Replica[] = []
    while (replicas.length < count) {
      const [port = 0, clientPort] = await freePorts(2)
      replicas.push(this.#fork('replica', port, this.options.hasClient ? clientPort : undefined, secret))
    }
    this.#started.push(...replicas)
    return replicas
  }

  #fork(program: string, port: number, clientPort: number | undefined, secret: string): Replica {
    const { bundle, store, restMs, thread = false, hasTls = false } = this.options
    const files = { journalFile: this.#folder.at('journal'), accessFile: this.#folder.at(`access-${port}`) }
    const settings: Settings = { store, port, clientPort, secret, thread, hasTls, restMs, ...files }
    writeFileSync(settings.accessFile, '{}')
    const env = { ...process.env, FLEET_SETTINGS: JSON.stringify(settings) }
    const child = startProgram(bundle.programOf(sourceOf(program)), [], {
      env,
      execArgv: ['--no-warnings'],
      silent: true,
    })
    const replica: Replica = { process: this.#children.add(child), settings, output: outputOf(child) }
    child.on('message', (view: View) => {
      replica.view = view
    })
    return replica
  }

  /** Sends a signal to all the replicas at once, and waits until they have exited. */
  async stop(replicas: readonly Replica[], signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    for (const replica of replicas) replica.process.kill(signal)
    await this.until('the replicas exit', () => !replicas.some((replica) => isRunning(replica.process)))
    if (signal === 'SIGTERM') for (const { process, output } of replicas) assert.equal(process.exitCode, 0, output())
  }

  /** Stops the remote client, so that it holds no lock. The end of the current stage starts a new client. */
  async stopClient(): Promise<void> {
    await stop(this.#client?.process, 'SIGTERM')
    this.#client = undefined
  }

  /** Sets the simulated fault between the replicas and the lease's store. */
  setAccess(replicas: readonly Replica[], access: Access): void {
    for (const { settings } of replicas) {
      writeFileSync(`${settings.accessFile}.new`, JSON.stringify(access))
      renameSync(`${settings.accessFile}.new`, settings.accessFile)
    }
  }

  /** Forwards a client connection to the next ready replica, as a Kubernetes Service would. */
  #forward(socket: Socket): void {
    const index = this.#started.findIndex(({ process, view }) => isRunning(process) && view?.isServing)
    const [target] = index === -1 ? [] : this.#started.splice(index, 1)
    if (target === undefined) return void socket.destroy()
    this.#started.push(target)
    pipeline(socket, connect(target.settings.clientPort ?? 0, '127.0.0.1'), socket, () => {})
  }

  async until(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    const deadline = now() + patienceMs
    for (; !(await condition()); await sleep(100)) assert.ok(now() < deadline, `timed out waiting until ${description}`)
  }

  /** Waits until the replicas are a single ensemble with all its voters, and both locks are in use. */
  async untilSettled(replicas: readonly Replica[]): Promise<View> {
    const voters = Math.min(5, replicas.length - ((replicas.length + 1) % 2))
    const isSettled = ({ process, output, view }: Replica): boolean => {
      assert.ok(isRunning(process), `a replica has exited unexpectedly: ${output()}`)
      return view?.isServing === true && view.clusterId === replicas[0]?.view?.clusterId && view.voters === voters
    }
    for (const replica of replicas) replica.view = undefined
    await this.until(`${replicas.length} replicas are one ensemble with ${voters} voters`, () =>
      replicas.every(isSettled),
    )
    const view = replicas[0]?.view as View
    const since = now()
    await this.until('both locks are in use', () => {
      const recent = this.#journal.entries.filter(({ at }) => at > since)
      const isMailing = recent.some((entry) => entry.type === 'held' && entry.lock === 'mailer')
      return isMailing && recent.some(({ type }) => type === 'counted')
    })
    return view
  }

  /** Runs `change`, which resolves with the replicas that remain, and asserts that the outcome is an expected one. */
  async stage(title: string, expected: readonly Outcome[], change: () => Promise<readonly Replica[]>): Promise<void> {
    try {
      const startedAt = now()
      const firstCount = Math.max(0, this.#journal.counts.length - 1)
      this.replicas = await change()
      const view = await this.untilSettled(this.replicas)
      const outcome = this.#outcomeOf(view)
      const hasStalled = this.#journal.entries.some(({ type, at }) => type === 'stalled' && at > startedAt)
      // Stalled replicas can legitimately lose their ensemble. A lock with two holders is never excused.
      if (hasStalled && outcome.startsWith('lost') && !expected.includes(outcome)) {
        this.#journal.assertExclusive()
        throw new StallError(`the machine stalled replicas for over 1 s, and "${title}" ended as "${outcome}"`)
      }
      assert.ok(
        expected.includes(outcome),
        `the outcome is "${outcome}", but "${expected.join('" or "')}" was expected`,
      )
      if (outcome !== 'same' && outcome !== 'first')
        assert.equal(view.predecessor?.clusterId, this.#lastView?.clusterId)
      await this.#checkWithCli(view, outcome === 'same' || outcome === 'lost, kept')
      if (this.options.hasClient) await this.#untilClientCounts()
      this.#journal.assertExclusive()

      // The counter may go back only when the ensemble is replaced.
      const counts = this.#journal.counts.slice(firstCount)
      const steps = counts.slice(1).map((entry, index) => ({ from: counts[index] as typeof entry, to: entry }))
      const repeats = steps.filter(({ from, to }) => to.count <= from.count)
      assert.ok(repeats.length <= (outcome === 'same' ? 0 : 1), `the counter went back: ${JSON.stringify(repeats)}`)
      this.results.push({ title, outcome, pauseMs: Math.max(0, ...steps.map(({ from, to }) => to.at - from.at)) })
      this.#lastView = view
    } catch (cause) {
      if (cause instanceof StallError) throw cause
      throw new Error(`${title}: ${(cause as Error).message}\n${this.#diagnostics()}`, { cause })
    }
  }

  #outcomeOf({ clusterId, predecessor }: View): Outcome {
    if (clusterId === this.#lastView?.clusterId) return 'same'
    if (predecessor === undefined) return 'first'
    return `${predecessor.ending}, ${predecessor.isKept ? 'kept' : 'empty'}` as Outcome
  }

  /** Uses the CLI to check the cluster id and the marker nodes of earlier stages, and to create another marker. */
  async #checkWithCli(view: View, isDataKept: boolean): Promise<void> {
    const { hasTls } = this.options
    const peers = this.replicas.map(({ settings }) => `${hasTls ? 'wss' : 'ws'}://127.0.0.1:${settings.port}`)
    const tlsFlags = hasTls ? ['ca', 'cert', 'key'].flatMap((file) => [`--${file}`, this.#folder.at(file)]) : []
    const environment = { COORD_PEERS: peers.join(','), COORD_SECRET: this.secret }
    // A command is retried, because an election can interrupt it on a loaded machine.
    const cli = async (words: readonly string[], isExpected: (result: Said) => boolean): Promise<string> => {
      let text = ''
      await this.until(`the command "${words.join(' ')}" gives the expected result`, async () => {
        const result = await runCli([...words, ...tlsFlags, '--timeout', '20'], environment, false)
        text = result.text
        return isExpected(result)
      }).catch((error: Error) => assert.fail(`${error.message}: ${text}`))
      return text
    }
    await cli(['status', '--json'], ({ out }) => out.includes(view.clusterId))
    const found = (await cli(['ls', '/'], ({ out }) => /^count$/m.test(out))).match(/^marker-\d+$/gm) ?? []
    assert.deepEqual(found.toSorted(), isDataKept ? this.#markers.toSorted() : [])

    const marker = `marker-${this.results.length}`
    await cli(['create', `/${marker}`], ({ code, error }) => code === 0 || /exists/i.test(error))
    this.#markers = [...found, marker]
    // Once every replica has the marker, any survivor must keep it.
    await this.until('every replica has the marker', () =>
      this.replicas.every((each) => each.view?.markers.includes(marker)),
    )
  }

  /** Waits until the remote client has taken the ledger lock again. Starts the client if necessary. */
  async #untilClientCounts(): Promise<void> {
    if (!this.#balancer.listening) await listenOn(this.#balancer)
    // A remote client listens on no port, so it uses a negative number to identify itself in the journal.
    this.#client ??= this.#fork('remote-client', -1 - this.results.length, portOf(this.#balancer), '')
    const { process, output, settings } = this.#client
    const since = now()
    await this.until('the remote client takes the lock', () => {
      assert.ok(isRunning(process), `the remote client has exited: ${output()}`)
      return this.#journal.entries.some(
        ({ type, port, at }) => type === 'counted' && port === settings.port && at > since,
      )
    })
  }

  #diagnostics(): string {
    const views = this.#started
      .filter(({ process }) => isRunning(process))
      .map(({ settings, view }) => `replica ${settings.port}: ${JSON.stringify(view)}`)
    const messages = this.#journal.entries.flatMap((entry) =>
      entry.type === 'message' ? [`${Math.round(now() - entry.at)} ms ago, replica ${entry.port}: ${entry.text}`] : [],
    )
    return [...views, ...messages.slice(-15)].join('\n')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#children[Symbol.asyncDispose]()
    this.#balancer.close()
    this.#journal[Symbol.dispose]()
    this.#folder[Symbol.dispose]()
  }
}
