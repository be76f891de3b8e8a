/** A load generator for key-value stores, controlled over IPC. It uses either this library, or Redis with ioredis. */
import { createRequire } from 'node:module'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { inLanes, serveCommands } from './lanes.mjs'

const resolutionMs = 1
const value = 'x'.repeat(100)

/** Adapters with a common interface. Values are strings, and every key has a TTL. */
const systems = {
  async embedded({ options, folder }) {
    const { joinEnsemble } = await import('../../dist/lib/index.js')
    const storage = options?.share === undefined ? { storage: folder ?? 'memory' } : {}
    const coord = await joinEnsemble({ ...options, ...storage, valueEncoding: 'utf8', requestTimeoutMs: 60_000 })
    const store = coord.keyValue('bench')
    const local = { consistency: 'session' }
    return {
      set: (key, ttlMs) => store.set(key, value, { ttlMs }),
      add: (key, ttlMs) => store.add(key, 1, { ttlMs }),
      get: (key) => store.get(key),
      getLocal: (key) => store.get(key, local),
      keys: () => store.keys(),
      clear: () => store.clear(),
    }
  },

  async redis({ port, installed }) {
    const Redis = createRequire(`${installed}/package.json`)('ioredis')
    const client = new Redis({ host: '127.0.0.1', port, maxRetriesPerRequest: null })
    // The usual script for a counter with a window, which returns the same two numbers as `add`.
    const lua = `local value = redis.call('incr', KEYS[1])
      if value == 1 then redis.call('pexpire', KEYS[1], ARGV[1]) end
      return { value, redis.call('pttl', KEYS[1]) }`
    client.defineCommand('addInWindow', { numberOfKeys: 1, lua })
    await client.ping()
    return {
      set: (key, ttlMs) => client.set(key, value, 'PX', ttlMs),
      add: (key, ttlMs) => client.addInWindow(key, ttlMs),
      get: (key) => client.get(key),
      getLocal: (key) => client.get(key),
      keys: () => client.keys('*'),
      clear: () => client.flushdb(),
    }
  },
}

let system
const delay = monitorEventLoopDelay({ resolution: resolutionMs })

serveCommands({
  async connect({ kind, settings }) {
    system = await systems[kind](settings)
  },

  /** Calls `method` on `count` keys in turn. A read that does not return the stored value fails the measurement. */
  async use({ method, count, outstanding, seconds, ttlMs }) {
    const keys = Array.from({ length: count }, (_, index) => `${method === 'add' ? 'hits' : 'user'}:${index}`)
    const call = system[method]
    const sample = await inLanes(outstanding, seconds, (turn) => call(keys[turn % count], ttlMs))
    if (sample.failed > 0) throw new Error(`${sample.failed} calls of ${method} failed`)
    if (method.startsWith('get') && (await call(keys.at(-1))) !== value) throw new Error('a key has the wrong value')
    return sample
  },

  /** Sets `count` keys. With `expireInMs`, all keys expire at about the same time; otherwise each has `ttlMs`. */
  async fill({ count, ttlMs, expireInMs }) {
    const expiresAt = performance.now() + expireInMs
    let next = 0
    const lane = async () => {
      while (next < count)
        await system.set(`user:${next++}`, ttlMs ?? Math.max(1, Math.round(expiresAt - performance.now())))
    }
    await Promise.all(Array.from({ length: 200 }, lane))
  },

  countKeys: async () => (await system.keys()).length,

  async clear() {
    await system.clear()
  },

  /** The bytes of live objects and buffers, after garbage collection. */
  async liveBytes() {
    setFlagsFromString('--expose-gc')
    const collect = runInNewContext('gc')
    collect()
    // Buffers are freed asynchronously.
    await new Promise((resolve) => setTimeout(resolve, 200))
    collect()
    const { heapUsed, external } = process.memoryUsage()
    return heapUsed + external
  },

  /** The longest block of the event loop since the last call. */
  longestBlock() {
    const ms = delay.max / 1e6 - resolutionMs
    delay.reset()
    delay.enable()
    return Math.max(0, ms)
  },
})
