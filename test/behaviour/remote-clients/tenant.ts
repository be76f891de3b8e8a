/** A member and a remote client that is confined to `/shop`, on the virtual clock. */
import type { Coord } from '../../../lib/index.ts'
import type { Grant } from '../../../lib/remote/server/grant.ts'
import { codeOf } from '../../support/outcomes.ts'
import { type RemoteProcess, VirtualFleet } from './fleet.ts'

export const shopGrant: Grant = { root: '/shop', access: 'write', identities: [], address: '192.0.2.7' }

interface Tenant extends Pick<RemoteProcess<unknown>, 'client' | 'process'> {
  readonly fleet: VirtualFleet
  readonly coord: Coord<unknown>
}

/** Defines a test whose virtual clock runs until the test has finished. */
export function withTenant(title: string, run: (tenant: Tenant) => Promise<void>, members = 1): void {
  it(title, async () => {
    await using fleet = await VirtualFleet.start({ members, join: { valueEncoding: 'json' } })
    await fleet.offer(shopGrant)
    const { client, process } = fleet.connect<unknown>({ grant: shopGrant, root: '/shop', valueEncoding: 'json' })
    await fleet.until(run({ fleet, client, process, coord: fleet.machine.coord as Coord<unknown> }), 600_000)
  })
}

/** Makes `count` calls at once, and resolves with the number that succeed. */
export async function successesOf(count: number, call: (index: number) => Promise<unknown>): Promise<number> {
  const codes = await Promise.all(Array.from({ length: count }, (_, index) => codeOf(call(index))))
  return codes.filter((code) => code === 'done').length
}
