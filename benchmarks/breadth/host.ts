/** The process that hosts the member for `share` and `remote`, or the floor. It sends its parent the address. */
import { serveFloor } from './floor.ts'
import { embedMember, joinShared } from './member.ts'

const [via, folder, side] = process.argv.slice(2) as [string, string, string]

process.on('disconnect', () => process.exit())
if (side === 'floor') process.send?.(await serveFloor(folder, via === 'remote'))
else if (via === 'share') {
  await joinShared(folder)
  process.send?.('')
} else {
  const { serveClients } = await import('embedded-coord/adapters/clients')
  process.send?.((await serveClients(await embedMember(folder), { port: 0 })).address)
}
