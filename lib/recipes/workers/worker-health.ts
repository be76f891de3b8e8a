/**
 * Keeps a broken worker from using up the attempts of a backlog. Such a worker fails at once, so it is free again at
 * once, and is assigned nearly every retry while the healthy workers are busy.
 *
 * A worker that keeps failing marks its inbox. As long as another worker has no mark, it returns retries without
 * running them. It still runs all new work, because the failures may be the fault of the work and not of the worker.
 */
import type { RecipeContext, RecipeSession } from '../../api/recipe-context.ts'
import { backoffMaxMs } from '../../core/jobs/records/run-record.ts'
import { listChildren, readChildren } from '../common/parents.ts'
import { nameOf } from '../common/paths.ts'
import { retryThroughOutages } from '../common/retries.ts'
import { failing } from './inboxes.ts'
import { type WorkersPaths, workerOf } from './workers-tree.ts'

/** After this many failed runs in a row, a worker is suspected of being broken. */
const failuresMax = 10
/** How long the state of the other workers is cached. */
const peersKeptMs = 1000
/** The shortest time between two retries with which a suspected worker tests whether it has recovered. */
const trialMs = { any: 1000, ofLastAttempt: 60_000 } as const

/** The delay of a returned retry if a healthy worker has room, and its shortest delay otherwise. */
const delayMs = { ifFree: 250, ifBusy: 1000 } as const

/** Another worker that has no mark, and is not draining. */
interface HealthyPeer {
  readonly id: string
  readonly hasRoom: boolean
}

export interface Retry {
  readonly isLastAttempt: boolean
  /** For how long the work has been failing, at most. */
  readonly ageMs: number
  /** The ids of the workers that are known to have failed the work. */
  readonly failedOn: readonly string[]
}

export class WorkerHealth {
  readonly #context: RecipeContext
  readonly #paths: Pick<WorkersPaths, 'workers' | 'inbox'>
  #failures = 0
  /** The path of the inbox that has the mark. The worker gets a new inbox with each session. */
  #marked: string | undefined
  #peers: { readonly readAt: number; readonly healthy: Promise<readonly HealthyPeer[]> } | undefined
  /** Whether the other workers were failing too, when this one last checked. */
  #isExcused = false
  /** Set while the worker returns retries. */
  #suspicion: { readonly since: number; triedAt: number } | undefined

  constructor(context: RecipeContext, paths: Pick<WorkersPaths, 'workers' | 'inbox'>) {
    this.#context = context
    this.#paths = paths
  }

  get isSuspect(): boolean {
    return this.#failures >= failuresMax
  }

  noteFailure(session: RecipeSession, inbox: string): void {
    this.#failures += 1
    if (!this.isSuspect || this.#marked === inbox) return
    this.#marked = inbox
    this.#writeMark(session, inbox)
  }

  noteSuccess(session: RecipeSession, inbox: string): void {
    this.#clear()
    if (this.#marked !== inbox) return
    this.#marked = undefined
    this.#writeMark(session, inbox)
  }

  /** Resolves with the delay of a retry that the worker must return, or with undefined if it may run. Never rejects. */
  async delayOf(session: RecipeSession, inbox: string, retry: Retry): Promise<number | undefined> {
    const { isLastAttempt, ageMs, failedOn } = retry
    const now = this.#context.clock.now()
    if (this.#peers === undefined || now - this.#peers.readAt >= peersKeptMs)
      this.#peers = { readAt: now, healthy: this.#readPeers(session, nameOf(inbox)).catch(() => []) }
    const healthy = await this.#peers.healthy
    if (healthy.length === 0) {
      this.#isExcused = this.isSuspect
      return undefined
    }
    // Another worker has recovered from a shared outage, so this one has probably recovered too.
    if (this.#isExcused) this.#clear()
    const untried = healthy.filter(({ id }) => !failedOn.includes(id))
    if (!this.isSuspect || untried.length === 0) return undefined
    this.#suspicion ??= { since: now, triedAt: now }
    // The other workers may be stuck, and there may be no new work. The trials become rarer as the failures go on. A
    // last attempt must wait longer, so that it is risked only if no other retry has come along.
    const { since, triedAt } = this.#suspicion
    const lastedMs = triedAt - since
    const waitMs = isLastAttempt ? Math.max(trialMs.ofLastAttempt, 2 * lastedMs) : Math.max(trialMs.any, lastedMs / 2)
    if (now - triedAt >= waitMs) {
      this.#suspicion.triedAt = now
      return undefined
    }
    if (untried.some(({ hasRoom }) => hasRoom)) return delayMs.ifFree
    // The delay grows like a backoff, so that a backlog of retries does not keep this worker from new work.
    return Math.min(Math.max(delayMs.ifBusy, Math.min(ageMs, now - since) / 2), backoffMaxMs)
  }

  /** A repeated write has the current state, so that it cannot undo a later one. */
  #writeMark(session: RecipeSession, inbox: string): void {
    const write = (): Promise<unknown> => session.setData(inbox, this.#marked === inbox ? failing : undefined)
    // Never rejects.
    void retryThroughOutages(this.#context, session, write)
  }

  #clear(): void {
    this.#failures = 0
    this.#isExcused = false
    this.#suspicion = undefined
  }

  async #readPeers(session: RecipeSession, own: string): Promise<readonly HealthyPeer[]> {
    const { workers, inbox } = this.#paths
    const ids = await listChildren(session, workers)
    const [registrations, inboxes] = await Promise.all([
      readChildren(session, workers, ids),
      readChildren(session, inbox, ids),
    ])
    const unmarked = inboxes.filter(({ data }) => data?.[0] !== failing[0])
    const loads = new Map(unmarked.map(({ name, stat }) => [name, stat.numChildren]))
    // If an ACL or a quota rejects the marks, workers that all fail would wait for each other.
    if (loads.has(own)) return []
    return registrations.flatMap(({ name, data, stat }) => {
      const [load, { capacity, isDraining }] = [loads.get(name), workerOf(data, stat)]
      return load === undefined || isDraining ? [] : [{ id: name, hasRoom: load < capacity }]
    })
  }
}
