/**
 * One job, task or partition crashes every voter that runs it, and a supervisor restarts them. The quorum and the other
 * work must recover while that goes on, and the work itself once it is repaired.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Coord } from '../../../lib/index.ts'
import type { Held } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { firstSeed } from '../../support/seeds.ts'
import { collectWarnings } from '../../support/warnings.ts'

const seeds = Number(process.env['SEEDS'] ?? 1)
const start = firstSeed()
const crashingMs = 12 * 60_000
/** By then, the first retries have had their chance to take the quorum. */
const settledMs = 5 * 60_000
const partitions = ['a', 'b', 'c', 'd', 'e', 'f']

async function runSeed(seed: number, kind: 'job' | 'task' | 'partition'): Promise<void> {
  using _ = collectWarnings()
  const random = new Random(seed, kind)
  const size: number = random.pick([3, 3, 5])
  const networkDelayMs = { min: 0, max: random.pick([0, 5, 30]) }
  await using ensemble = await createTestEnsemble({ size, seed, durable: true, valueEncoding: 'json', networkDelayMs })
  const [fuseMs, restartMs] = [random.between(100, 10_000), random.between(5000, 45_000)]
  const up = new Set<Coord<unknown>>()
  const down: { readonly coord: Coord<unknown>; readonly at: number }[] = []
  const owners = new Map<unknown, { readonly coord: Coord<unknown>; readonly run: Held }>()
  const [submitted, done] = [new Set<unknown>(), new Set<unknown>()]
  const crashes: number[] = []

  const work = (coord: Coord<unknown>) => async (value: unknown, run: Held) => {
    await ensemble.sleep(value === 'bomb' ? fuseMs : random.between(0, 500))
    if (!up.has(coord) || !run.held) return
    if (value === 'bomb' && ensemble.now < crashingMs) {
      up.delete(coord)
      ensemble.crash(coord, { silently: random.chance(0.3) })
      down.push({ coord, at: ensemble.now })
      crashes.push(ensemble.now)
      return
    }
    done.add(value)
    if (!partitions.includes(String(value))) return
    owners.set(value, { coord, run })
    await once(run.signal, 'abort')
  }
  const serve = (coord: Coord<unknown>): void => {
    up.add(coord)
    for (const queue of [coord.jobs('work'), coord.workers('/tasks'), coord.workers('/shards')])
      queue.work(work(coord), { capacity: 10 }).catch(() => {})
  }
  const isRunning = (name: string): boolean => {
    const owner = owners.get(name)
    return owner !== undefined && up.has(owner.coord) && owner.run.held
  }

  for (const coord of ensemble.coords) serve(coord)
  const first = ensemble.coords[0] as Coord<unknown>
  const values = [...partitions, ...(kind === 'partition' ? ['bomb'] : [])]
  await ensemble.until(first.workers('/shards').partition(Object.fromEntries(values.map((value) => [value, value]))))
  if (kind !== 'partition')
    await ensemble.until<unknown>((kind === 'job' ? first.jobs('work') : first.workers('/tasks')).submit('bomb'))

  const late = { seconds: 0, withoutQuorum: 0, idlePartitions: 0 }
  const hasRecovered = (): boolean =>
    done.has('bomb') && partitions.every(isRunning) && [...submitted].every((value) => done.has(value))
  for (let second = 0; ensemble.now < crashingMs || !hasRecovered(); second += 1) {
    assert.ok(ensemble.now < 3 * crashingMs, `seed ${seed}: all work runs again`)
    await ensemble.advance(1000)
    if (down[0] !== undefined && ensemble.now - down[0].at >= restartMs)
      serve(await ensemble.restart(down.shift()?.coord as never))
    if (ensemble.now >= crashingMs) continue
    if (second % 5 === 0 && up.size > 0)
      random
        .pick([...up])
        .jobs('work')
        .submit(second)
        .then(
          () => submitted.add(second),
          () => {},
        )
    if (ensemble.now < settledMs) continue
    late.seconds += 1
    if (2 * up.size <= size) late.withoutQuorum += 1
    late.idlePartitions += partitions.filter((name) => !isRunning(name)).length / partitions.length
  }
  const summary = `seed ${seed}: crashes at ${crashes.map((ms) => Math.round(ms / 1000)).join()} s, ${JSON.stringify(late)}`
  assert.ok(crashes.length >= 3 && crashes.length <= 12 && submitted.size > 100, summary)
  assert.ok(late.withoutQuorum === 0 && late.idlePartitions < late.seconds / 5, summary)
}

describe('work that crashes its process', () => {
  for (let seed = start; seed < start + seeds; seed += 1)
    for (const kind of ['job', 'task', 'partition'] as const)
      it(`leaves the quorum and the other work alone, as a ${kind} (seed ${seed})`, () => runSeed(seed, kind))
})
