/** A second client of a member, with its own session and identity. */
import { codecOf } from '../../lib/api/values/values.ts'
import { Client, RenewingSession } from '../../lib/coord/client.ts'
import type { Coord } from '../../lib/index.ts'

/** Authenticates as `user` with the password `pw`. The client closes with the coord. */
export async function otherClient(coord: Coord<unknown>, user: string): Promise<Client<unknown>> {
  const { clock, entropy, requestTimeoutMs } = coord.operating
  const options = { sessionFactory: coord.hosting.door, clock, entropy, requestTimeoutMs, timeoutMs: 60_000 }
  const client = new Client<unknown>(new RenewingSession(options), '', codecOf('json'))
  coord.recipeContext().own(client)
  await client.addAuth('digest', `${user}:pw`)
  return client
}
