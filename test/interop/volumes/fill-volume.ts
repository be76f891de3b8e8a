/** Fills a small volume with jobs, keeps writing, restarts and drains it, twice. The store must never fail. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { until } from '../../support/until.ts'
import { createStorage, kind } from './storage.ts'

const warnings = new Set<string>()

async function join(): Promise<Coord> {
  const coord = await joinEnsemble({ storage: createStorage(), sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000 })
  coord.member.on('warning', (message, code) => {
    warnings.add(code)
    if (code !== 'COORD_WARN_STORE') return
    console.log(message)
    process.exit(1)
  })
  return coord
}

for (let round = 0; round < 2; round++) {
  const before = await join()
  let accepted = 0
  // Rejected submissions are logged too, so these write more than the volume holds.
  for (let call = 0; call < 1500; call++)
    await before
      .jobs('mails')
      .submit(randomBytes(50_000))
      .then(
        () => accepted++,
        ({ message }) => assert.match(message, /the disk space of member/),
      )
  assert.ok(accepted * 50_000 > (64 * 2 ** 20) / (kind === 'FileStorage' ? 3 : 5), `${accepted} jobs`)
  await before.close()
  await using after = await join()
  let done = 0
  await after.jobs('mails').work(() => void done++, { capacity: 20 })
  await until('the queue is drained', () => done === accepted)
}
assert.ok(warnings.has('COORD_WARN_DISK_SPACE'))
console.log('passed')
