/** Stores more compressible data than half of the volume. */
import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../lib/index.ts'
import { createStorage } from './storage.ts'

const join = () => joinEnsemble({ storage: createStorage(), sessionTimeoutMs: 120_000, requestTimeoutMs: 120_000 })
const coord = await join()
for (let job = 0; job < 1000; job++) await coord.jobs('mails').submit(new Uint8Array(50_000))
await coord.close()
await using reopened = await join()
await reopened.jobs('mails').submit(new Uint8Array(50_000))
assert.equal((await reopened.jobs('mails').counts()).waiting, 1001)
console.log('passed')
