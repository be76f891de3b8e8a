/** The deployment modes of the scaling cases. Client and member run in this process, so both are measured. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Client, type Coord, joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'

export interface Placed extends AsyncDisposable {
  readonly client: Client<string>
  /** The underlying member, for operator requests. */
  readonly coord: Coord<string>
  /** The CLI arguments that select this member. */
  readonly route: readonly string[]
}

const options = { valueEncoding: 'utf8', sessionTimeoutMs: 600_000, requestTimeoutMs: 600_000 } as const

async function connected(): Promise<Placed> {
  const coord = await joinEnsemble(options)
  const { address } = await serveClients(coord, { port: 0 })
  const client = await connect(address, options)
  const close = async (): Promise<void> => {
    await client.close()
    await coord.close()
  }
  return { client, coord, route: ['--url', address], [Symbol.asyncDispose]: close }
}

async function shared(): Promise<Placed> {
  const folder = await mkdtemp(join(tmpdir(), 'embedded-coord-growth-'))
  const coord = await joinEnsemble({ ...options, share: folder })
  const close = async (): Promise<void> => {
    await coord.close()
    await rm(folder, { recursive: true, force: true })
  }
  return { client: coord, coord, route: ['--share', folder], [Symbol.asyncDispose]: close }
}

async function listening(own: { readonly thread?: true } = {}): Promise<Placed> {
  const coord = await joinEnsemble({ storage: 'memory', ...options, ...own, listen: { port: 0 } })
  return {
    client: coord,
    coord,
    route: ['--peers', coord.member.address],
    [Symbol.asyncDispose]: () => coord.close(),
  }
}

/** A deployment mode. `connect` uses a remote client, and `share` uses the local socket of a shared member. */
export type Place = 'here' | 'thread' | 'share' | 'connect'

export const places: Readonly<Record<Place, () => Promise<Placed>>> = {
  here: () => listening(),
  thread: () => listening({ thread: true }),
  share: shared,
  connect: connected,
}
