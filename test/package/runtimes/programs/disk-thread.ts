/**
 * Usage: `DIRECTORY`. A store works while the thread pool looks busy. Deno does not share file descriptors between
 * threads, so the operations must stay in the pool there. Built from the sources, because the package does not export
 * the probe.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { FileStorage } from '../../../../adapters/storage-file/index.ts'
import { isPoolBusy, probePool } from '../../../../lib/system/thread-pool.ts'

const directory = join(process.argv[2] as string, 'store')

async function count(): Promise<number> {
  const storage = new FileStorage(directory)
  const next = ((await storage.open()).values.get('count')?.[0] ?? 0) + 1
  await storage.commit({ values: new Map([['count', Uint8Array.of(next)]]) })
  await storage.close()
  return next
}

assert.equal(await count(), 1)
// The probe must recognize an idle pool, although a loaded machine can mislead it for a while.
const isFree = (): Promise<boolean> =>
  probePool(
    () => true,
    () => false,
  )
while (!('Deno' in globalThis || (await isFree()))) await new Promise((resolve) => setTimeout(resolve, 100))

// From now on, no probe sees the pool's answer.
const { load } = Atomics
Atomics.load = ((array: Int32Array, index: number) => (array instanceof Int32Array ? -1 : load(array, index))) as never
assert.equal(await count(), 2)
assert.equal(await count(), 3)
assert.equal(isPoolBusy(), !('Deno' in globalThis))
console.log('ok')
