/**
 * A sole founder whose name resolves to the addresses in its arguments. It runs in a network namespace, and prints its
 * warnings. The addresses in 10.9.0.0/24 answer like other machines, and only 10.9.0.1 belongs to an interface.
 */
import { execFileSync } from 'node:child_process'
import dns from 'node:dns'
import { joinEnsemble, setWarningHandler } from '../../../lib/index.ts'
import { otherMachinesAt } from '../../../lib/system/other-machines.ts'

for (const command of ['link set lo up', 'addr add 10.9.0.1/32 dev lo', 'route add local 10.9.0.0/24 dev lo'])
  execFileSync('ip', command.split(' '))
const addresses = process.argv.slice(2).map((address) => ({ address, family: 4 }))
const { lookup } = dns
Object.assign(dns, {
  lookup: (name: string, ...rest: never[]) =>
    name === 'orders'
      ? setImmediate(() => Reflect.apply(rest.at(-1) as never, undefined, [null, addresses]))
      : Reflect.apply(lookup, dns, [name, ...rest]),
})

const warnings: string[] = []
setWarningHandler(({ code, message }) => code === 'COORD_WARN_SHARED_ADDRESS' && warnings.push(message))
const coord = await joinEnsemble({
  listen: { host: '10.9.0.1', port: 7400 },
  storage: 'memory',
  advertise: 'ws://orders:7400',
  peers: ['ws://orders:7400'],
  secret: 'x'.repeat(32),
})
// The member's own check has begun earlier, and takes the same steps.
await otherMachinesAt('orders', 7400)
await coord.close()
console.log(JSON.stringify(warnings))
