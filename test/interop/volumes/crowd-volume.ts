/** Another program leaves no room for a checkpoint of the backlog. Draining it must not make the store fail. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { statfsSync, writeFileSync } from 'node:fs'
import { joinEnsemble } from '../../../lib/index.ts'
import { until } from '../../support/until.ts'
import { createStorage, volume } from './storage.ts'

await using coord = await joinEnsemble({
  storage: createStorage(),
  sessionTimeoutMs: 120_000,
  requestTimeoutMs: 120_000,
})
const warnings = new Set<string>()
coord.member.on('warning', (_, code) => warnings.add(code))
const jobs = coord.jobs('mails')
await coord.create('/value')
for (let job = 0; job < 200; job++) await jobs.submit(randomBytes(20_000))
const { bavail, bsize } = statfsSync(volume)
writeFileSync(`${volume}/other`, Buffer.alloc(bavail * bsize - 500_000))
await until('the member has measured the volume', async () => {
  await coord.setData('/value', undefined)
  return warnings.has('COORD_WARN_DISK_SPACE')
})
let done = 0
await jobs.work(() => void done++)
await until('the queue is drained', () => done === 200)
await jobs.submit(randomBytes(20_000))
assert.ok(!warnings.has('COORD_WARN_STORE'), 'the store has failed')
console.log('passed')
