/** Another program fills the volume and later frees it. The store must resume, and keep every acknowledged write. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { joinEnsemble } from '../../../lib/index.ts'
import { until } from '../../support/until.ts'
import { createStorage, volume } from './storage.ts'

const join = () => joinEnsemble({ storage: createStorage(), sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000 })
const coord = await join()
let failures = 0
coord.member.on('warning', (_, code) => (failures += Number(code === 'COORD_WARN_STORE')))
await coord.create('/value', randomBytes(50_000))
assert.throws(() => writeFileSync(`${volume}/other`, Buffer.alloc(64 * 2 ** 20)), { code: 'ENOSPC' })
const writeAll = async (): Promise<void> => {
  for (let write = 0; write < 200; write++) await coord.setData('/value', randomBytes(50_000))
}
const written = writeAll()
await until('the store has failed', () => failures > 0)
rmSync(`${volume}/other`)
await written
await coord.create('/new')
await coord.close()
await using reopened = await join()
assert.equal((await reopened.exists('/value'))?.version, 200)
console.log('passed')
