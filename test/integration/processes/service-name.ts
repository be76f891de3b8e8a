/**
 * A sole founder whose name resolves to the addresses in its arguments, after the host on which it listens. It runs in
 * a network namespace, and prints its role or its error. The addresses in 10.9.0.0/24 answer like other machines, and
 * only 10.9.0.1 belongs to an interface.
 */
import { execFileSync } from 'node:child_process'
import dns from 'node:dns'
import { joinEnsemble } from '../../../lib/index.ts'

for (const command of ['link set lo up', 'addr add 10.9.0.1/32 dev lo', 'route add local 10.9.0.0/24 dev lo'])
  execFileSync('ip', command.split(' '))
const [host, ...resolved] = process.argv.slice(2)
const addresses = resolved.map((address) => ({ address, family: 4 }))
const answer =
  addresses.length > 0 ? [null, addresses] : [Object.assign(new Error('no such name'), { code: 'ENOTFOUND' })]
const { lookup } = dns
Object.assign(dns, {
  lookup: (name: string, ...rest: never[]) =>
    name === 'orders'
      ? setImmediate(() => Reflect.apply(rest.at(-1) as never, undefined, answer))
      : Reflect.apply(lookup, dns, [name, ...rest]),
})

try {
  await using coord = await joinEnsemble({
    listen: { host, port: 7400 },
    storage: 'memory',
    advertise: 'ws://orders:7400',
    peers: ['ws://orders:7400'],
    secret: 'x'.repeat(32),
    sessionTimeoutMs: 2000,
  })
  console.log(coord.member.clusterId === '' ? 'has no ensemble' : 'has founded')
} catch (error) {
  console.log(`${(error as { code?: string }).code} ${String(error)}`)
}
