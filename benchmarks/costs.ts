/**
 * `npm run bench -- costs` measures the worst-case cost to a member of unauthenticated peers, read-only clients, and
 * clients that may write to a subtree with a quota. Each kind of client runs alone, and then all kinds run together.
 */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { WebSocket } from 'ws'
import { subprotocol } from '../adapters/clients/web-socket.ts'
import { valueFromBytes, valueToBytes } from '../lib/remote/protocol/value-bytes.ts'
import { Blocks } from './growth/measure.ts'
import { endProcess, watched } from './processes.ts'

const seconds = Number(process.env['SECONDS'] ?? 15)
const bigValues = 8
const quota = { hardCount: 10_000, hardBytes: 10_000_000 }
const program = fileURLToPath(import.meta.url)

interface Costs {
  readonly memoryMiB: number
  readonly blockMs: number
}

async function beMember(): Promise<void> {
  const coord = await joinEnsemble()
  for (let index = 0; index < bigValues; index += 1) await coord.create(`/big-${index}`, new Uint8Array(1_000_000))
  await coord.create('/writers')
  await coord.setQuota('/writers', quota)
  const { address } = await serveClients(coord, {
    port: 0,
    authenticate: (_request, token) => {
      if (token === 'reader') return { access: 'read' }
      if (token === 'writer') return { root: '/writers', access: 'write' }
      throw new Error(`no such user: ${token}`)
    },
  })
  const rss = (): number => process.memoryUsage.rss() / 2 ** 20
  const before = rss()
  let most = before
  const blocks = new Blocks()
  setInterval(() => {
    most = Math.max(most, rss())
  }, 20)
  process.on('message', () => {
    blocks.stop()
    process.send?.({ memoryMiB: most - before, blockMs: blocks.longest } satisfies Costs)
  })
  process.on('disconnect', () => process.exit())
  process.send?.(address)
}

/** A client that speaks the client protocol but ignores its limits. */
class Rogue {
  readonly #socket: WebSocket
  #calls = 0

  constructor(address: string) {
    this.#socket = new WebSocket(address, subprotocol, { perMessageDeflate: false })
    this.#socket.on('error', () => {})
  }

  /** Sends `hello`. Resolves when the member replies or closes the connection. */
  async greet(token: string): Promise<void> {
    if (!(await this.opened())) return
    const name = Array.from({ length: 32 }, () => Math.floor(Math.random() * 16).toString(16)).join('')
    const opening = { timeoutMs: 60_000, requestTimeoutMs: 10_000, answeredThrough: 0 }
    this.#send({
      kind: 'hello',
      version: 1,
      level: 12,
      link: name,
      nextLink: name,
      opening,
      received: 0,
      sentAt: 1,
      token,
    })
    await this.#next()
  }

  async opened(): Promise<boolean> {
    if (this.#socket.readyState === WebSocket.CONNECTING)
      await Promise.race([once(this.#socket, 'open').catch(() => {}), once(this.#socket, 'close')])
    return this.isOpen
  }

  get isOpen(): boolean {
    return this.#socket.readyState === WebSocket.OPEN
  }

  /** Sends the first fragment of a message and never completes it. */
  begin(bytes: number): void {
    this.#socket.send(new Uint8Array(bytes), { fin: false })
  }

  /** Stops reading replies. */
  pause(): void {
    this.#socket.pause()
  }

  call(...calls: readonly object[]): void {
    const numbered = calls.map((call) => {
      this.#calls += 1
      return { ...call, id: this.#calls }
    })
    this.#send({ kind: 'calls', calls: numbered, received: 0, sentAt: 1 })
  }

  /** Resolves with the next message, or undefined when the connection has ended. */
  async #next(): Promise<unknown> {
    if (!this.isOpen) return undefined
    const answer = await Promise.race([
      once(this.#socket, 'message'),
      once(this.#socket, 'close').then(() => undefined),
    ])
    return answer && valueFromBytes(answer[0])
  }

  /** Resolves when the send buffer is empty. */
  async drained(): Promise<void> {
    while (this.isOpen && this.#socket.bufferedAmount > 0) await sleep(5)
  }

  close(): void {
    this.#socket.terminate()
  }

  #send(message: object): void {
    if (this.isOpen) this.#socket.send(valueToBytes(message))
  }
}

const atOnce = 50

/** Keeps `count` connections open, connecting in batches and replacing any that the member closes. */
async function keep(count: number, isOver: () => boolean, begin: () => Promise<Rogue>): Promise<void> {
  const all: (Rogue | undefined)[] = Array.from({ length: count })
  while (!isOver()) {
    const missing = [...all.keys()].filter((index) => all[index]?.isOpen !== true).slice(0, atOnce)
    // Time out, because a client may never be notified that its connection failed.
    const begun = await Promise.all(missing.map(() => Promise.race([begin(), sleep(3000, undefined)])))
    for (const [place, index] of missing.entries()) all[index] = begun[place]
    await sleep(20)
  }
  for (const one of all) one?.close()
}

const reading = (read: object): object => ({ kind: 'read', read, consistency: 'session' })
const longPath = (index: number): string => `/${'x'.repeat(16_000)}${index}`

type Kind = (address: string, isOver: () => boolean) => Promise<unknown>

async function greeted(address: string, token: string): Promise<Rogue> {
  const rogue = new Rogue(address)
  await rogue.greet(token)
  return rogue
}

const kinds: Readonly<Record<string, Kind>> = {
  strangers: (address, isOver) =>
    Promise.all([
      keep(1500, isOver, async () => {
        const rogue = new Rogue(address)
        if (await rogue.opened()) rogue.begin(60_000)
        return rogue
      }),
      keep(20, isOver, () => greeted(address, `${Math.random()}`)),
    ]),
  readers: (address, isOver) =>
    Promise.all([
      keep(40, isOver, async () => {
        const rogue = await greeted(address, 'reader')
        rogue.begin(15_000_000)
        return rogue
      }),
      keep(40, isOver, async () => {
        const rogue = await greeted(address, 'reader')
        rogue.pause()
        for (let index = 0; index < bigValues; index += 1)
          rogue.call(reading({ type: 'getData', path: `/big-${index}` }))
        return rogue
      }),
      keep(20, isOver, async () => {
        const rogue = await greeted(address, 'reader')
        for (let index = 0; index < 5000 && rogue.isOpen; index += 100) {
          const paths = Array.from({ length: 100 }, (_, one) => longPath(index + one))
          rogue.call(...paths.map((path) => reading({ type: 'exists', path, watch: true })))
          await rogue.drained()
        }
        return rogue
      }),
    ]),
  writers: (address, isOver) =>
    keep(40, isOver, async () => {
      const rogue = await greeted(address, 'writer')
      const name = `${Math.random()}`
      let cxid = 0
      const write = (operation: object): object => {
        cxid += 1
        return { kind: 'write', cxid, operation }
      }
      const data = new Uint8Array(10_000)
      for (let round = 0; round < 20 && rogue.isOpen; round += 1) {
        const keys = Array.from({ length: 1000 }, (_, index) => ({ key: `${name}-${round}-${index}`, calls: 1 }))
        const limit = {
          of: 'limit',
          limit: 9,
          perMs: 86_400_000,
          lateMs: 0,
          uses: 1,
          isFixed: false,
          back: [],
          items: keys,
        }
        rogue.call(
          ...keys
            .slice(0, 100)
            .map(({ key }) => write({ type: 'create', path: `/writers/${key}`, data, mode: 'persistent' })),
          write({ type: 'decide', path: '/writers/limits/x', request: limit }),
        )
        await rogue.drained()
      }
      return rogue
    }),
}

async function measured(names: readonly string[]): Promise<string> {
  const member: ChildProcess = watched(fork(program, ['member'], { stdio: ['ignore', 'pipe', 'pipe', 'ipc'] }))
  let lines = 0
  for (const stream of [member.stdout, member.stderr])
    stream?.on('data', (text: Buffer) => {
      lines += text.toString().split('\n').length - 1
    })
  const [address] = await once(member, 'message')
  const end = performance.now() + seconds * 1000
  await Promise.all(names.map((name) => (kinds[name] as Kind)(address, () => performance.now() > end)))
  member.send('costs')
  const [{ memoryMiB, blockMs }] = (await once(member, 'message')) as [Costs]
  await endProcess(member)
  return `| ${names.join(', ')} | ${memoryMiB.toFixed(0)} | ${blockMs.toFixed(0)} | ${lines} |`
}

/** Runs the benchmark. Always returns `true`, because there is no pass criterion. */
export async function runCosts(): Promise<boolean> {
  // The member may reset a connection during the upgrade request, and `ws` does not always catch that error.
  process.on('uncaughtException', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'ECONNRESET') throw error
  })
  console.log(
    `| all together, for ${seconds} s | memory, MiB | longest block, ms | lines in the log |\n| --- | --: | --: | --: |`,
  )
  const all = Object.keys(kinds)
  for (const names of [...all.map((name) => [name]), all]) console.log(await measured(names))
  return true
}

if (process.argv[1] === program && process.argv[2] === 'member') await beMember()
