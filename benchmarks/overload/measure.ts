/** Offers a scenario's calls to a simulated ensemble, and counts those that are served. All times are virtual. */

import type { WaitOptions } from '../../lib/api/waiting/wait-options.ts'
import { hasCode } from '../../lib/base/errors.ts'
import type { Client } from '../../lib/index.ts'
import { Random } from '../../lib/testing/random.ts'
import { VirtualFleet } from '../../test/behaviour/remote-clients/fleet.ts'
import type { Call, Scenario, Scene } from './scenario.ts'

export const limitKinds = ['timeout', 'signal'] as const

export interface Load {
  /** The offered calls, as a multiple of the capacity. */
  readonly times: number
  readonly processes: number
  readonly limit: (typeof limitKinds)[number]
  /** For how many of the callers' limits the served calls are counted. */
  readonly span: number
  readonly seed?: number
}

export interface Outcome {
  /** The served calls, as a share of the capacity. */
  readonly share: number
  /** How long a lone call takes before the surge, and two request timeouts after it. */
  readonly beforeMs: number
  readonly afterMs: number
}

/** The share of its capacity that every scenario must serve under every load. */
export const shareMin = 0.8
/** Counting begins after this many limits. Until the first limit has passed, nobody gives up. */
const warmUp = 2.5
/** It is shorter than the default, because even idle time takes long to simulate. */
const requestTimeoutOf = ({ fleet }: Scenario): number => fleet?.join?.requestTimeoutMs ?? 2000

interface Stage extends Scene, AsyncDisposable {
  readonly call: Call
  readonly limitMs: number
}

async function open(scenario: Scenario, processes: number, seed = 1): Promise<Stage> {
  const requestTimeoutMs = requestTimeoutOf(scenario)
  const join = { valueEncoding: 'json', requestTimeoutMs, ...scenario.fleet?.join } as const
  const defaults = { seed, delayMs: { min: 1, max: 1 }, durable: true, syncMs: 2 }
  const fleet = await VirtualFleet.start({ ...defaults, ...scenario.fleet, join })
  const connect = (): Client<unknown> => fleet.connect<unknown>({ valueEncoding: 'json', requestTimeoutMs }).client
  const [other, clients] = [connect(), Array.from({ length: processes }, connect)]
  await fleet.until(Promise.all([other, ...clients].map((client) => client.sync())))
  let isOver = false
  const sleep = async (ms: number): Promise<void> => {
    await fleet.sleep(ms)
    if (isOver) await new Promise(() => {})
  }
  const limitDisks = (bytesPerMs: number): void => {
    for (const { disk } of fleet.machines) disk.bytesPerMs = bytesPerMs
  }
  const scene = { fleet, clients, other, limitDisks, sleep }
  return {
    ...scene,
    call: await fleet.until(Promise.resolve(scenario.prepare(scene))),
    limitMs: scenario.limitMs ?? 200,
    [Symbol.asyncDispose]: () => {
      isOver = true
      return fleet[Symbol.asyncDispose]()
    },
  }
}

/** Returns the calls per second that are served if callers wait without a limit. */
export async function capacityOf(scenario: Scenario, span: number): Promise<number> {
  await using stage = await open(scenario, 3)
  const { fleet, clients, call, limitMs } = stage
  const from = fleet.now + warmUp * limitMs
  const to = from + span * limitMs
  let served = 0
  const callAgain = async (index: number): Promise<void> => {
    while (fleet.now < to) {
      await call(clients[index % clients.length] as Client<unknown>, {})
      if (fleet.now > from && fleet.now <= to) served += 1
    }
  }
  await fleet.until(Promise.all(Array.from({ length: scenario.saturating ?? 8 }, (_, index) => callAgain(index))))
  return (1000 * served) / (to - from)
}

/** Calls arrive independently of each other and of their outcomes, as a web server's requests do. */
export async function measure(scenario: Scenario, capacity: number, load: Load): Promise<Outcome> {
  await using stage = await open(scenario, load.processes, load.seed)
  const { fleet, clients, call, limitMs } = stage
  const random = new Random(load.seed ?? 1, 'callers')
  const limits = (): WaitOptions => {
    if (load.limit === 'timeout') return { timeoutMs: limitMs }
    const abort = new AbortController()
    fleet.world.scheduler.schedule(limitMs, () => abort.abort())
    return { signal: abort.signal }
  }
  const timeLoneCall = async (): Promise<number> => {
    const since = fleet.now
    const ms = await fleet.until(call(clients[0] as Client<unknown>, limits()).then(() => fleet.now - since))
    await fleet.advance(limitMs)
    return ms
  }
  const beforeMs = await timeLoneCall()
  const from = fleet.now + (scenario.warmUp ?? warmUp) * limitMs
  const to = from + load.span * limitMs
  let served = 0
  const failures: unknown[] = []
  const count = (): void => {
    if (fleet.now > from && fleet.now <= to) served += 1
  }
  const requireGiveUp = (error: unknown): void => {
    if (!hasCode(error, 'COORD_TIMEOUT', 'COORD_THROTTLED') && (error as Error).name !== 'AbortError')
      failures.push(error)
  }
  const arrive = (): void => {
    if (fleet.now >= to) return
    call(random.pick(clients), limits()).then(count, requireGiveUp)
    fleet.world.scheduler.schedule((-Math.log(1 - random.random()) * 1000) / (load.times * capacity), arrive)
  }
  arrive()
  await fleet.advance(to - fleet.now + 2 * requestTimeoutOf(scenario))
  if (failures.length > 0) throw failures[0]
  return { share: (1000 * served) / (to - from) / capacity, beforeMs, afterMs: await timeLoneCall() }
}

/** Whether a call after the surge is as quick as before it. The margin allows for a different route among the members. */
export const hasRecovered = ({ beforeMs, afterMs }: Outcome): boolean => afterMs <= 1.25 * beforeMs + 2
