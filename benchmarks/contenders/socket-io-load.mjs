/**
 * A process of the Socket.IO benchmark, controlled over IPC. It is either a Socket.IO server, with this library's
 * adapter or the Redis adapter, or the process that holds the clients.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import { Server } from 'socket.io'
import { io as connectClient } from 'socket.io-client'
import { serveCommands, sharedClockMs } from './lanes.mjs'

const adapters = {
  async embedded({ options, folder, adapterOptions }) {
    const { joinEnsemble } = await import('../../dist/lib/index.js')
    const { createAdapter } = await import('../../dist/adapters/socket.io/index.js')
    const storage = options?.share === undefined ? { storage: folder ?? 'memory' } : {}
    return createAdapter(await joinEnsemble({ ...options, ...storage, requestTimeoutMs: 60_000 }), adapterOptions)
  },

  async redis({ port, installed }) {
    const load = createRequire(`${installed}/package.json`)
    const Redis = load('ioredis')
    const connections = [0, 1].map(() => new Redis({ host: '127.0.0.1', port }).on('error', () => {}))
    await Promise.all(connections.map((connection) => connection.ping()))
    return load('@socket.io/redis-adapter').createAdapter(...connections)
  },
}

let io
/** The latencies of the received broadcasts, per client. */
let latenciesMs = []

serveCommands({
  /** Starts a Socket.IO server and returns its port. */
  async serve({ kind, settings }) {
    const http = createServer()
    io = new Server(http, { adapter: await adapters[kind](settings) })
    await io.sockets.adapter.init()
    await once(http.listen(0, '127.0.0.1'), 'listening')
    return http.address().port
  },

  /** Broadcasts `count` events of about 100 bytes at a fixed rate. */
  async broadcast({ count, perSecond }) {
    const began = sharedClockMs()
    for (let sent = 0; sent < count; await sleep(Math.max(1, 1000 / perSecond))) {
      const due = Math.min(count, Math.floor(((sharedClockMs() - began) * perSecond) / 1000) + 1)
      for (; sent < due; sent += 1) io.emit('event', { at: sharedClockMs(), text: 'x'.repeat(70) })
    }
  },

  /** Makes one round trip to the other servers after another. */
  async roundTrips({ seconds }) {
    for (const end = sharedClockMs() + seconds * 1000; sharedClockMs() < end; ) await io.in('empty').fetchSockets()
  },

  /** Connects one client to each port. */
  async connect({ ports }) {
    latenciesMs = ports.map(() => [])
    for (const [index, port] of ports.entries()) {
      const socket = connectClient(`http://127.0.0.1:${port}`, { transports: ['websocket'] })
      socket.on('event', ({ at }) => latenciesMs[index].push(sharedClockMs() - at))
      await once(socket, 'connect')
    }
  },

  receivedCount: () => latenciesMs.reduce((sum, { length }) => sum + length, 0),

  takeLatencies: () => latenciesMs.map((latencies) => latencies.splice(0)),
})
