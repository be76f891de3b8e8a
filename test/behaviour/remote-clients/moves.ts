/** Helpers for tests in which a remote session moves to another member. */
import type { Coord } from '../../../lib/coord/coord.ts'
import { defaultLimits, type MemberLimits } from '../../../lib/runtime/limits.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { type FleetOptions, type RemoteOptions, type RemoteProcess, VirtualFleet } from './fleet.ts'

export const startFleet = (options: FleetOptions = {}): Promise<VirtualFleet> =>
  VirtualFleet.start({ delayMs: { min: 1, max: 1 }, join: { valueEncoding: 'utf8' }, ...options })

/** Limits with which members keep only this many recent changes. */
export const withWindow = (changes: number): Partial<MemberLimits> => ({
  session: { ...defaultLimits.session, window: { ...defaultLimits.session.window, changes } },
})

export const coordOf = ({ coord }: Machine): Coord<string> => coord as Coord<string>

/** Returns the coord of a member that does not serve `remote`. */
export const otherThan = (fleet: VirtualFleet, remote: RemoteProcess<string>): Coord<string> =>
  coordOf(fleet.machines.find((machine) => machine !== remote.asked) as Machine)

/** Connects a client whose connections no member can resume, so that its session moves whenever a connection breaks. */
export const connectMoving = (fleet: VirtualFleet, options: RemoteOptions = {}): RemoteProcess<string> =>
  fleet.connect({ valueEncoding: 'utf8', hello: { link: '0'.repeat(32) }, ...options })

/** Drops the connection of a client from `connectMoving` with the messages in flight, as a crash would. */
export function move(fleet: VirtualFleet, remote: RemoteProcess<string>): void {
  fleet.cut(remote)
  fleet.world.network.heal()
}

/** Runs `act` while nothing reaches the client, and then moves its session. */
export async function missing(fleet: VirtualFleet, remote: RemoteProcess<string>, act: () => unknown): Promise<void> {
  fleet.world.network.block(remote.asked.name, remote.process.name)
  await fleet.until(Promise.resolve(act()))
  await fleet.advance(50)
  move(fleet, remote)
}

/** Cuts the client off until it has lost its session, runs `act`, and heals the network. */
export async function betweenSessions(
  fleet: VirtualFleet,
  remote: RemoteProcess<string>,
  act: () => unknown,
): Promise<void> {
  const { session } = remote.client
  fleet.isolate(remote)
  while (session.state !== 'lost') await fleet.advance(500)
  await fleet.until(Promise.resolve(act()))
  fleet.world.network.heal()
}
