/**
 * `node --import tsx benchmarks/sizing.ts` measures the memory and the checkpoint size per entry, and compares them with
 * the estimates that the budgets use. Each cell has the measurement for report/page-text.ts, and in parentheses the
 * estimate for docs/operations/memory.md.
 */
import { execFileSync } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { estimateSize } from '../lib/core/state/size-estimate.ts'
import type { Coord } from '../lib/index.ts'
import type { Member } from '../lib/runtime/member.ts'
import { createTestEnsemble } from '../lib/testing/index.ts'
import { encodeRecords } from '../lib/wire/stored.ts'

const count = 30_000
const kinds: Record<string, (coord: Coord<Uint8Array>, name: string, value: Uint8Array) => Promise<unknown>> = {
  znode: (coord, name, value) => coord.create(`/nodes/${name}`, value, { parents: true }),
  'key with a TTL': (coord, name, value) => coord.keyValue('keys').set(name, value, { ttlMs: 86_400_000 }),
  'waiting job': (coord, _, value) => coord.jobs('mails').submit(value),
  'waiting job in a group': (coord, name, value) => coord.jobs('mails').submit(value, { group: name.slice(-3) }),
  'the same with its own orderKey': (coord, name, value) =>
    coord.jobs('mails').submit(value, { group: name.slice(-3), orderKey: name }),
  'sleeping workflow': (coord, _, value) => coord.jobs('orders').submit(value),
}

async function measure(kind: string, bytes: number): Promise<void> {
  await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'view' })
  const [coord] = ensemble.coords
  const { state } = ensemble.members()[0] as Member
  await coord.jobs('orders').work((_order, run) => run.sleep('wait', 86_400_000), { capacity: 100 })
  await coord.create('/page', new Uint8Array(4000))
  let next = 0
  // Entries arrive between other traffic. In a bulk load, they would share the pooled blocks that they keep alive.
  const addOne = async (): Promise<void> => {
    await coord.multiRead([1, 2].map(() => ({ type: 'getData', path: '/page' }) as const))
    await kinds[kind]?.(coord, `entry-${next++}`, new Uint8Array(bytes))
  }
  const add = async (): Promise<number[]> => {
    for (const end = next + count; next < end; ) await ensemble.until(addOne())
    // Replace the log's tail, which has a constant size.
    for (let write = 0; write < 20; write++) await ensemble.until(coord.setData('/', new Uint8Array(1_000_000)))
    await ensemble.advance(120_000)
    let checkpoint = 0
    for (const frozen = state.freeze(); !frozen.isDone; ) checkpoint += encodeRecords(frozen.take(0x1_0000)).length
    for (let pass = 0; pass < 3; pass++) await sleep(20).then(() => globalThis.gc?.())
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    // Nothing has been listed, so no names are cached.
    const { heap, memory, disk, names = 0 } = estimateSize(state)
    return [heapUsed, heap - names, heapUsed + arrayBuffers, memory, checkpoint, disk]
  }
  const before = await add()
  const each = (await add()).map((total, index) =>
    Math.max(0, Math.round((total - (before[index] as number)) / count / 10) * 10).toLocaleString('en'),
  )
  console.log(
    `| ${kind}, ${bytes.toLocaleString('en')} B | ${[0, 2, 4].map((at) => `${each[at]} (${each[at + 1]})`).join(' | ')} |`,
  )
}

const [program = '', chosen, valueBytes] = process.argv.slice(1)
if (chosen !== undefined) await measure(chosen, Number(valueBytes))
else
  for (const kind of Object.keys(kinds))
    for (const bytes of ['100', '1000'])
      execFileSync(process.execPath, [...process.execArgv, '--expose-gc', '--no-warnings', program, kind, bytes], {
        stdio: 'inherit',
      })
