// Measures entities in CPU time, so a busy machine matters little. Run `npm run build` first. Fails if a target is missed.
import { readFileSync } from 'node:fs'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from '../../dist/lib/index.js'

const callMicrosMax = 5
const turnMsMax = 50
/** The factor by which the cost per entity may grow from the smaller size to the larger. */
const growthMax = 2

const cpuMicros = () => process.cpuUsage().user + process.cpuUsage().system
/** The CPU time of the main thread. The kernel updates it at each of its ticks. */
const threadMs = () => Number(readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6
const optionsOf = (address, more) => ({ address, load: (key) => ({ key }), unload: () => {}, ...more })
const never = () => {
  throw new Error('the key is not local')
}

function report(label, value, unit, max) {
  console.log(`${label}: ${value.toFixed(1)}${unit}${value > max ? `, which exceeds ${max}` : ''}`)
  if (value > max) process.exitCode = 1
}

/** Resolves with the CPU time per entity, and reports it with the longest turn of the event loop. */
async function measure(label, count, act) {
  let [longestMs, lastMs] = [0, threadMs()]
  const probe = () => {
    const nowMs = threadMs()
    longestMs = Math.max(longestMs, nowMs - lastMs)
    lastMs = nowMs
  }
  const timer = setInterval(probe, 1)
  const start = cpuMicros()
  await act()
  const micros = (cpuMicros() - start) / count
  clearInterval(timer)
  probe()
  report(`${label}, ${count}: ${micros.toFixed(1)} µs each, longest turn`, longestMs, ' ms', turnMsMax)
  return micros
}

/** Like a server, it starts a hundred calls in each turn. */
async function useAll(rooms, count, action = (room) => room) {
  for (let index = 0; index < count; index += 1) {
    void rooms.use(`room-${index}`, action)
    if (index % 100 === 99) await nextTurn()
  }
}

async function until(condition) {
  while (!condition()) await sleep(5)
}

async function measureCalls() {
  const coord = await joinEnsemble()
  const rooms = await coord.entities('/rooms', optionsOf('a'))
  await useAll(rooms, 100_000)
  for (const [label, options] of [['route with use'], ['route with use and timeoutMs', { timeoutMs: 20_000 }]]) {
    const rounds = []
    for (let round = 0; round < 5; round += 1) {
      const start = cpuMicros()
      for (let index = 0; index < 100_000; index += 1) {
        const key = `room-${index}`
        await rooms.route(key, () => rooms.use(key, (room) => room.key), never, options)
        if (index % 1000 === 0) await nextTurn()
      }
      rounds.push((cpuMicros() - start) / 100_000)
    }
    report(label, rounds.sort((a, b) => a - b)[2], ' µs', callMicrosMax)
  }
  await coord.close({ timeoutMs: 60_000 })
}

async function measureSize(count) {
  const coord = await joinEnsemble()
  const rooms = await coord.entities('/rooms', optionsOf('a'))
  const costs = { load: await measure('load', count, () => useAll(rooms, count)) }
  const probes = Array.from({ length: 2000 }, (_, index) => `room-${index}`)
  costs.move = await measure('move half', count / 2, async () => {
    const other = await coord.entities('/rooms', optionsOf('b'))
    await until(() => probes.every((key) => rooms.owns(key) || other.owns(key)) && rooms.loaded.size < count * 0.55)
  })
  costs.drain = await measure('drain', rooms.loaded.size, () => rooms.drain())

  const sockets = await coord.entities('/sockets', optionsOf('a'))
  await useAll(sockets, count, (_, leaving) => new Promise((resolve) => leaving.addEventListener('abort', resolve)))
  costs.calls = await measure('drain with open calls', count, () => sockets.drain())

  const idle = await coord.entities('/idle', optionsOf('a', { idleMs: 5000 }))
  await useAll(idle, count)
  await until(() => idle.loaded.size < count)
  costs.idle = await measure('unload when idle', count, () => until(() => idle.loaded.size === 0))
  await coord.close()
  return costs
}

async function measureKinds() {
  const coord = await joinEnsemble()
  const start = (_, index) => coord.entities(`/kind-${index}`, optionsOf('a'))
  await measure('start kinds', 10, () => Promise.all(Array.from({ length: 10 }, start)))
  await measure('close kinds', 10, () => coord.close())
}

await measureCalls()
const [small, large] = [await measureSize(10_000), await measureSize(100_000)]
for (const name of Object.keys(small))
  report(`growth of the cost of ${name}`, large[name] / small[name], '×', growthMax)
await measureKinds()
