/**
 * What a run does to its own job. Its replacement does nothing if another caller has cancelled or replaced the job
 * meanwhile (core/jobs/step-handover.ts). The run's outcome is recorded only after these calls have settled, so one that
 * is not awaited cannot mistake that outcome for a cancellation.
 */
import type { RecipeContext } from '../../api/recipe-context.ts'
import { CoordError, ignoring } from '../../base/errors.ts'
import { keyIn, withHandover } from '../../core/jobs/records/step-records.ts'
import { readNode } from '../common/nodes.ts'
import { below, nameOf, parentOf } from '../common/paths.ts'
import { retryAcrossSessions } from '../common/retries.ts'
import { lostError } from '../locks/held.ts'
import type { Submitted } from './job-writes.ts'

/**
 * Where in a run a replacement comes from. With `run`, it may be the function or any step. With `client`, it may also be
 * other code that uses the run's client.
 */
export type Origin = 'step signal' | 'step' | 'function' | 'run' | 'client'

export type Submit = (data: Uint8Array, replaces: boolean) => Promise<Submitted>

interface Replacement {
  readonly context: RecipeContext
  readonly data: Uint8Array
  readonly signal: AbortSignal | undefined
  readonly submit: Submit
}

interface Steps {
  isExecuting(step: string): boolean
  /** Returns the positions of the events that the run has read, and holds it still until `endReplacement`. */
  beginReplacement(origin: Origin): readonly number[]
  /** `outcome` is undefined if the submission has failed. */
  endReplacement(outcome: string | undefined): void
}

interface Run {
  readonly key: string
  /** The path of the assignment. */
  readonly absolute: string
  stop(): void
}

/** A job's key. Undefined stands for the run's own cancellation, and null for a cancellation whose outcome is unknown. */
type Key = string | undefined | null

/**
 * The keys that the job may have, oldest first. There are several after calls whose outcome is unknown, and a key can be
 * dropped only once the job is known not to have it.
 */
type Keys = readonly Key[]

export class OwnJob {
  /** The absolute path of the job's node. */
  readonly path: string
  /** Set from the run's first durable call. */
  steps: Steps | undefined
  readonly #owner: object
  readonly #run: Run
  /** Resolves after the run's calls so far. */
  #keys: Promise<Keys> | undefined

  constructor(context: RecipeContext, path: string, run: Run) {
    this.path = path
    this.#owner = context.rootOwner
    this.#run = run
  }

  /** Resolves once the run's calls so far have settled, and never rejects. Undefined if it has made none. */
  get settled(): Promise<unknown> | undefined {
    return this.#keys
  }

  /** Notes the run's own `cancel()`. If that removes the job, the run may submit it again. */
  noteCancellation(isRemoved: Promise<boolean>): void {
    const before = this.#keys ?? [this.#run.key]
    this.#keys = isRemoved.then(
      (isGone) => (isGone ? [undefined] : before),
      (error) => keysAfterError(before, null, error),
    )
  }

  /** Sends a replacement after the run's earlier calls. A late one ends a run with steps, and rejects. */
  async replace(replacement: Replacement, origin: Origin): Promise<Submitted> {
    const { steps } = this
    const read = steps?.beginReplacement(origin) ?? []
    // The next call skips these keys. Calls with a time limit might otherwise never reach the job's key.
    const ruledOut = new Set<Key>()
    const send = async (keys: Keys): Promise<Submitted | undefined> => {
      let submitted: Submitted | undefined
      for (const key of keys) {
        submitted = await this.#send(replacement, key, read, origin)
        if (submitted?.outcome !== 'lost' && submitted?.outcome !== 'known') break
        if (typeof key === 'string') ruledOut.add(key)
      }
      return submitted
    }
    const before = this.#keys ?? [this.#run.key]
    const sent = before instanceof Promise ? before.then(send) : send(before)
    this.#keys = sent.then(
      (submitted) =>
        submitted?.outcome === 'replaced' || submitted?.outcome === 'new' ? [keyIn(replacement.data)] : before,
      async (error) =>
        (await keysAfterError(before, keyIn(replacement.data), error)).filter((key) => !ruledOut.has(key)),
    )
    let submitted: Submitted | undefined
    try {
      submitted = await sent
      if (submitted === undefined) return await replacement.submit(replacement.data, true)
      if (submitted.outcome !== 'lost') return submitted
      if (steps === undefined) return { ...submitted, outcome: 'known' }
      this.#run.stop()
      throw lostError(this.path)
    } finally {
      steps?.endReplacement(submitted?.outcome)
    }
  }

  /** Resolves with undefined, and sends nothing, if the replacement is meant for another ensemble. */
  async #send(
    replacement: Replacement,
    key: Key,
    read: readonly number[],
    origin: Origin,
  ): Promise<Submitted | undefined> {
    const { context, data, submit } = replacement
    if (typeof key !== 'string') {
      // The cancellation aborts a step's signal, though perhaps not yet.
      if (origin === 'step signal') return { czxid: 0n, outcome: 'lost' }
      // If the cancellation has not been applied, an existing job may be another caller's edit.
      return submit(data, key === undefined)
    }
    if (context.rootOwner !== this.#owner && !(await this.#isSameEnsemble(replacement, key))) return undefined
    const isOwn = origin !== 'client' || undefined
    const submitted = await submit(withHandover(data, { key, read: key === this.#run.key ? read : [], isOwn }), true)
    if (submitted.outcome !== 'lost' || this.steps !== undefined) return submitted
    // Nobody has cancelled a job that has failed permanently, for example because this run has timed out.
    const deadLetter = below(below(parentOf(parentOf(this.path)), 'failed'), nameOf(this.path))
    return keyIn((await readNow(replacement, deadLetter))?.data) === key ? submit(data, false) : submitted
  }

  /** Whether another client sees the run's job or its worker. A job of another ensemble may have the same path. */
  async #isSameEnsemble(replacement: Replacement, key: string): Promise<boolean> {
    const [job, inbox] = await Promise.all(
      [this.path, parentOf(this.#run.absolute)].map((path) => readNow(replacement, path)),
    )
    return inbox !== undefined || keyIn(job?.data) === key
  }
}

async function keysAfterError(before: Keys | Promise<Keys>, key: Key, error: unknown): Promise<Keys> {
  return error instanceof CoordError && error.notApplied ? before : [...(await before), key]
}

function readNow({ context, signal }: Replacement, path: string): ReturnType<typeof readNode> {
  return retryAcrossSessions(context, signal, async (session) => {
    await session.sync('/', { signal })
    return readNode(session, path, { signal }).catch(ignoring('COORD_NO_AUTH'))
  })
}
