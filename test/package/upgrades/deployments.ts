/** The examples that are rehearsed, each with the way in which its manual replaces a process. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { encodeRecord } from '../../../lib/core/lease/record.ts'
import { fileLease } from '../../released/file-lease.ts'
import { textOf } from '../../repo/docs/pages.ts'
import { repeatsOf } from './ledger.ts'
import type { Site } from './site.ts'

/** The three processes of an example. */
export interface Deployment {
  /** The flags with which the CLI reaches the ensemble. */
  readonly flags: () => readonly string[]
  readonly startAll: () => void
  /** Replaces the oldest process with one of the installed build. */
  readonly replace: () => Promise<void>
  /** Sends a user's request, which has the given number. */
  readonly request: (number: number) => Promise<Response>
  /** Checks the example's own data against the answers to all successful requests. */
  readonly verify: (answers: readonly string[]) => Promise<void> | void
}

export interface Example {
  readonly title: string
  readonly program: string
  readonly losesDataInFullStop?: boolean
  /** What the changelog says about a short secret: it must be replaced, or may stay behind mutual TLS. */
  readonly shortSecret?: 'replaced' | 'kept'
  readonly deploy: (site: Site) => Deployment | Promise<Deployment>
}

/** The addresses that the network namespace of a rehearsal has besides loopback. */
export const subnet = '10.9.0'
export const shortSecret = 'a short secret'
const [memberPort, port] = [7400, 8080]
const three = [0, 1, 2]

const assertCountedOnce = (answers: readonly string[]): void =>
  assert.deepEqual(repeatsOf(answers), [], 'numbers that two requests got')

/** Three founders, each of which is stopped and then started again. */
function founders(
  site: Site,
  variablesOf: (index: number) => NodeJS.ProcessEnv,
): Pick<Deployment, 'startAll' | 'replace'> {
  const indexes = new Map<number | undefined, number>()
  const start = (index: number): void => void indexes.set(site.spawn(variablesOf(index)).pid, index)
  return {
    startAll: () => three.forEach(start),
    replace: async () => {
      const pid = site.pids[0] as number
      await site.until('the member can stop', () => site.command<boolean>('reserveStop', pid))
      await site.stop(pid)
      start(indexes.get(pid) as number)
    },
  }
}

/** Interchangeable replicas with new addresses. A replica starts before its predecessor stops. */
async function replicas(site: Site): Promise<Deployment> {
  // A closed predecessor spares the first replica the wait for `replaceAfterMs`.
  const closed = { cluster: 'closed', epoch: 1, addresses: [], replaceAfterMs: 30_000, isClosed: true }
  const lease = fileLease(site.folder.at('lease'))
  await lease.replace(undefined, encodeRecord(closed, 'first'), new AbortController().signal)
  const hosts = new Map<number | undefined, string>()
  const start = (): void => {
    const host = `${subnet}.${hosts.size + 1}`
    const variables = { POD_IP: host, PRIVATE_IP: host, HOST: host, PORT: `${port}` }
    hosts.set(site.spawn(variables).pid, host)
  }
  const hostAt = (index: number): string => hosts.get(site.pids.at(index)) ?? assert.fail('no such replica runs')
  return {
    flags: () => ['--peers', `ws://${hostAt(-1)}:${memberPort}`],
    startAll: () => three.forEach(start),
    replace: async () => {
      start()
      await site.untilWorking(4)
      await site.stop(site.pids[0] as number)
    },
    request: (number) => fetch(`http://${hostAt(number % 3)}:${port}/`),
    verify: assertCountedOnce,
  }
}

export const examples: readonly Example[] = [
  {
    title: 'the shop, with share',
    program: 'shop/shop.ts',
    deploy: (site) => {
      // The shop starts its other processes itself, and replaces those that exit.
      const start = (): void => void site.spawn({ SHOP_DIR: site.folder.path, PORT: `${port}` })
      const mailed = (): string[] =>
        readFileSync(site.folder.at('mails.txt'), 'utf8')
          .match(/(?<=: order )\d+/g)
          ?.map((number) => `${number}\n`) ?? []
      return {
        flags: () => ['--share', site.folder.at('coord')],
        startAll: start,
        replace: () => site.stop(site.pids[0] as number),
        request: () => fetch(`http://127.0.0.1:${port}/orders`, { method: 'POST' }),
        verify: async (answers) => {
          await site.until('every order has its mail', () => new Set([...mailed(), ...answers]).size <= mailed().length)
          assertCountedOnce(answers)
          assertCountedOnce(mailed())
        },
      }
    },
  },
  {
    title: 'the production program, with peers',
    program: 'frameworks/machines/server.mjs',
    shortSecret: 'kept',
    deploy: (site) => {
      const hostOf = (index: number): string => `${subnet}.${index + 1}`
      const [certify] = /^openssl req .*?^\}$/ms.exec(textOf('docs/operations/production.md')) ?? []
      const script = [certify, ...three.map((index) => `certify orders-${index} ${hostOf(index)}`)].join('\n')
      execFileSync('sh', ['-ec', script], { cwd: site.folder.path, stdio: 'pipe' })
      const peers = three.map((index) => `wss://${hostOf(index)}:${memberPort}`).join()
      const fileOf = (name: string): string => site.folder.at('orders-0', name)
      return {
        ...founders(site, (index) => ({
          COORD_NAME: `orders-${index}`,
          COORD_HOST: hostOf(index),
          COORD_PEERS: peers,
          PORT: `${port}`,
          CONFIGURATION_DIRECTORY: site.folder.at(`orders-${index}`),
          STATE_DIRECTORY: site.folder.at(`orders-${index}`),
        })),
        flags: () => [
          '--peers',
          peers,
          '--ca',
          fileOf('ca.crt'),
          '--cert',
          fileOf('tls.crt'),
          '--key',
          fileOf('tls.key'),
        ],
        request: (number) => fetch(`http://${hostOf(number % 3)}:${port}/`),
        verify: assertCountedOnce,
      }
    },
  },
  {
    title: 'the microservices, with peers',
    program: 'microservices/main.ts',
    // Its members use the application's HTTP server, which may be behind a proxy.
    shortSecret: 'replaced',
    deploy: (site) => {
      const ports = three.map((index) => port + index)
      const peers = three.map((index) => `ws://127.0.0.1:${ports[index]}`).join()
      const read = async <T>(index: number, path: string): Promise<T> =>
        (await (await fetch(`http://127.0.0.1:${ports[index]}${path}`)).json()) as T
      return {
        ...founders(site, (index) => ({
          NAME: ['gateway', 'orders', 'billing'][index],
          PORT: `${ports[index]}`,
          PEERS: peers,
          COORD_SECRET: shortSecret,
          COORD_DIR: site.folder.at(`member-${index}`),
        })),
        flags: () => ['--peers', peers],
        request: (number) =>
          fetch(`http://127.0.0.1:${ports[0]}/orders`, { method: 'POST', body: `{"id":"${number}","items":1}` }),
        verify: async (answers) => {
          const ids = answers.map((answer) => (JSON.parse(answer) as { id: string }).id)
          await site.until('every order has its invoice', async () => {
            const invoices = await read<string[]>(2, '/invoices')
            return ids.every((id) => invoices.includes(id))
          })
          assert.ok((await read<number>(1, '/sold')) >= ids.length)
        },
      }
    },
  },
  {
    title: 'replicas with bootstrap and an archive',
    program: 'frameworks/kubernetes-archive/server.mjs',
    shortSecret: 'replaced',
    deploy: replicas,
  },
  {
    title: 'replicas with bootstrap, in memory',
    program: 'frameworks/postgres-replicas/server.mjs',
    losesDataInFullStop: true,
    shortSecret: 'replaced',
    deploy: replicas,
  },
]
