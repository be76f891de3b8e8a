/**
 * A benchmark process for each deployment mode, controlled over IPC. Its member runs on its event loop, in a thread, in
 * another local process, or on a server. The same program also acts as the host or server.
 */
import { pbkdf2 } from 'node:crypto'
import { connect } from '../../dist/adapters/clients/client.js'
import { serveClients } from '../../dist/adapters/clients/index.js'
import { joinEnsemble } from '../../dist/lib/index.js'
import { inLanes, openLoop, serveCommands } from './lanes.mjs'

const requestTimeoutMs = 60_000
/** Generous, because the benchmark saturates the machine. */
const connectTimeoutMs = 300_000
const atOnce = 50

let client
let clients = []
let writing
/** The number of sessions not yet notified of the last change, and the callback to run when it reaches 0. */
let unheard = 0
let heard = () => {}

const operations = {
  write: (data, { keys }) => {
    return (turn) => client.setData(`/key-${turn % keys}`, data)
  },
  read: (_, { keys }) => {
    return (turn) => client.getData(`/key-${turn % keys}`)
  },
  /** Supports only one lane, because all lanes would share the same listeners. */
  notification: (data) => {
    return async () => {
      unheard = clients.length
      const told = new Promise((resolve) => {
        heard = resolve
      })
      await client.setData('/watched', data)
      await told
    }
  },
}

async function inPortions(count, make) {
  const made = []
  while (made.length < count) {
    made.push(...(await Promise.all(Array.from({ length: Math.min(atOnce, count - made.length) }, make))))
  }
  return made
}

serveCommands({
  async join({ options }) {
    client = await joinEnsemble({ requestTimeoutMs, ...options })
  },

  async connect({ addresses }) {
    client = await connect(addresses, { requestTimeoutMs })
  },

  async serve({ port = 0 }) {
    const { address } = await serveClients(client, { port })
    return address
  },

  async prepare({ keys, bytes, listeners }) {
    const data = new Uint8Array(bytes)
    for (let key = 0; key < keys; key += 1) await client.create(`/key-${key}`, data)
    await client.create('/watched', data)
    clients = await inPortions(listeners, () => client.openSession())
    const tell = () => {
      unheard -= 1
      if (unheard === 0) heard()
    }
    await Promise.all(clients.map((session) => session.addWatch('/watched', 'persistent', tell)))
  },

  async run({ load, seconds }) {
    const sample = await inLanes(
      load.outstanding,
      seconds,
      operations[load.operation](new Uint8Array(load.bytes), load),
    )
    return load.operation === 'notification' ? { ...sample, count: sample.count * clients.length } : sample
  },

  /** Adds `count` clients, each with its own connection and session. */
  async connectMany({ addresses, count }) {
    const options = { requestTimeoutMs, connectTimeoutMs }
    clients.push(...(await inPortions(count, () => connect(addresses, options))))
  },

  /** Memory usage in bytes, after garbage collection. */
  memory() {
    globalThis.gc?.()
    globalThis.gc?.()
    return process.memoryUsage()
  },

  /** Starts an open loop in which each client writes every `everyMs`. */
  /** Saturates libuv's thread pool until the process ends. */
  hashPasswords() {
    const hash = () => pbkdf2('password', 'salt', 100_000, 64, 'sha512', hash)
    for (let count = 0; count < 16; count++) hash()
  },

  async beginWriting({ everyMs }) {
    const writers = clients.length === 0 ? [client] : clients
    await writers[0].create('/written')
    writing = writers.map((writer) => openLoop(everyMs, () => writer.setData('/written', new Uint8Array(8))))
  },

  /** Stops writing and returns each client's acknowledgement times on the shared clock. */
  endWriting: () => writing.map((loop) => loop.end().acknowledgedAt),
})
