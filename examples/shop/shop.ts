/**
 * A shop that needs no external server. Run `npx tsx examples/shop/shop.ts`, then open http://localhost:8080.
 *
 * The command starts three processes. They share a member, and therefore its jobs, rate limits and topics. If you kill
 * one (`kill -9`), the others keep serving and start a replacement. See README.md for things to try.
 */
import { appendFileSync, mkdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { joinEnsemble } from 'embedded-coord'
import { keepProcesses } from './processes.ts'
import { serveShop } from './web.ts'

export interface Mail {
  readonly to: string
  readonly text: string
}

// In production, pass a persistent directory such as /var/lib/shop as the argument.
const folder = process.argv[2] ?? join(tmpdir(), 'embedded-coord-shop')
mkdirSync(folder, { recursive: true })
/** A stand-in for the mail server and the printer: appends a line to a file. */
const write = (file: string, line: string): void => appendFileSync(join(folder, file), `${line}\n`)

const coord = await joinEnsemble({ share: join(folder, 'coord'), valueEncoding: 'json' })

// One process creates the files while the others wait. This is where a database migration would go.
await coord.runOnce('create the files', () => write('mails.txt', 'mails:'))

const mails = coord.jobs<Mail>('mails')
// A mail may be sent twice if its process dies mid-job. A mail server can deduplicate by `key`.
await mails.work(({ to, text }, { key }) => write('mails.txt', `${to}: ${text} (${key})`), { capacity: 10 })

const reports = coord.jobs('reports')
await reports.work(async () => write('reports.txt', `${await coord.counter('/orders').get()} orders so far`))
reports.schedule('nightly', process.env['SHOP_REPORT'] ?? '0 3 * * *', {})

const stopping = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => stopping.abort())
await coord.topic('/stop').subscribe(() => stopping.abort())

const processes = await keepProcesses(coord, 3, stopping.signal)
await serveShop(coord, { port: Number(process.env['PORT'] ?? 8080), mails, processes, stopping: stopping.signal })
await coord.close() // last, because the open requests need it
process.exit()
