/**
 * Verifies the table in docs/reference/guarantees.md that states, per deployment mode, how long a disconnected holder
 * keeps its lock. `held` must not turn false earlier than documented, regardless of when the connection breaks.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { SessionId } from '../../../lib/core/tree/session-id.ts'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Threaded } from '../../unit/modes/thread/threaded.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const sessionTimeoutMs = 10_000
const delayMs = { min: 1, max: 5 }
/** The number of different offsets between two heartbeats (at most 2.8 s apart) at which the connection is cut. */
const phases = 12
const phaseMs = (phase: number): number => 3000 + 2800 * ((phase * 0.618) % 1)

/** Returns the documented number of seconds for a deployment mode. */
function promised(place: string): number {
  const text = readFileSync('docs/reference/guarantees.md', 'utf8')
  const [, seconds] = new RegExp(`^\\| ${place} .*?\\| ([\\d.]+) s \\|`, 'm').exec(text) ?? []
  return Number(seconds)
}

interface Stage {
  /** Acquires the lock. Called again after each disconnection. */
  readonly take: () => Promise<Lock>
  readonly advance: (ms: number) => Promise<void>
  readonly cut: () => void
  readonly heal: () => void
}

/** Returns the shortest time for which the lock stayed held after a disconnection, in seconds. */
async function shortest({ take, advance, cut, heal }: Stage): Promise<number> {
  let least = Number.POSITIVE_INFINITY
  for (let phase = 0; phase < phases; phase += 1) {
    const lock = await take()
    await advance(phaseMs(phase))
    assert.equal(lock.held, true)
    cut()
    let ms = 0
    for (; lock.held; ms += 20) await advance(20)
    least = Math.min(least, ms)
    heal()
    await advance(15_000)
  }
  return least / 1000
}

function check(place: string, seconds: number): void {
  const least = promised(place)
  assert.ok(seconds >= least, `${place}: ${seconds} s, and the table says ${least} s`)
  assert.ok(seconds < least + 0.5, `${place}: ${seconds} s, so the table may say more than ${least} s`)
}

describe('a disconnected lock holder @slow', () => {
  it("keeps its lock for the documented time when the ensemble member runs on the application's event loop", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: delayMs, sessionTimeoutMs })
    const holder = ensemble.coords.find(({ member }) => member.role !== 'leader') ?? ensemble.coords[0]
    const others = ensemble.coords.filter((coord) => coord !== holder)
    const seconds = await shortest({
      take: () => ensemble.until(holder.lock('/lock')),
      advance: (ms) => ensemble.advance(ms),
      cut: () => ensemble.partition([holder], others),
      heal: () => ensemble.heal(),
    })
    check('its own event loop', seconds)
  })

  it('keeps its lock for the documented time when the ensemble member runs in a worker thread', async () => {
    await using threaded = await Threaded.start({ members: 3, delayMs, sessionTimeoutMs })
    const { network } = threaded.world
    const [own, ...others] = threaded.machines
    const seconds = await shortest({
      take: () => threaded.until(threaded.client.lock('/lock')),
      advance: (ms) => threaded.world.scheduler.advance(ms),
      cut: () => {
        for (const { name } of others) {
          network.block(name, own?.name as string)
          network.block(own?.name as string, name)
        }
      },
      heal: () => network.heal(),
    })
    check('a thread', seconds)
  })

  for (const [place, members] of [
    ['another process of the machine', 1],
    ['a remote process', 3],
  ] as const)
    it(`keeps its lock for the documented time when the ensemble member runs in ${place}`, async () => {
      await using fleet = await VirtualFleet.start({ members, delayMs, durable: true })
      const holder = fleet.connect({ sessionTimeoutMs })
      const seconds = await shortest({
        take: () => fleet.until(holder.client.lock('/lock')),
        advance: (ms) => fleet.advance(ms),
        cut: () => fleet.isolate(holder),
        heal: () => fleet.world.network.heal(),
      })
      check(place, seconds)
    })

  it('keeps its session for the documented time when it uses the ZooKeeper protocol gateway', async () => {
    await using fleet = await VirtualFleet.start({ members: 3, delayMs })
    const { coord, member } = fleet.machines[0] ?? {}
    assert.ok(coord !== undefined && member !== undefined)
    let least = Number.POSITIVE_INFINITY
    for (let phase = 0; phase < phases; phase += 1) {
      // Open the session with the same options as the gateway.
      const opening = { timeoutMs: sessionTimeoutMs, requestTimeoutMs: sessionTimeoutMs, whenTouched: true }
      const link = coord.hosting.door.open(opening, () => {})
      await fleet.advance(phaseMs(phase))
      link.touch()
      const since = fleet.now
      const exists = (): boolean => member.state.sessions.get(link.id as SessionId) !== undefined
      while (exists()) await fleet.advance(20)
      least = Math.min(least, fleet.now - since)
    }
    check('a gateway', least / 1000)
  })
})
