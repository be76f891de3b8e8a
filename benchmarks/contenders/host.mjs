/** An application for the `host-cost` workload, controlled over IPC: a web server, its client, or a writer. */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { Agent, createServer, get } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { startProbe } from './block-probe.mjs'
import { openLoop, serveCommands } from './lanes.mjs'

const value = new Uint8Array(100)
const keys = 100
const perMulti = 500
const agent = new Agent({ keepAlive: true })

let coord
let stopProbe
let writing
let pendingRequests = 0

/** Random names are the worst case for sorting. */
const nameOf = (number) => createHash('md5').update(`${number}`).digest('hex')

async function repeat(times, lanes, operation) {
  let next = 0
  const lane = async () => {
    while (next < times) await operation(next++)
  }
  await Promise.all(Array.from({ length: lanes }, lane))
}

const request = (port) =>
  new Promise((resolve, reject) => {
    pendingRequests += 1
    get({ port, host: '127.0.0.1', agent }, (response) => response.resume().on('end', resolve)).on('error', reject)
  }).finally(() => {
    pendingRequests -= 1
  })

const nested = async (depth) => (depth === 0 ? 0 : 1 + (await nested(depth - 1)))

/** The CPU time of one `await` in nanoseconds, in the best of ten rounds. */
async function awaitCost() {
  let least = Number.POSITIVE_INFINITY
  for (let round = 0; round < 10; round++) {
    const before = process.cpuUsage()
    for (let call = 0; call < 20_000; call++) await nested(9)
    const { user, system } = process.cpuUsage(before)
    least = Math.min(least, (user + system) / 200)
    await sleep(10)
  }
  return least
}

serveCommands({
  /** Imports the package, which the application without a member never does. */
  async load() {
    await import('../../dist/lib/index.js')
  },

  async join({ directory, options }) {
    const { joinEnsemble } = await import('../../dist/lib/index.js')
    coord = await joinEnsemble({
      onWaiting: () => {},
      ...(options?.share === undefined && { storage: directory ?? 'memory' }),
      ...options,
    })
  },

  async lead() {
    if (coord.member.role !== 'leader') await coord.transferLeadership(coord.member.name)
  },

  async listen() {
    const server = createServer((_, response) => response.end('ok')).listen(0, '127.0.0.1')
    await once(server, 'listening')
    return server.address().port
  },

  /** Returns the latencies of each port. The requests do not wait for each other, so a block delays several. */
  async request({ ports, seconds, everyMs }) {
    const loops = ports.map((port) => openLoop(everyMs, () => request(port)))
    await sleep(seconds * 1000)
    const results = loops.map((loop) => loop.end())
    while (pendingRequests > 0) await sleep(10)
    return results.map(({ latenciesMs }) => latenciesMs)
  },

  async createKeys() {
    for (let key = 0; key < keys; key++) await coord.create(`/key-${key}`, value)
  },

  /** Writes at a fixed rate until the next call. A late timer catches up, so the rate does not depend on the load. */
  write({ perSecond }) {
    clearInterval(writing)
    const began = performance.now()
    let count = 0
    writing = setInterval(() => {
      const due = ((performance.now() - began) * perSecond) / 1000
      for (; count < due; count++) void coord.setData(`/key-${count % keys}`, value)
    }, 2)
  },

  async createChildren({ path, count }) {
    await coord.create(path)
    const create = (number) => ({ type: 'create', path: `${path}/${nameOf(number)}`, data: value })
    await repeat(count / perMulti, 4, (multi) =>
      coord.multi(Array.from({ length: perMulti }, (_, index) => create(multi * perMulti + index))),
    )
  },

  setKeys: ({ count }) => repeat(count, 2000, (number) => coord.keyValue('store').set(nameOf(number), value)),
  keys: async () => (await coord.keyValue('store').keys()).length,
  clearKeys: () => coord.keyValue('store').clear(),
  list: async ({ path }) => (await coord.getChildren(path)).children.length,
  remove: ({ path }) => coord.delete(path, { recursive: true }),
  sync: () => coord.sync(),

  startProbe() {
    stopProbe = startProbe()
  },
  stopProbe: () => stopProbe(),

  /** Measures an `await` of the application before, during and after a job. */
  async awaitCosts() {
    const jobs = coord.jobs('jobs')
    let onStart
    const started = new Promise((resolve) => {
      onStart = resolve
    })
    await jobs.work(() => new Promise((finish) => onStart(finish)))
    const before = await awaitCost()
    const job = await jobs.submit(value)
    const finish = await started
    const during = await awaitCost()
    finish()
    await job.result()
    await sleep(300)
    return { 'before a job ns': before, 'during a job ns': during, 'after a job ns': await awaitCost() }
  },
})
