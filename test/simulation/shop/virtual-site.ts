/** Runs the shop on a test ensemble. Small buffers and frequent checkpoints make any growth show within days. */
import { memoryHeld } from '../../../benchmarks/growth/memory.ts'
import { type Coord, setWarningHandler } from '../../../lib/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { smallBuffers } from '../growth/small-buffers.ts'
import type { Book } from './book.ts'
import { faultyWarning, Shop, type ShopSettings } from './shop.ts'
import type { Site } from './site.ts'

export async function openVirtualSite(book: Book, settings: ShopSettings): Promise<Site> {
  setWarningHandler(({ code, message }) => {
    if (faultyWarning.test(code)) book.faults.add(message)
  })
  const ensemble = await TestEnsemble.create<3, unknown>(
    { size: 3, seed: settings.seed, durable: true, valueEncoding: 'json', networkDelayMs: 1, syncMs: 1 },
    { limits: { ...smallBuffers, checkpointEntries: 1000 } },
  )
  const coords: Coord[] = [...ensemble.coords]
  const processes: { readonly name: string; isDead: boolean }[] = []
  return {
    async start(index, name) {
      if (index in processes) coords[index] = await ensemble.restart(coords[index] as Coord)
      const process = { name, isDead: false }
      processes[index] = process
      const shop = new Shop(coords[index] as Coord, name, settings, {
        note: (...fact) => book.note(name, fact),
        sleep: (ms) => (process.isDead ? new Promise(() => {}) : ensemble.sleep(ms)),
        now: () => ensemble.now,
      })
      await shop.start()
      return shop
    },
    async kill(index) {
      const process = processes[index] as (typeof processes)[number]
      process.isDead = true
      book.note(process.name, ['died'])
      ensemble.crash(coords[index] as Coord, { loseUnsynced: true })
    },
    now: () => ensemble.now,
    wait: (ms) => ensemble.advance(ms),
    skip: (ms) => ensemble.skip(ms),
    until: (promise) => ensemble.until(promise),
    async measure() {
      const { heap, buffers } = await memoryHeld()
      const values = coords.flatMap((coord) => [...ensemble.imageOfDisk(coord).values()])
      const storesMiB = values.reduce((sum, { length }) => sum + length, 0) / 2 ** 20
      return { heapMiB: heap, buffersMiB: buffers, storesMiB }
    },
    async [Symbol.asyncDispose]() {
      for (const process of processes) process.isDead = true
      await ensemble[Symbol.asyncDispose]()
      setWarningHandler(undefined)
    },
  }
}
