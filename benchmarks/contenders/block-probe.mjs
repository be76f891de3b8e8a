/**
 * Measures the longest block of the event loop: the CPU time of this thread between two runs of a 1 ms timer. Other
 * load on the machine hardly changes that time.
 */
import { readFileSync } from 'node:fs'
import { PerformanceObserver } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'

function threadCpuMs() {
  // This call makes the kernel update the running thread's total.
  process.cpuUsage()
  return Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'latin1'), 10) / 1e6
}

/** Starts measuring. The returned function stops, and resolves with the longest block with and without collections. */
export function startProbe() {
  const collections = []
  const observer = new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) collections.push(entry)
  })
  observer.observe({ entryTypes: ['gc'] })
  const blocks = []
  let last = { cpu: threadCpuMs(), wall: performance.now() }
  const timer = setInterval(() => {
    const now = { cpu: threadCpuMs(), wall: performance.now() }
    if (now.cpu - last.cpu > 1) blocks.push({ ms: now.cpu - last.cpu, from: last.wall, to: now.wall })
    last = now
  }, 1)

  /** Collections report only wall time, so their share of the block's wall time is subtracted. */
  function withoutCollections({ ms, from, to }) {
    const within = collections.filter(({ startTime }) => startTime >= from && startTime < to)
    return ms * (1 - within.reduce((sum, { duration }) => sum + duration, 0) / (to - from))
  }

  return async () => {
    await sleep(20)
    clearInterval(timer)
    observer.disconnect()
    const longest = (msOf) => blocks.reduce((most, block) => Math.max(most, msOf(block)), 1)
    return { 'longest block ms': longest(({ ms }) => ms), 'without GC ms': longest(withoutCollections) }
  }
}
