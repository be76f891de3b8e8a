/** Scaling cases for the most expensive requests of a client that respects only the message size limit. */
import type { CallResult } from '../../lib/ports/session-link.ts'
import { valueToBytes } from '../../lib/remote/protocol/value-bytes.ts'
import { HandClient } from '../../test/behaviour/remote-clients/hand-client.ts'
import type { Case } from './case.ts'

async function greeted(coord: ConstructorParameters<typeof HandClient>[0]): Promise<HandClient> {
  const client = new HandClient(coord)
  client.greet()
  while (client.messages.length === 0) await turn()
  return client
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

async function answered(client: HandClient, call: object): Promise<CallResult> {
  const id = client.call(call)
  for (let seen = 0; ; await turn()) {
    if (client.ended !== undefined) throw new Error(`the member closed the connection: ${client.ended}`)
    if (client.messages.length === seen) continue
    seen = client.messages.length
    const result = client.resultOf(id)
    if (result !== undefined) return result
    client.acknowledge()
  }
}

const calling = (name: string, size: number, callOf: (count: number) => object): Case => ({
  name: `a hostile client: ${name}`,
  size,
  prepare: async (coord, count, placed) => {
    await coord.create('/long', 'x'.repeat(100_000))
    const client = await greeted(placed.coord)
    return () => answered(client, callOf(count))
  },
})

/** A case that sends the same call many times without waiting for replies. */
const callingOften = (name: string, size: number, call: object, before: readonly object[] = []): Case => ({
  name: `a hostile client: ${name}`,
  size,
  prepare: async (coord, count, placed) => {
    await coord.create('/listed', '', { acl: longAcl })
    const client = await greeted(placed.coord)
    for (const [index, operation] of before.entries())
      await answered(client, { kind: 'write', cxid: index + 1, operation })
    return async () => {
      for (let left = count; left > 1; left -= 1) client.call(call)
      await answered(client, call)
    }
  },
})

const longAcl = Array.from({ length: 1000 }, (_, index) => ({
  scheme: 'ip',
  id: `10.${index >> 8}.${index & 255}.0/24`,
  permissions: 'r',
})).concat({ scheme: 'world', id: 'anyone', permissions: 'cdrwa' })

const ephemerals = {
  type: 'multi',
  operations: Array.from({ length: 10_000 }, (_, index) => ({ type: 'create', path: `/e${index}`, mode: 'ephemeral' })),
}
const reading = (one: object): object => ({ kind: 'read', read: one, consistency: 'session' })

const check = { type: 'check', path: '/', version: -1 }
const read = { type: 'getData', path: '/long' }

export const hostile: readonly Case[] = [
  calling('a long multi', 10_000, (count) => {
    const operations = Array.from({ length: count }, () => check)
    return { kind: 'write', cxid: 1, operation: { type: 'multi', operations } }
  }),
  calling('one long value, many times', 3_000, (count) => {
    const reads = Array.from({ length: count }, () => read)
    return { kind: 'read', read: { type: 'multiRead', reads }, consistency: 'session' }
  }),
  callingOften('reads behind a long ACL', 2_000, reading({ type: 'exists', path: '/listed', watch: false })),
  callingOften('many ephemeral nodes', 100, reading({ type: 'getEphemerals', prefix: '/x' }), [ephemerals]),
  callingOften('logins', 2_000, { kind: 'auth', scheme: 'digest', credentials: new TextEncoder().encode('ann:pw') }),
  {
    name: 'a hostile client: unexpected values',
    size: 4_000_000,
    prepare: async (_coord, count, placed) => {
      const client = await greeted(placed.coord)
      const name = valueToBytes('x')
      const head = Buffer.from([0x9a, 0, 0, 0, 0])
      head.writeUInt32BE(count, 1)
      const frame = Buffer.concat([Buffer.from([0xa1]), name, head, Buffer.alloc(count)])
      return async () => {
        client.sendBytes(frame)
        while (client.ended === undefined) await turn()
      }
    },
  },
]
