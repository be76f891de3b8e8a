/** One of three members holds a lock, runs some work and shuts down. A second member waits to take both over. */
import { setImmediate } from 'node:timers/promises'
import type { Client, Coord } from '../../../lib/index.ts'
import { type Api, deliberateCrash, type Outcome, type Scenario } from '../scenario.ts'

type Close = () => Promise<void>

interface Caller {
  /** Whether the call is made outside the async context of the running work. */
  readonly isOutside?: boolean
  /** Whether the run has finished its work, and returns 100 ms after the call has resolved. */
  readonly isLastStep?: boolean
  call(close: Close, after: () => void): unknown
}

const awaiting = async (close: Close, after: () => void): Promise<void> => {
  await close()
  after()
}

const callers: Record<string, Caller> = {
  sigterm: { isOutside: true, call: awaiting },
  'crash handler': {
    call(close, after) {
      process.once('unhandledRejection', () => void awaiting(close, after))
      void Promise.reject(new Error(deliberateCrash))
    },
  },
  '.then': { call: (close, after) => void close().then(after) },
  await: { isLastStep: true, call: awaiting },
  'wrapped await': {
    isLastStep: true,
    call: (close, after) => new Promise((resume) => void close().then(() => resume(after()))),
  },
}

interface Handle {
  close(): Promise<void>
  on(event: 'failed', listener: () => void): unknown
}

type Target = (open: { handle: Handle; app: Client; coord: Coord }) => Promise<void>

const targets: Record<string, Target> = {
  handle: ({ handle }) => handle.close(),
  namespace: ({ app }) => app.close(),
  coord: ({ coord }) => coord.close(),
  leave: ({ coord }) => coord.leave(),
  'handle, coord': ({ handle, coord }) => handle.close().then(() => coord.close()),
}

interface Run {
  readonly signal: AbortSignal
  readonly failures?: number
}

interface Work {
  /** Whether the work stops 200 ms after its signal has aborted. */
  readonly obeys?: boolean
  readonly ms?: number
  readonly recurs?: boolean
  readonly submit?: (app: Client) => Promise<unknown>
  readonly start?: (app: Client, perform: (run: Run) => unknown) => Handle | Promise<Handle>
  readonly status?: (app: Client) => Promise<{ state: string; failures?: number } | undefined>
}

const job: Work = {
  submit: (app) => app.jobs('q').submit(1, { id: 'one' }),
  start: (app, perform) => app.jobs('q').work((_, run) => perform(run), { attempts: 1 }),
  status: (app) => app.jobs('q').job('one').status(),
}
const step: Work = {
  ...job,
  start: (app, perform) => app.jobs('q').work((_, run) => run.step('only', perform), { attempts: 1 }),
}
const task: Work = {
  submit: (app) => app.workers('/w').submit(1),
  start: (app, perform) => app.workers('/w').work((_, run) => perform(run)),
  status: async (app) => (await app.workers('/w').status()).tasks[0] ?? { state: 'done' },
}
const schedule: Work = { recurs: true, start: (app, perform) => app.schedule('s', { everyMs: 2000 }, perform) }

const works: Record<string, Work> = {
  'job obeys': { ...job, obeys: true },
  'job ignores': job,
  'job hangs': { ...job, ms: 45_000 },
  'step obeys': { ...step, obeys: true },
  'step ignores': step,
  'task obeys': { ...task, obeys: true },
  'task ignores': task,
  'schedule obeys': { ...schedule, obeys: true },
  'schedule ignores': schedule,
  'singleton obeys': { recurs: true, obeys: true, start: (app, perform) => app.singleton('s', perform) },
  'only a lock': {},
}

interface Shutdown {
  readonly target: string
  readonly caller: string
  readonly work: string
  /** Whether the process exits as soon as the call resolves. */
  readonly exits: boolean
  readonly hasQuorum: boolean
}

/** Leaves out the combinations that are impossible, or that repeat another. */
function isDistinct({ target, caller, work, exits, hasQuorum }: Shutdown): boolean {
  const isLastStep = callers[caller]?.isLastStep === true
  if (work === 'only a lock' && (caller !== 'sigterm' || target === 'handle')) return false
  if (work === 'job hangs' && (isLastStep || target === 'coord' || target === 'leave')) return false
  if (target === 'handle, coord' && !(hasQuorum && /^job (obeys|ignores)/.test(work))) return false
  if (caller === 'wrapped await' && (exits || !work.endsWith('obeys'))) return false
  return hasQuorum || (/^(job (obeys|ignores)|schedule obeys|only)/.test(work) && (exits || isLastStep))
}

async function measure(api: Api, seed: number, shutdown: Shutdown): Promise<Outcome> {
  const { target, exits, hasQuorum } = shutdown
  const [caller, work] = [callers[shutdown.caller] as Caller, works[shutdown.work] as Work]
  await using ensemble = await api.createTestEnsemble({
    size: 3,
    seed,
    durable: true,
    valueEncoding: 'json',
    networkDelayMs: 1,
  })
  const [peer, third, coord] = ensemble.coords
  const [app, other] = [coord.namespace('/app'), peer.namespace('/app')]
  const times: { resolves?: number; aborts?: number; lock?: number; takeover?: number } = {}
  const first = { isDead: false, hasReturned: false, hasFinished: false, signal: undefined as AbortSignal | undefined }
  let atResolution: { readonly isAborted: boolean | undefined; readonly hasReturned: boolean } | undefined
  let [runs, failures, calledAt] = [0, 0, Number.NaN]
  let handle: Handle
  const elapsed = (): number => Math.round(ensemble.now - calledAt)

  function close(): Promise<void> {
    calledAt = ensemble.now
    if (!hasQuorum) {
      ensemble.partition([coord], [peer, third])
      void ensemble.sleep(20_000).then(() => ensemble.heal())
    }
    return (targets[target] as Target)({ handle, app, coord })
  }

  function afterClose(): void {
    times.resolves = elapsed()
    atResolution = { isAborted: first.signal?.aborted, hasReturned: first.hasReturned }
    first.isDead = exits
    // A silent crash is an exit on another machine, which nobody detects before the session expires.
    if (exits) ensemble.crash(coord, { silently: true })
  }

  async function firstRun(run: Run): Promise<void> {
    if (runs > 0) return laterRun(run)
    runs += 1
    if (work.obeys) first.signal = run.signal
    run.signal.addEventListener('abort', () => {
      if (!first.hasReturned && !first.isDead) times.aborts = elapsed()
    })
    await ensemble.sleep(500)
    if (!caller.isOutside) await caller.call(close, afterClose)
    let leftMs = caller.isLastStep ? 100 : (work.ms ?? 20_000)
    for (; leftMs > 0 && (caller.isLastStep || !first.signal?.aborted); leftMs -= 100) await ensemble.sleep(100)
    if (leftMs > 0) await ensemble.sleep(200)
    if (!first.isDead) Object.assign(first, { hasReturned: true, hasFinished: leftMs <= 0 })
  }

  function laterRun(run: Run): void {
    if (!work.recurs) runs += 1
    failures = Math.max(failures, run.failures ?? 0)
    times.takeover ??= elapsed()
  }

  const lock = await ensemble.until(app.lock('/ledger'))
  let [hasTwoHolders, isUnprotected] = [false, false]
  other.lock('/ledger').then(
    () => {
      times.lock = elapsed()
      hasTwoHolders = lock.held && !first.isDead
      isUnprotected = runs > 0 && !first.isDead && !first.hasReturned && times.aborts === undefined
    },
    () => {},
  )
  if (work.start) {
    handle = await ensemble.until(Promise.resolve(work.start(app, firstRun)))
    await ensemble.until(Promise.resolve(work.submit?.(other)))
    for (let waitedMs = 0; runs === 0 && waitedMs < 10_000; waitedMs += 50) await ensemble.advance(50)
    const successor = await ensemble.until(Promise.resolve(work.start(other, laterRun)))
    successor.on('failed', () => (failures ||= 1))
  }
  await ensemble.advance(500)
  if (caller.isOutside) caller.call(close, afterClose)
  // Node.js reports an unhandled rejection only between two turns of the real event loop.
  await setImmediate()
  if (Number.isNaN(calledAt)) throw new Error('the shutdown did not begin')

  const ownsLock = target !== 'handle'
  let [isLost, isOver] = [false, false]
  let state: string | undefined
  while (elapsed() < 90_000 && !(isOver && atResolution !== undefined && (!ownsLock || times.lock !== undefined))) {
    await ensemble.advance(1000)
    const status = await ensemble.until(Promise.resolve(work.status?.(other))).catch(() => undefined)
    state = status?.state
    failures = Math.max(failures, status?.failures ?? 0)
    isLost ||= state === 'done' && runs === 1 && !first.hasFinished
    isOver = work.recurs ? times.takeover !== undefined : !work.start || state === 'done' || state === 'failed'
  }

  const violations = { 'lost work': isLost, 'two holders': hasTwoHolders, 'works on without its lock': isUnprotected }
  // A call that never resolves hides the other faults.
  if (atResolution === undefined) return { violations, costs: { 'never resolves': true } }
  const isVoter = peer.member.members.some(({ name, voter }) => voter && name === coord.member.name)
  const isCutShort = work.start !== undefined && !caller.isLastStep && !atResolution.hasReturned
  return {
    violations,
    costs: {
      'never resolves': false,
      'exits before the signal aborts': exits && atResolution.isAborted === false && !atResolution.hasReturned,
      'resolves while the work runs': isCutShort,
      'is interrupted': times.aborts !== undefined,
      'dead letter': state === 'failed',
      unfinished: !isOver,
      failures,
      // Work that was lost, or killed by the exit, had no chance to be repeated.
      'repeats finished work': isLost || (exits && isCutShort) ? undefined : first.hasFinished && runs > 1,
      'keeps its lock': ownsLock && times.lock === undefined,
      'keeps its seat': hasQuorum && target === 'leave' && isVoter,
    },
    times: {
      [isCutShort ? 'resolves early' : 'resolves']: times.resolves,
      'signal aborts': times.aborts,
      'lock passes on': ownsLock ? times.lock : undefined,
      'work passes on': times.takeover,
    },
  }
}

/** A supervisor restarts a service whose first job causes an uncaught error in every run. */
async function crashLoop(api: Api, seed: number): Promise<Outcome> {
  await using ensemble = await api.createTestEnsemble({ size: 3, seed, durable: true, valueEncoding: 'json' })
  let coord = ensemble.coords[0]
  let isBlocked = true
  for (const value of ['bad', 'good']) await ensemble.until(coord.jobs('q').submit(value))
  const perform = (value: unknown): unknown => {
    isBlocked &&= value !== 'good'
    if (value === 'good') return undefined
    callers['crash handler']?.call(
      () => coord.close(),
      () => ensemble.crash(coord),
    )
    return new Promise(() => {})
  }
  for (let starts = 0; starts < 14 && isBlocked; starts += 1) {
    if (starts > 0) coord = await ensemble.restart(coord)
    const worker = await ensemble.until(coord.jobs('q').work(perform, { attempts: 1 }))
    worker.on('failed', () => {})
    for (let seconds = 0; seconds < 20; seconds += 1) await ensemble.advance(1000).then(() => setImmediate())
  }
  return { costs: { 'blocks its queue': isBlocked } }
}

export function* scenarios(): Iterable<Scenario> {
  yield {
    name: 'coord | crash handler | job hangs | in every run',
    isSample: true,
    run: (api, { seed }) => crashLoop(api, seed),
  }
  let count = 0
  for (const hasQuorum of [true, false])
    for (const target of Object.keys(targets))
      for (const caller of Object.keys(callers))
        for (const work of Object.keys(works))
          for (const exits of [true, false]) {
            const shutdown = { target, caller, work, exits, hasQuorum }
            if (!isDistinct(shutdown)) continue
            const name = [target, caller, work, exits ? 'exits' : 'lives', hasQuorum ? 'quorum' : 'cut off'].join(' | ')
            yield { name, isSample: count++ % 7 === 0, run: (api, { seed }) => measure(api, seed, shutdown) }
          }
}
