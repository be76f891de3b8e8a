/** The process that hosts the member for `share` and `remote`. It sends its parent the URL for remote clients. */
import { serveClients } from 'embedded-coord/adapters/clients'
import { embedMember, joinShared } from './member.ts'

const [via, folder] = process.argv.slice(2) as [string, string]

process.on('disconnect', () => process.exit())
if (via === 'share') {
  await joinShared(folder)
  process.send?.('')
} else process.send?.((await serveClients(await embedMember(folder), { port: 0 })).address)
