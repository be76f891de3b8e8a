/** Rolls out one change of a configuration, with real sockets and stores, and classifies the outcome. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../../lib/index.ts'
import { archiveOptions } from '../../../released/file-archive.ts'
import { fileLease } from '../../../released/file-lease.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import type { Change, Setup, Stage } from './changes.ts'

/**
 * - `works`: every process serves one ensemble, which has all data.
 * - `fails`: a process fails with a specific error, and at most one ensemble serves.
 * - `warns`: two ensembles serve, or data is missing, and a warning says so. Without a warning, this is `silent`.
 * - `waits`: a process times out or has no quorum.
 * - `harms`: a healthy member that the change did not concern has stopped or lost data.
 */
export type Outcome = 'works' | 'fails' | 'warns' | 'silent' | 'waits' | 'harms'

interface Instance {
  readonly setup: Setup
  readonly abort: AbortController
  readonly db: ClassicLevel | undefined
  joined?: Promise<void>
  coord?: Coord<unknown>
}

const routine = /TWO_VOTERS|EVENT_LOOP|LEAVE_FAILED|DISK_SPACE/
/** The pause between the steps of a rollout. It is longer than a new member needs to become a voter. */
const pauseMs = 4000
const within = <T>(ms: number, promise: Promise<T>): Promise<T | undefined> =>
  Promise.race([promise.catch(() => undefined), sleep(ms, undefined, { ref: false })])

export class Rollout implements AsyncDisposable {
  warnings: string[] = []
  errors: string[] = []
  readonly #change: Change
  readonly #ports: readonly number[]
  readonly #folder = new TempFolder()
  readonly #running = new Map<string, Instance>()
  readonly #written: string[] = []
  #hadTwoHolders = false
  #locks = 0

  constructor(change: Change, ports: readonly number[]) {
    this.#change = change
    this.#ports = ports
    writeFileSync(this.#folder.at('peers'), this.#urlsOf('012').join('\n'))
  }

  /** `printed` collects the warnings of the whole process. */
  async run(printed: readonly string[]): Promise<Outcome> {
    const { stages, rolling = false, from = 0, writes } = this.#change
    for (const [index, stage] of stages.entries()) {
      await this.#deploy(stage, rolling && index > 0)
      if (index === from) assert.deepEqual(this.errors, [])
      if (index < stages.length - 1 && (index === from || writes)) await this.#write(index)
    }
    this.warnings.push(...printed.filter((text) => text.includes(this.#folder.path) && !routine.test(text)))
    return this.#classify()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((machine) => this.#stop(machine)))
    this.#folder[Symbol.dispose]()
  }

  async #deploy(stage: Stage, isRolling: boolean): Promise<void> {
    this.warnings = []
    this.errors = []
    this.#hadTwoHolders = false
    const machines = [...new Set([...Object.keys(stage), ...this.#running.keys()])]
    const changed = machines.filter((machine) => !isDeepStrictEqual(this.#running.get(machine)?.setup, stage[machine]))
    if (!isRolling) await Promise.all(changed.map((machine) => this.#stop(machine)))
    for (const machine of changed) {
      await this.#stop(machine)
      const setup = stage[machine]
      const joined = setup && this.#start(machine, setup)
      if (!isRolling) continue
      // The rollout continues even if the process cannot become ready until the next one has changed.
      if (joined !== undefined) await within(10_000, joined)
      await sleep(pauseMs)
      if (!this.#change.separate && (await this.#survey(1000)).holders > 1) this.#hadTwoHolders = true
    }
    await Promise.all([...this.#running.values()].map(async ({ joined }) => joined))
    if (Object.values(stage).some(({ listen }) => listen)) await sleep(pauseMs)
  }

  async #write(stage: number): Promise<void> {
    const { volatile, own } = this.#change
    for (const [machine, { coord = assert.fail(this.errors.join()) }] of this.#running) {
      await coord.create(`/data-${stage}-${machine}`, 1)
      if (!volatile && (!own || machine === '0')) this.#written.push(`data-${stage}-${machine}`)
    }
    if (stage === 0) await [...this.#running.values()].at(-1)?.coord?.exportSnapshot(this.#folder.at('backup'))
  }

  async #classify(): Promise<Outcome> {
    const { healthy = '', from = 0 } = this.#change
    const { nodes, holders } = await this.#survey(20_000)
    if (healthy.split('').some((machine) => !nodes.get(machine)?.includes(`data-${from}-${machine}`))) return 'harms'
    if (holders <= 1 && this.errors.some((error) => !error.includes('COORD_TIMEOUT'))) return 'fails'
    const isMissing = [...nodes.values()].some((names) => this.#written.some((name) => !names.includes(name)))
    if (isMissing || this.#hadTwoHolders || holders > 1)
      return this.warnings.length + this.errors.length > 0 ? 'warns' : 'silent'
    return nodes.size < this.#running.size ? 'waits' : 'works'
  }

  /** Requests one lock in every process. Returns the number of holders, and the nodes of each process that serves. */
  async #survey(timeoutMs: number): Promise<{ holders: number; nodes: Map<string, readonly string[]> }> {
    const path = `/locks/${this.#locks++}`
    const nodes = new Map<string, readonly string[]>()
    const request = async (machine: string, coord: Coord<unknown>) => {
      const lock = await coord.tryLock(path)
      nodes.set(machine, (await coord.getChildren('/')).children)
      return lock
    }
    const locks = await Promise.all(
      [...this.#running].map(async ([machine, { coord }]) => coord && within(timeoutMs, request(machine, coord))),
    )
    const holders = locks.filter((lock) => lock?.held).length
    await Promise.all(locks.map(async (lock) => lock && within(timeoutMs, lock.release())))
    return { holders, nodes }
  }

  #start(machine: string, setup: Setup): Promise<void> {
    const directory = this.#folder.at(`${setup.disk ?? 'disk'}${machine}`)
    const db = setup.store === 'level' ? new ClassicLevel(directory) : undefined
    const instance: Instance = { setup, abort: new AbortController(), db }
    const { signal } = instance.abort
    const data =
      setup.store === 'share' ? { share: directory } : setup.store && { storage: db ?? new FileStorage(directory) }
    instance.joined = joinEnsemble({ ...this.#optionsOf(machine, setup), ...data, signal }).then(
      (coord) => {
        instance.coord = coord
        coord.member.on('warning', (message, code) => {
          const list = code === 'COORD_WARN_MEMBER_STOPPED' ? this.errors : this.warnings
          if (!routine.test(code)) list.push(`${machine} ${code}: ${message}`)
        })
      },
      (error) => {
        if (!signal.aborted) this.errors.push(`${machine} ${error.code}: ${error.message}`)
      },
    )
    this.#running.set(machine, instance)
    return instance.joined
  }

  #optionsOf(machine: string, setup: Setup): JoinOptions {
    const { name = 'm', store, listen, peers, lease, archive, secret, thread, restore } = setup
    const folder = this.#folder
    const sources: Record<string, JoinOptions['peers']> = {
      file: { file: folder.at('peers') },
      dns: { dns: 'localhost', port: this.#ports[0] },
      empty: [''],
    }
    return {
      valueEncoding: 'json',
      joinTimeoutMs: 40_000,
      onWaiting: () => {},
      ...(store === undefined && { storage: 'memory' }),
      ...(name !== '' && (store !== 'share' || listen) && { name: `${name}${machine}` }),
      ...(listen && { listen: { port: this.#ports[Number(machine)] as number } }),
      ...(peers && { peers: /^\d+$/.test(peers) ? this.#urlsOf(peers) : sources[peers] }),
      ...(lease && { bootstrap: fileLease(folder.at(`lease-${lease}`)), replaceAfterMs: 6000 }),
      ...(archive && { archive: archiveOptions(folder.at(`archive-${archive}`)).archive }),
      ...(secret && { secret: secret.repeat(32) }),
      ...(thread && { thread }),
      ...(restore && { restoreFrom: folder.at('backup') }),
    }
  }

  #urlsOf(machines: string): string[] {
    return machines.split('').map((machine) => `ws://127.0.0.1:${this.#ports[Number(machine)]}`)
  }

  async #stop(machine: string): Promise<void> {
    const instance = this.#running.get(machine)
    this.#running.delete(machine)
    if (instance?.coord === undefined) instance?.abort.abort()
    await instance?.joined
    await instance?.coord?.close()
    await instance?.db?.close()
  }
}
