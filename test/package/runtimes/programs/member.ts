/**
 * Usage: `INDEX PORT...`. Joins an ensemble with one member on each port, and waits until it has seen a write from
 * every member.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'

const [index = 0, ...ports] = process.argv.slice(2).map(Number)
const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
const coord = await joinEnsemble({
  name: `member-${index}`,
  listen: { port: ports[index] as number },
  storage: 'memory',
  peers,
})
await coord.create(`/member-${index}`)
for (const other of ports.keys()) while (!(await coord.exists(`/member-${other}`))) await sleep(20)
console.log('all members have written')
