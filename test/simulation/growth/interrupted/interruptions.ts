/** The ways in which a call is interrupted. */
import type { Client } from '../../../../lib/index.ts'
import type { Stage } from './stage.ts'

/** A point in a call: a millisecond, a microtask of a turn in which the client runs, or a call of a callback. */
export interface Step {
  readonly kind: 'ms' | 'microtask' | 'callback'
  readonly at: number
  readonly turn?: number
  /** Set for the last microtasks before a callback, in which the recipe's checks can become outdated. */
  precedesCallback?: boolean
}

type Action = (target: { stage: Stage; root: Client; a: Client; abort: () => void }) => unknown

export interface Interruption {
  /** The kinds of steps at which it happens. By default, only milliseconds. */
  readonly steps?: readonly Step['kind'][]
  /** Runs at the step. */
  readonly act?: Action
  /** The name of the situation's concurrent call that starts at the step. */
  readonly rival?: string
  /** Replaces the result of the callback at the step. */
  readonly misbehaves?: () => unknown
  /** The call's limit, given the step's millisecond. */
  readonly timeoutMs?: (ms: number) => number
  /** By default 2 s, so that requests fail in an outage that their session survives. */
  readonly requestTimeoutMs?: number
  readonly retries?: boolean
  readonly aborts?: boolean
  readonly closes?: boolean
  readonly hangs?: boolean
  readonly outage?: boolean
  readonly losesSession?: boolean
}

export const anyStep: readonly Step['kind'][] = ['ms', 'microtask', 'callback']
export const planted: Error = Object.assign(new Error('thrown by a callback'), { code: 'PLANTED' })

const abort: Action = (target) => target.abort()
const closeNamespace: Action = ({ a }) => a.close()
const outage = (ms: number, meanwhile?: Action): Interruption => ({
  outage: true,
  losesSession: ms > 10_000,
  act: (target) => Promise.all([target.stage.cutOff(ms), meanwhile?.(target)]),
})

export const interruptions: Readonly<Record<string, Interruption>> = {
  abort: { steps: anyStep, aborts: true, act: abort },
  timeout: { timeoutMs: (ms) => Math.max(0, ms - 1) },
  'timeout and retry': { timeoutMs: (ms) => ms, retries: true },
  'namespace close': { steps: anyStep, closes: true, act: closeNamespace },
  'client close': { steps: anyStep, closes: true, act: ({ root }) => root.close() },
  reset: { outage: true, act: ({ stage }) => stage.reset() },
  'leader crash': { outage: true, act: ({ stage }) => stage.crashLeader() },
  outage: outage(4500),
  'lost session': outage(13_000),
  'abort in an outage': { ...outage(4500, abort), aborts: true },
  'timeout in an outage': { ...outage(4500), timeoutMs: () => 200 },
  'close in an outage': { ...outage(4500, closeNamespace), closes: true },
  'abort after a lost session': {
    ...outage(13_000, ({ stage, abort }) => stage.fleet.sleep(11_000).then(abort)),
    aborts: true,
    requestTimeoutMs: 20_000,
  },
  'callback throws': {
    steps: ['callback'],
    misbehaves: () => {
      throw planted
    },
  },
  'callback rejects': { steps: ['callback'], misbehaves: () => Promise.reject(planted) },
  'callback hangs': {
    steps: ['callback'],
    closes: true,
    hangs: true,
    misbehaves: () => new Promise(() => {}),
    act: ({ stage, a }) => stage.fleet.sleep(100).then(() => a.close({ timeoutMs: 500 })),
  },
}
