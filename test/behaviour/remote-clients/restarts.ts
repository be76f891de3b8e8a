/** Fixtures for restarts in which a client that is cut off holds a lock from the previous process. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/coord/coord.ts'
import type { Lock } from '../../../lib/recipes/locks/held.ts'
import type { Endpoint } from '../../../lib/system/endpoint.ts'
import type { VirtualFleet } from './fleet.ts'

export const timeoutMs = 4000
export const options = { sessionTimeoutMs: timeoutMs, requestTimeoutMs: 20_000 } as const

export const endpoint = (name: string): Endpoint => ({ name, isOpen: () => true })

/** Kills the members, and waits until they have started again. */
export async function restart(fleet: VirtualFleet): Promise<Coord<unknown>> {
  for (const machine of fleet.machines) fleet.crash(machine)
  const [coord] = await fleet.until(Promise.all(fleet.machines.map((machine) => fleet.startMember(machine))))
  return coord as Coord<unknown>
}

/** The client keeps the lock until its session lease ends, because it receives nothing more. */
export async function lockAndIsolate(fleet: VirtualFleet, sessionTimeoutMs: number = timeoutMs): Promise<Lock> {
  const remote = fleet.connect({ ...options, sessionTimeoutMs })
  const lock = await fleet.until(remote.client.lock('/x'))
  fleet.isolate(remote)
  return lock
}

/** Acquires the lock, checks that the previous holder has lost it by then, and returns the time that this took. */
export async function takeOver(fleet: VirtualFleet, previous: Lock, coord: Coord<unknown>): Promise<number> {
  const startedAt = fleet.now
  await fleet.until(coord.lock('/x'))
  assert.equal(previous.held, false, 'the lock has two holders')
  return fleet.now - startedAt
}

/**
 * Runs a copy of the member's store on another machine, which sees none of the holder files, and returns the copy's
 * contents afterwards.
 */
export async function runCopyElsewhere(
  fleet: VirtualFleet,
  ms: number,
): Promise<ReturnType<VirtualFleet['machine']['disk']['image']>> {
  const other = fleet.world.addMachine('other', true)
  other.disk.restore(fleet.machine.disk.image())
  // The store belongs to the member's name, which the test world takes from the machine.
  Object.defineProperties(other, { address: { value: other.address }, name: { value: fleet.machine.name } })
  const coord = await fleet.until(fleet.world.start(other, [other.address]))
  for (let count = 0; count < 10; count += 1) await fleet.until(coord.create(`/written-by-the-copy-${count}`))
  await fleet.advance(ms)
  fleet.crash(other)
  return other.disk.image()
}
