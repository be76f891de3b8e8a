/**
 * While the main thread's event loop is stalled, requeues the jobs that are assigned to this process but have not
 * started. The guard registry determines which jobs have started (shared-guard.ts).
 *
 * During the stall, the process's workers are marked as draining, so they receive no more jobs. If the process is a
 * master candidate in the `workers` recipe, its election node is deleted, so that another master assigns the tasks.
 */

import { canDecide } from '../../api/recipe-context.ts'
import { allSettled } from '../../base/all-settled.ts'
import { hasCode } from '../../base/errors.ts'
import type { Coord } from '../../coord/coord.ts'
import { encodeReport } from '../../core/jobs/records/reports.ts'
import type { Clock } from '../../ports/clock.ts'
import type { GuardListener, GuardRegistry, NodeId } from './guard-registry.ts'
import type { MainClock } from './main-clock.ts'

/** How long the main thread's event loop may stall before its unstarted jobs are requeued. */
const stallThresholdMs = 2000
const pollIntervalMs = 1000
/** The maximum number of jobs requeued in one operation. */
const batchMax = 100

/**
 * Matches the path of a job worker's inbox, the parent znode of the jobs assigned to that worker. Each job worker
 * registers its inbox path with the member's thread, which uses the pattern to discover the workers in this process.
 */
const inboxPattern = /^(.*)\/inbox\/([^/]+)$/
/**
 * Matches the path of a candidate's znode in the master election of the `workers` recipe. The elected master assigns
 * tasks to the workers.
 */
const masterPattern = /\/masters\/[\da-f]{32}-\d{10,}$/

interface DrainedWorker {
  readonly path: string
  readonly data: Uint8Array | undefined
  readonly version: number
}

type Session = ReturnType<Coord<unknown>['recipeContext']>['session']

export class StalledJobRequeuer implements GuardListener {
  readonly #coord: Promise<Coord<unknown> | undefined>
  readonly #main: Pick<MainClock, 'hasTurned'>
  readonly #clock: Clock
  readonly #guards: GuardRegistry
  readonly #inboxes = new Set<string>()
  readonly #masters = new Set<string>()
  /**
   * The original registration records of the workers that were marked as draining, by inbox path. They are restored
   * after the stall.
   */
  readonly #drained = new Map<string, DrainedWorker>()
  #isPolling = false

  constructor(
    coord: Promise<Coord<unknown> | undefined>,
    main: Pick<MainClock, 'hasTurned'>,
    clock: Clock,
    guards: GuardRegistry,
  ) {
    this.#guards = guards
    this.#coord = coord
    this.#main = main
    this.#clock = clock
  }

  onGuard(node: NodeId): void {
    if (node.czxid === 0n && inboxPattern.test(node.path)) this.#inboxes.add(node.path)
    else if (masterPattern.test(node.path)) this.#masters.add(node.path)
    else return
    if (this.#isPolling) return
    this.#isPolling = true
    this.#schedulePoll()
  }

  onUnguard(path: string): void {
    this.#inboxes.delete(path)
    this.#masters.delete(path)
  }

  #schedulePoll(): void {
    this.#clock.setTimer(pollIntervalMs, () => {
      void this.#poll().then(() => {
        this.#isPolling = this.#inboxes.size + this.#masters.size + this.#drained.size > 0
        if (this.#isPolling) this.#schedulePoll()
      })
    })
  }

  /**
   * Drains the workers during a stall, and restores them afterwards. Never rejects: failed operations are retried on
   * the next poll.
   */
  async #poll(): Promise<void> {
    const isStalled = !this.#main.hasTurned(stallThresholdMs)
    const session = (await this.#coord)?.recipeContext().session
    if (session === undefined) return
    if (isStalled) await allSettled([...this.#masters].map((path) => session.delete(path)))
    if (!canDecide(session)) return
    const changes = isStalled
      ? [...this.#inboxes].map((inbox) => this.#drain(session, inbox))
      : [...this.#drained].map(([inbox, before]) => this.#undrain(session, inbox, before))
    await allSettled(changes)
  }

  async #drain(session: Session, inbox: string): Promise<void> {
    const [, root = '', id = ''] = inboxPattern.exec(inbox) ?? []
    const path = `${root}/workers/${id}`
    if (!this.#drained.has(inbox)) {
      const { data, stat } = await session.getData(path)
      // Pad the worker's registration record to its previous size, because writes that change a node's size are
      // rejected while a quota is exceeded.
      const json = JSON.stringify({ ...recordIn(data), isDraining: true })
      const record = new TextEncoder().encode(
        json + ' '.repeat(Math.max(0, (data?.length ?? 0) - Buffer.byteLength(json))),
      )
      const { version } = await session.setData(path, record, { version: stat.version })
      this.#drained.set(inbox, { path, data, version })
    }
    const { children } = await session.getChildren(inbox)
    const waiting = children.filter((name) => !this.#guards.hasStarted(`${inbox}/${name}`)).slice(0, batchMax)
    const found = await Promise.all(waiting.map((name) => session.exists(`${inbox}/${name}`)))
    if (this.#main.hasTurned(stallThresholdMs) || !this.#inboxes.has(inbox)) return
    const end = waiting.flatMap((name, index) => {
      const token = found[index]?.czxid
      if (token === undefined || !this.#guards.tryRevoke({ path: `${inbox}/${name}`, czxid: token })) return []
      return [encodeReport({ name, token }, { outcome: 'back' })]
    })
    if (end.length > 0) await session.decide(root, { of: 'jobs', add: [], worker: id, end })
  }

  async #undrain(session: Session, inbox: string, { path, data, version }: DrainedWorker): Promise<void> {
    try {
      await session.setData(path, data, { version })
    } catch (error) {
      // There is nothing to restore if the worker has since rewritten its record or has left.
      if (!hasCode(error, 'COORD_BAD_VERSION', 'COORD_NO_NODE')) throw error
    }
    this.#drained.delete(inbox)
  }
}

function recordIn(data: Uint8Array | undefined): object {
  return Object(JSON.parse(new TextDecoder().decode(data))) as object
}
