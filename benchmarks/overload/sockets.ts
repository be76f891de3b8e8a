/**
 * `npx tsx benchmarks/overload/sockets.ts [ROW...]` repeats rows of the overload table with three member processes, real
 * sockets, files and timers. Their wall clocks differ. It fails if a row serves too little.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { freePorts } from '../../test/support/free-ports.ts'
import { machine, watched } from '../processes.ts'
import { limitKinds, shareMin } from './measure.ts'
import type { Order, Start } from './sockets-member.ts'

/** No two of them differ by a round number. */
const wallOffsetsMs = [0, 1013, -2537]
const spanMs = 8000
const rows = process.argv.length > 2 ? process.argv.slice(2) : ['lock', 'semaphore', 'setData']
const folder = mkdtempSync(join(tmpdir(), 'overload-'))
process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
const ports = await freePorts(wallOffsetsMs.length)

const members = wallOffsetsMs.map((wallOffsetMs, index) => {
  const start: Start = { wallOffsetMs, ports, index, storage: join(folder, `${index}`) }
  const member = watched(fork(resolve(import.meta.dirname, 'sockets-member.ts'), [JSON.stringify(start)]))
  return member.on('exit', () => process.exit(1))
})

const answers = (): Promise<number[]> => Promise.all(members.map(async (member) => (await once(member, 'message'))[0]))

/** Returns the calls per second that all members have served. */
async function servedUnder(order: Order): Promise<number> {
  for (const member of members) member.send(order)
  return (await answers()).reduce((sum, served) => sum + served)
}

await answers()
console.log(machine)
let isRight = true
for (const row of rows) {
  const capacity = await servedUnder({ row, limit: undefined, perSecond: 0, spanMs })
  const cells = [`\`${row}\``, capacity.toFixed(0)]
  // A write has no `timeoutMs`.
  for (const limit of row === 'setData' ? (['signal'] as const) : limitKinds) {
    const shares: number[] = []
    for (const times of [2, 10, 50])
      shares.push(
        (await servedUnder({ row, limit, perSecond: (times * capacity) / members.length, spanMs })) / capacity,
      )
    isRight &&= shares.every((share) => share >= shareMin)
    cells.push(shares.map((share) => Math.floor(100 * share)).join(', '))
  }
  console.log(`| ${cells.join(' | ')} |`)
}
process.exit(isRight ? 0 : 1)
