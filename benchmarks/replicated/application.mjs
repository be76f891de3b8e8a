/** One of the three application processes of a side, which share its load. Every result is checked. */
import { setTimeout as sleep, setImmediate as turnEnd } from 'node:timers/promises'
import { serveCommands } from '../contenders/lanes.mjs'
import { check, etcd, keyCount, lanesMax, ours, redis, value } from './systems.mjs'

const processCount = 3
const lightPerSecond = 100
const latenciesMax = 500

const range = (count) => Array.from({ length: count }, (_, index) => index)

let system
let index
let number
let received = 0
const arrivals = new Map()

const operations = {
  set: (n, lane) => system.set(n, lane),
  get: async (n) => check((await system.get(n)).text === value.text, 'get'),
  local: async (n) => check((await system.local(n)).text === value.text, 'local'),
  lock: (n, lane) => system.lock(n, lane),
  limit: async (n, lane) => check(await system.limit(n, lane), 'limit'),
  // A message is complete when it is acknowledged, and the sender's own subscriber has it.
  message: (n, lane) => Promise.all([new Promise((resolve) => arrivals.set(n, resolve)), system.message(n, lane)]),
  job: async (n, lane) => check((await system.job(n, lane)) === n, 'job'),
}

function onMessage({ n }) {
  received += 1
  arrivals.get(n)?.()
  arrivals.delete(n)
}

async function timed(operation, lane, times) {
  const start = performance.now()
  number += processCount
  await operations[operation](number, lane)
  times.push(performance.now() - start)
}

async function inLanes(operation, seconds, lanes) {
  const [times, end] = [[], performance.now() + seconds * 1000]
  const run = async (lane) => {
    for (let turn = 1; performance.now() < end; turn += 1) {
      await timed(operation, lane, times)
      // A local read never yields to the event loop by itself.
      if (operation === 'local' && turn % 100 === 0) await turnEnd()
    }
  }
  await Promise.all(range(lanes).map(run))
  const step = Math.ceil(times.length / latenciesMax)
  return { count: times.length, latenciesMs: times.filter((_, at) => at % step === 0) }
}

serveCommands({
  async open({ settings }) {
    index = settings.index
    number = index
    system = await { ours, etcd, redis }[settings.system](settings, onMessage)
    for (const n of range(keyCount)) if (n % processCount === index) await system.set(n, 0)
  },
  subscribe: async () => void (await system.subscribe()),
  work: async () => void (await system.work()),
  received: () => received,
  /** The three processes have 20 callers in all. */
  busy: ({ operation, seconds }) => inLanes(operation, seconds, index === 2 ? lanesMax - 1 : lanesMax),
  lone: ({ operation, seconds }) => inLanes(operation, seconds, 1),
  async light({ operation, seconds }) {
    const [times, freeLanes] = [[], range(1000).reverse()]
    /** @type {Promise<unknown>[]} */
    const running = []
    const intervalMs = (1000 * processCount) / lightPerSecond
    const start = () => {
      const lane = freeLanes.pop()
      running.push(timed(operation, lane, times).then(() => freeLanes.push(lane)))
    }
    await sleep((intervalMs / processCount) * index)
    start()
    const timer = setInterval(start, intervalMs)
    await sleep(seconds * 1000)
    clearInterval(timer)
    await Promise.all(running)
    return { count: times.length, latenciesMs: times }
  },
})
