import { startProbe } from '../contenders/block-probe.mjs'

/** Calls `make` with each index, a thousand at a time. */
export async function times(count, make) {
  const results = []
  for (let start = 0; start < count; start += 1000) {
    const length = Math.min(1000, count - start)
    results.push(...(await Promise.all(Array.from({ length }, (_, index) => make(start + index)))))
  }
  return results
}

/** Starts measuring this process. The returned function stops, and resolves with the figures. */
export function startMeasuring() {
  const [began, cpu, stopProbe] = [performance.now(), process.cpuUsage(), startProbe()]
  return async () => {
    const { user, system } = process.cpuUsage(cpu)
    return { 'elapsed ms': performance.now() - began, 'CPU ms': (user + system) / 1000, ...(await stopProbe()) }
  }
}

export function report(phase, figures) {
  const texts = Object.entries(figures).map(([name, value]) => `${name}: ${value.toFixed?.(0) ?? value}`)
  console.log(`  ${phase.padEnd(24)} ${texts.join(', ')}`)
}

/** Runs a phase, and reports its cost and the heap that is in use afterwards. */
export async function measure(phase, run) {
  const stop = startMeasuring()
  await run()
  const figures = await stop()
  globalThis.gc()
  report(phase, { ...figures, 'heap MiB': process.memoryUsage().heapUsed / 2 ** 20 })
}
