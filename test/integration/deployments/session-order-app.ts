/** A process of session-order.test.ts. It runs a member, clients or both, and appends the clients' records to files. */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { releasedWithClients } from '../../released/build.ts'
import { encode } from '../../simulation/session-order/records.ts'
import { type Concluding, Workload, type WorkloadPlan } from '../../simulation/session-order/workload.ts'

export interface AppOptions {
  readonly directory: string
  /** The release to run instead of the sources. */
  readonly release?: string | undefined
  readonly session: { readonly sessionTimeoutMs: number; readonly strictOrder?: boolean }
  readonly join?: JoinOptions | undefined
  readonly clientPort?: number | undefined
  /** The members to connect to, if the process has no member. */
  readonly urls?: readonly string[] | undefined
  readonly plan?: WorkloadPlan | undefined
}

export interface Command {
  readonly method: keyof Concluding | 'start' | 'close' | 'isMain'
  readonly argument?: unknown
}

const {
  directory,
  release,
  session,
  join: joining,
  clientPort,
  urls = [],
  plan,
} = JSON.parse(process.argv[2] as string) as AppOptions
const library = release === undefined ? { joinEnsemble, connect, serveClients } : await releasedWithClients(release)
const options = { ...session, requestTimeoutMs: 60_000, valueEncoding: 'utf8' } as const
process.on('disconnect', () => process.exit(1))

const coord =
  joining &&
  (await library.joinEnsemble({ storage: joining.share === undefined ? 'memory' : undefined, ...joining, ...options }))
// Without `authenticate`, a client of an earlier release is rejected behind the test's proxy.
if (coord !== undefined && clientPort !== undefined)
  await library.serveClients(coord, { port: clientPort, authenticate: () => ({ access: 'write' }) })
const client = coord ?? (await library.connect(urls, options))

let lines = ''
function flush(): void {
  if (lines !== '') appendFileSync(join(directory, `${plan?.name}.log`), lines)
  lines = ''
}
setInterval(flush, 20)

const workload =
  plan &&
  new Workload(client, plan, {
    log: (record) => {
      lines += `${encode(record)}\n`
    },
    sleep,
    now: () => Number(process.hrtime.bigint() / 1000n),
  })

async function execute({ method, argument }: Command): Promise<unknown> {
  if (method === 'isMain')
    return joining?.share === undefined ? coord?.member.role === 'leader' : coord?.member.pid === process.pid
  if (method === 'close' && workload === undefined) return client.close({ timeoutMs: 30_000 })
  return workload?.[method](argument as never)
}

process.on('message', (command: Command) => {
  void execute(command).then((value) => {
    flush()
    process.send?.({ value })
  })
})
process.send?.({})
