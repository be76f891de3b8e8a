/**
 * Schedule generators for situations that random schedules rarely reach. Each repeats one kind of fault throughout a
 * run, and the seed varies the details. Some mutants are tested against these schedules (test/simulation/mutants).
 */
import { defaultOptions } from './core-world.ts'
import type { FaultEvent } from './faults.ts'
import { Prng } from './prng.ts'
import { divergenceOf, type Schedule, scheduleOf } from './schedule.ts'
import { inTime, round, specsOf } from './specs.ts'
import type { ActionEvent } from './workload.ts'

export type Situation = (seed: number) => Schedule

/**
 * A leader with unreplicated entries steps down while all links between the voters break. It may be elected again, and
 * the observers reach it before the voters do.
 */
const fastObservers: Situation = (seed) => {
  const random = new Prng(seed, 'fast observers')
  const members = specsOf(3, 3, () => true).map((spec) =>
    spec.founders.length > 0 ? spec : { ...spec, preferredRole: 'observer' as const },
  )
  const chaosMs = 20_000
  const faults: FaultEvent[] = []
  const actions: ActionEvent[] = []
  for (let at = 2_000; at < chaosMs; at += random.real(600, 1_000)) {
    const write = { at: round(at), member: 'leader', session: 0, do: 'write' } as const
    for (let count = 0; count < 3; count += 1)
      actions.push({
        ...write,
        operation: { type: 'create', path: '/s-', data: undefined, mode: 'persistent-sequential' },
      })
    const brokenAt = round(at + random.real(0.05, 0.5))
    for (const between of [
      ['a', 'b'],
      ['a', 'c'],
      ['b', 'c'],
    ] as const)
      faults.push({ at: brokenAt, type: 'reset', between })
    faults.push({ at: round(brokenAt + 0.01), type: 'stepDown', member: 'leader' })
  }
  for (const [index, { name }] of members.entries())
    actions.push({ at: 1_000 + index, member: name, do: 'open', timeoutMs: 8_000 })
  const options = { ...defaultOptions, seed, members, seats: 3, latencyMs: 2, diskMs: random.pick([0.1, 1, 5]) }
  faults.sort(inTime)
  actions.sort(inTime)
  return { options, startsAt: members.map(() => 0), faults, actions, chaosMs, healsToCore: false }
}

/**
 * Links break briefly under heavy write load. Members catch up through snapshots and through a log that is sent one
 * batch at a time. The log tail is short, so their missing entries are due to be trimmed.
 */
const slowCatchUp: Situation = (seed) => {
  const random = new Prng(seed, 'slow catch-up')
  const members = specsOf(3, 1, () => true)
  const chaosMs = 6_000
  const faults: FaultEvent[] = []
  const actions: ActionEvent[] = members.map(({ name }, index) => ({
    at: 1_000 + index,
    member: name,
    do: 'open',
    timeoutMs: 8_000,
  }))
  const operation = { type: 'create', path: '/s-', data: undefined, mode: 'persistent-sequential' } as const
  for (let at = 1_500; at < chaosMs; at += random.real(100, 300)) {
    faults.push({ at: round(at), type: 'reset', between: ['leader', random.pick(members).name] })
    for (let count = random.between(5, 30); count > 0; count -= 1)
      actions.push({ at: round(at + random.real(0, 50)), member: 'leader', session: 0, do: 'write', operation })
  }
  const options = {
    ...defaultOptions,
    seed,
    members,
    tail: { entries: random.between(0, 3), bytes: 1 << 20 },
    slice: { changes: 500, bytes: 1, pauseMs: 2 },
    batchBytesMax: 1,
    chunkBytesMax: 1,
    latencyMs: 0.3,
    diskMs: 0.1,
  }
  faults.sort(inTime)
  actions.sort(inTime)
  return { options, startsAt: members.map(() => 0), faults, actions, chaosMs, healsToCore: false }
}

/** Maps consecutive seeds to the divergence schedules, which are every twentieth seed. */
const divergence: Situation = (seed) => divergenceOf(20 * seed - 9)

/** Maps each seed to the next schedule that ends with the restore of an old copy. */
const oldCopies: Situation = (seed) => {
  for (let next = 100 * seed; ; next += 1) {
    const schedule = scheduleOf(next)
    if (schedule.copiedAt !== undefined) return schedule
  }
}

export const situations: Readonly<Record<string, Situation>> = { fastObservers, slowCatchUp, divergence, oldCopies }
