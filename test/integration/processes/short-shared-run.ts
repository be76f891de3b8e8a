/** Joins a shared member, prints its storage events, and exits without closing. With `fill`, a checkpoint becomes due. */
import { subscribe } from 'node:diagnostics_channel'
import { joinEnsemble } from '../../../lib/index.ts'

const [share, mode] = process.argv.slice(2)
const events: string[] = []
subscribe('embedded-coord:storage', (event) => void events.push((event as { type: string }).type))
// The wait for the previous process would be long enough for a small checkpoint.
const coord = await joinEnsemble({ share, crashDelayMs: 0, requestTimeoutMs: 600_000 })
if (mode === 'fill') {
  for (let next = 0; next < 30_000; )
    await coord.multi(Array.from({ length: 1000 }, () => ({ type: 'create', path: `/${next++}` }) as const))
  const write = () => coord.setData('/0', new Uint8Array(1_000_000))
  while (!events.includes('checkpoint')) await write()
}
console.log(events.join())
process.exit()
