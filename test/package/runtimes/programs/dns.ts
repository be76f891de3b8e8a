/** A member finds the ensemble by an SRV record, which a DNS server on loopback answers. */
import assert from 'node:assert/strict'
import { createSocket } from 'node:dgram'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { joinEnsemble } from 'embedded-coord'
import { dnsDiscovery } from 'embedded-coord/adapters/discovery-dns'

const headerBytes = 12
const encodeName = (name: string): Buffer =>
  Buffer.from(
    `${name
      .split('.')
      .map((label) => String.fromCharCode(label.length) + label)
      .join('')}\0`,
    'latin1',
  )
const uint16s = (...values: number[]): Buffer => Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]))

/** Answers the query's question with one SRV record (RFC 2782). */
function srvResponse(query: Buffer, port: number): Buffer {
  const question = query.subarray(headerBytes, query.indexOf(0, headerBytes) + 5)
  const header = uint16s(query.readUInt16BE(0), 0x8580, 1, 1, 0, 0)
  const data = Buffer.concat([uint16s(0, 0, port), encodeName('127.0.0.1')])
  // A pointer to the question's name, type SRV, class IN, a TTL of zero, and the length of the data.
  return Buffer.concat([header, question, uint16s(0xc000 + headerBytes, 33, 1, 0, 0, data.length), data])
}

const name = '_coord._tcp.orders.test'
const first = await joinEnsemble({ name: 'first', listen: { port: 0 }, storage: 'memory', valueEncoding: 'utf8' })
const port = Number(new URL(first.member.address as string).port)
const server = createSocket('udp4').on('message', (query, sender) => {
  if (query.includes(encodeName(name))) server.send(srvResponse(query, port), sender.port, sender.address)
})
await once(server.bind(0, '127.0.0.1'), 'listening')
// Use a private resolver so that the test never queries the machine's DNS servers.
const resolver = new Resolver()
resolver.setServers([`127.0.0.1:${server.address().port}`])
const peers = dnsDiscovery({
  name,
  resolver: {
    resolveSrv: (service) => resolver.resolveSrv(service),
    lookup: () => assert.fail('SRV discovery looks up no addresses'),
  },
})

const second = await joinEnsemble({
  name: 'second',
  listen: { port: 0 },
  storage: 'memory',
  peers,
  valueEncoding: 'utf8',
  joinTimeoutMs: 20_000,
})
await second.create('/greeting', 'hello')
await first.sync('/')
assert.equal((await first.getData('/greeting')).data, 'hello')
await second.leave()
await first.close()
server.close()
console.log('ok')
