/** Runs one situation with one interruption at one step, and checks the invariants that hold for every call. */

import { getEventListeners } from 'node:events'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { promiseHooks } from 'node:v8'
import { OpenHandles } from '../../../../lib/api/open-handles.ts'
import type { RecipeContext } from '../../../../lib/api/recipe-context.ts'
import type { WaitOptions } from '../../../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../../../lib/index.ts'
import type { Timer } from '../../../../lib/ports/clock.ts'
import { replaced } from '../../../support/system-faults.ts'
import { uncaughtDuring } from '../../../support/uncaught.ts'
import { allowed } from './exceptions.ts'
import { type Interruption, planted, type Step } from './interruptions.ts'
import type { Stage } from './stage.ts'

export interface Scene {
  /** The client that makes the call and is interrupted. */
  readonly a: Client
  /** A client in another process, with the same namespace. */
  readonly b: Client
  readonly fault: Interruption
  /** Wraps a callback of `a`, so that each of its calls is a step. */
  readonly callback: <A extends unknown[]>(fn: (...args: A) => unknown) => (...args: A) => unknown
  readonly sleep: (ms: number) => Promise<void>
  /** Records a problem. It does not throw, because a recipe would catch the error of a callback. */
  readonly expect: (isRight: unknown, problem: string) => void
}

export interface Outcome<T> {
  /** `done`, or the error's code. */
  readonly code: string
  readonly value?: T
  readonly notApplied?: boolean | undefined
}

export interface Plan<T> {
  /** The options of `call`. `wait` means both `signal` and `timeoutMs`, and that the call outlasts an outage. */
  readonly takes?: 'wait' | 'signal' | undefined
  call(options: WaitOptions): Promise<T>
  /** Ends the call's reason to wait, after `grantMs`. */
  readonly grant?: (() => unknown) | undefined
  /** Concurrent calls, each of which is a further interruption. */
  readonly rivals?: Readonly<Record<string, () => unknown>>
  /** Gives up the call's result. */
  end?(value: T | undefined): unknown
  /** Whether `end` must precede the end of a rival, which waits for the same resource. */
  readonly blocksRivals?: boolean
  /** Checks the recipe's own invariants, through `b`. */
  check?(outcome: Outcome<T>): unknown
  /** Whether the situation stores persistent nodes. */
  readonly stores?: boolean
  readonly mayOverrun?: () => boolean
  readonly mayFailInOutage?: boolean
  readonly mayLeaveSession?: boolean
}

export type Situation<T = unknown> = (scene: Scene) => Plan<T> | Promise<Plan<T>>

const grantMs = 16
/** Only the start of a longer call is interrupted. */
const stepsMsMax = 60

const codeIn = (error: unknown): string => (error as { code?: string }).code ?? String(error)

export class Trial {
  readonly problems: Set<string> = new Set()
  /** The steps of the call. They are complete only in a trial without an interruption. */
  readonly steps: Step[] = []
  plan!: Plan<unknown>
  readonly #stage: Stage
  readonly #fault: Interruption
  readonly #step: Step | undefined
  readonly #root: Client
  readonly #a: Client
  readonly #timers = new Set<Timer>()
  readonly #controller = new AbortController()
  readonly #counts = { turns: 0, callbacks: 0, continuations: 0 }
  #isRunning = false
  #interruption: Promise<unknown> | undefined
  #dueAt = Number.POSITIVE_INFINITY

  constructor(stage: Stage, fault: Interruption = {}, step?: Step) {
    this.#stage = stage
    this.#fault = fault
    this.#step = step
    this.#root = stage.connect(fault.requestTimeoutMs ?? 2000, () => this.#onTurn(), this.#timers)
    this.#a = this.#root.namespace(`/t${stage.trials++}`)
  }

  async run(situation: Situation): Promise<void> {
    const onUncaught = (error: unknown): void => this.#expect(error === planted, `uncaught: ${codeIn(error)}`)
    const uncaught = await uncaughtDuring(0, async () => {
      process.on('unhandledRejection', onUncaught)
      await this.#run(situation).catch((error: Error) => this.problems.add(error.message))
      await nextTurn()
      process.off('unhandledRejection', onUncaught)
    })
    uncaught.forEach(onUncaught)
  }

  async #run(situation: Situation): Promise<void> {
    const { fleet, other } = this.#stage
    const [fault, root, a] = [this.#fault, this.#root, this.#a]
    await this.#within(
      'the start',
      root.create(a.recipeContext().root).then(() => other.sync()),
    )
    const b = other.namespace(a.recipeContext().root)
    const findLeftovers = this.#watchLeftovers()
    const sleep = (ms: number): Promise<void> => fleet.sleep(ms)
    const scene = { a, b, fault, sleep, callback: this.#callback, expect: this.#expect }
    const plan = await this.#within('the preparation', situation(scene))
    this.plan = plan
    await fleet.advance(5)

    const called = this.#call()
    const granted = plan.grant && sleep(grantMs).then(plan.grant)
    const reached = this.#step?.kind === 'ms' ? sleep(this.#step.at).then(() => this.#interrupt()) : undefined
    const outcome = await called
    this.#expect(this.#expectedCodes().includes(outcome.code), `rejects with ${outcome.code}`)
    await this.#within('the step', reached)
    const endsFirst = fault.rival !== undefined && plan.blocksRivals
    if (endsFirst) await this.#within('the release', plan.end?.(outcome.value))
    await this.#within('the interruption', this.#interruption, 30_000)
    await this.#within("the other process's call", granted, 30_000)
    if (fault.outage) await this.#advanceUntil(100, 15_000, () => ['connected', 'closed'].includes(root.state))
    if (!fault.hangs && !endsFirst) await this.#within('closing the handle', plan.end?.(outcome.value), 15_000)

    // Closing the client would hide the leftovers.
    await this.#advanceUntil(30, fault.outage ? 13_000 : 3000, () => findLeftovers().length === 0)
    for (const name of findLeftovers()) this.problems.add(`leaves ${name}`)
    await this.#within(
      'the next caller',
      b.sync().then(() => plan.check?.(outcome)),
    )
    this.#expect(plan.stores || !(await this.#within('a listing', hasPersistentNode(b))), 'leaves a persistent node')
    await this.#within('close()', Promise.all([root.close(), b.close()]), 15_000)
  }

  async #call(): Promise<Outcome<unknown>> {
    const { fleet } = this.#stage
    const [fault, plan, began] = [this.#fault, this.plan, fleet.now]
    const timeoutMs = this.#step && fault.timeoutMs?.(this.#step.at)
    if (timeoutMs !== undefined) this.#dueAt = began + timeoutMs
    const stopCounting =
      this.#step === undefined ? promiseHooks.onBefore(() => this.#counts.continuations++) : undefined
    this.#isRunning = true
    this.#onTurn()
    const settled = plan
      .call({ signal: this.#controller.signal, ...(timeoutMs !== undefined && { timeoutMs }) })
      .finally(() => {
        const isInTime = allowed('lateSecond', fleet.now < this.#dueAt + 1100)
        this.#expect(isInTime || plan.mayOverrun?.(), 'overruns its limit')
      })
      .catch((error: unknown) => {
        if (fault.retries && codeIn(error) === 'COORD_TIMEOUT') return plan.call({})
        throw error
      })
      .then(
        (value) => {
          this.#expect(Object(value).held !== false || fault.closes, 'resolves with a handle that is not held')
          return { code: 'done', value }
        },
        (error: { notApplied?: boolean }) => ({ code: codeIn(error), notApplied: error.notApplied }),
      )
    const hung = fault.hangs ? [fleet.sleep(900).then(() => ({ code: codeIn(planted) }))] : []
    try {
      return await this.#within('the call', Promise.race([settled, ...hung]), 45_000)
    } finally {
      this.#isRunning = false
      stopCounting?.()
      for (let ms = 0; ms <= Math.min(stepsMsMax, fleet.now - began); ms++)
        this.steps.push({ kind: 'ms', at: ms + 0.5 })
    }
  }

  #expectedCodes(): unknown[] {
    const { aborts, timeoutMs, misbehaves, closes, rival, losesSession, outage } = this.#fault
    const failsInOutage = outage && (this.plan.takes !== 'wait' || this.plan.mayFailInOutage)
    return [
      'done',
      aborts && 'ABORT_ERR',
      timeoutMs && 'COORD_TIMEOUT',
      misbehaves && codeIn(planted),
      (closes || rival) && 'COORD_CLOSED',
      (closes || losesSession) && 'COORD_LOCK_LOST',
      (closes || failsInOutage) && ['COORD_CONNECTION_LOSS', 'COORD_NO_QUORUM'],
      failsInOutage && 'COORD_SESSION_EXPIRED',
    ].flat()
  }

  #interrupt(): void {
    const { act, rival } = this.#fault
    const abort = (): void => {
      this.#dueAt = this.#stage.fleet.now
      this.#controller.abort()
    }
    const start = async (): Promise<unknown> =>
      rival ? this.plan.rivals?.[rival]?.() : act?.({ stage: this.#stage, root: this.#root, a: this.#a, abort })
    this.#interruption ??= start().catch((error: unknown) =>
      this.#expect(codeIn(error) === 'COORD_CLOSED', `the concurrent call rejects with ${codeIn(error)}`),
    )
  }

  /** Counts the turn's microtasks for as long as promises continue, or interrupts the call at one of them. */
  #onTurn(): void {
    if (!this.#isRunning) return
    const turn = this.#counts.turns++
    const count = (at: number, before: number): void => {
      const { continuations } = this.#counts
      if (before !== continuations && this.#isRunning) this.steps.push({ kind: 'microtask', turn, at })
      if (before !== continuations || at === 1) queueMicrotask(() => count(at + 1, continuations))
    }
    const wait = (left: number): void => queueMicrotask(() => (left === 0 ? this.#interrupt() : wait(left - 1)))
    if (this.#step === undefined) queueMicrotask(() => count(0, -1))
    else if (this.#step.turn === turn) wait(this.#step.at)
  }

  readonly #callback: Scene['callback'] =
    (fn) =>
    (...args) => {
      const result = fn(...args)
      if (!this.#isRunning) return result
      const at = this.#counts.callbacks++
      const lastTurn = this.steps.filter(({ kind, turn }) => kind === 'microtask' && turn === this.steps.at(-1)?.turn)
      for (const step of lastTurn.slice(-12)) step.precedesCallback = true
      this.steps.push({ kind: 'callback', at })
      if (this.#step?.kind !== 'callback' || this.#step.at !== at) return result
      this.#interrupt()
      if (this.#fault.misbehaves === undefined) return result
      Promise.resolve(result).catch(() => {})
      return this.#fault.misbehaves()
    }

  readonly #expect: Scene['expect'] = (isRight, problem) => {
    if (!isRight) this.problems.add(problem)
  }

  /** Returns a function that names the resources that the client has gained since this call. */
  #watchLeftovers(): () => string[] {
    const [stage, root, a, { hangs }] = [this.#stage, this.#root, this.#a, this.#fault]
    const sessions = () =>
      [...stage.other.hosting.sessions()].filter(({ id }) =>
        stage.fleet.machines.every(({ coord }) => coord?.session.id !== id),
      )
    const before = { timers: this.#timers.size, watches: stage.watchCount, ids: sessions().map(({ id }) => id) }
    return () => {
      const { session } = a.recipeContext()
      const { running, keptNodes } = session.callbacks
      const found = {
        'an ephemeral node': sessions().some(({ ephemerals }) =>
          [...ephemerals].some((path) => path.startsWith(`${a.recipeContext().root}/`)),
        ),
        'a session':
          !this.plan.mayLeaveSession && sessions().some(({ id }) => !before.ids.includes(id) && id !== root.session.id),
        'a watch': stage.watchCount > before.watches,
        'a timer': !hangs && this.#timers.size > before.timers,
        'a handle': [...handlesOf(a.recipeContext())].some((handle) => handle.constructor !== Object),
        'a running callback': !hangs && root.state !== 'closed' && running + keptNodes !== 0,
        'an abort listener': getEventListeners(this.#controller.signal, 'abort').length > 0,
      }
      return Object.entries(found).flatMap(([name, isLeft]) => (isLeft ? [name] : []))
    }
  }

  #within<T>(label: string, awaited: T | Promise<T>, limitMs = 6000): Promise<T> {
    const labelled = Promise.resolve(awaited).catch((error: unknown) => {
      throw new Error(`${label} rejects with ${codeIn(error)}`)
    })
    return this.#stage.fleet.world.until(labelled, label, limitMs)
  }

  async #advanceUntil(leastMs: number, limitMs: number, holds: () => boolean): Promise<void> {
    await this.#stage.fleet.advance(leastMs)
    for (let ms = 0; ms < limitMs && !holds(); ms += 100) await this.#stage.fleet.advance(100)
  }
}

async function hasPersistentNode(client: Client, path = ''): Promise<boolean> {
  // An empty container can disappear at any time.
  const gone = (): undefined => undefined
  for (const name of (await client.getChildren(path || '/').catch(gone))?.children ?? []) {
    const child = `${path}/${name}`
    const isPersistent = (await client.getMode(child).catch(gone))?.mode.startsWith('persistent')
    if (isPersistent || (await hasPersistentNode(client, child))) return true
  }
  return false
}

/** A context hides its owner's handles, so this observes from which set a disowned handle is deleted. */
function handlesOf(context: RecipeContext): ReadonlySet<object> {
  const sets: OpenHandles[] = []
  using _spy = replaced(
    OpenHandles.prototype,
    'delete',
    (original) =>
      function (this: OpenHandles, handle) {
        sets.push(this)
        return original.call(this, handle)
      },
  )
  context.own({ [Symbol.asyncDispose]: async () => {} })()
  return sets[0] as OpenHandles
}
