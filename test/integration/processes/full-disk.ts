/** Runs a shared member on a small file system that is first read-only and later fills up. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { joinEnsemble } from '../../../lib/index.ts'

const [folder = ''] = process.argv.slice(2)
const share = join(folder, 'coord')
const filler = join(folder, 'filler')

function fill(): void {
  for (const size of [65_536, 512]) {
    try {
      for (;;) appendFileSync(filler, Buffer.alloc(size))
    } catch {
      // The disk has no room for a write of this size.
    }
  }
}

const remount = (mode: string): unknown => execFileSync('mount', ['-o', `remount,${mode}`, folder])

remount('ro')
await assert.rejects(joinEnsemble({ share }), {
  code: 'COORD_STORE_FAILED',
  message: /read-only file system.*on a writable volume/,
})
remount('rw')
fill()
await assert.rejects(joinEnsemble({ share }), {
  code: 'COORD_STORE_FAILED',
  message: /the disk is full: free some space/,
})
rmSync(filler)

const coord = await joinEnsemble({ share, valueEncoding: 'utf8', sessionTimeoutMs: 60_000, requestTimeoutMs: 60_000 })
await coord.create('/value', '')
fill()
const warned = once(coord.member, 'warning')
const text = 'x'.repeat(100_000)
let isFull = false
void warned.then(() => {
  isFull = true
})
let acknowledged = 0
const writing = (async () => {
  while (!isFull) {
    await coord.setData('/value', `${text}${acknowledged + 1}`)
    acknowledged += 1
  }
})()
assert.match(`${(await warned)[0]}`, /the disk is full: free some space/)
rmSync(filler)
await writing
const { data = '', stat } = await coord.getData('/value')
assert.deepEqual([data.slice(text.length), stat.version], [`${acknowledged}`, acknowledged])
await coord.close()
console.log('nothing is lost')
