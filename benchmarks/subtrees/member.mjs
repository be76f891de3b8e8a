/** A member of the built package, which answers the requests of run.ts. */
import { readFileSync } from 'node:fs'
import { FileStorage } from '../../dist/adapters/storage-file/index.js'
import { joinEnsemble } from '../../dist/lib/index.js'

const [store, restoreFrom] = process.argv.slice(2)
const coord = await joinEnsemble({ listen: { port: 0 }, storage: new FileStorage(store), restoreFrom })

/** The main thread's CPU time, which other load on the machine does not inflate. */
const cpuMs = () => Number.parseInt(readFileSync('/proc/thread-self/schedstat', 'latin1'), 10) / 1e6
const now = () => ({ wall: performance.now(), cpu: cpuMs() })
let last = now()
let start = last
let block = { wall: 0, cpu: 0 }
setInterval(() => {
  const tick = now()
  block = { wall: Math.max(block.wall, tick.wall - last.wall), cpu: Math.max(block.cpu, tick.cpu - last.cpu) }
  last = tick
}, 5)

const requests = {
  async backUp({ nodes, width, file }) {
    const data = new Uint8Array(100)
    for (let first = 0; first < nodes; first += 1000) {
      const paths = Array.from(
        { length: 1000 },
        (_, index) => `/data/${Math.floor((first + index) / width)}/${first + index}`,
      )
      await Promise.all(paths.map((path) => coord.create(path, data, { parents: true })))
    }
    await coord.exportSnapshot(file)
    return {}
  },
  /** Returns the figures since the previous call. */
  async measure() {
    const figures = {
      memberCpuMs: Math.round(cpuMs() - start.cpu),
      blockMs: Math.round(block.wall),
      blockCpuMs: Math.round(block.cpu),
      memberMiB: Math.round(process.resourceUsage().maxRSS / 1024),
    }
    start = now()
    block = { wall: 0, cpu: 0 }
    return figures
  },
}
process.on('message', (request) => void requests[request.type](request).then((reply) => process.send(reply)))
process.on('disconnect', () => process.exit())
process.send(coord.member.address)
