/**
 * Golden tests for the encoding of messages and stored values. Releases with the same `protocolVersion` must read each
 * other's messages and stores, so these bytes must not change.
 *
 * `GOLDEN=write npx mocha test/unit/wire/golden.test.ts` adds new entries. It replaces changed entries only if
 * `protocolVersion` has changed.
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { createModes } from '../../../lib/core/tree/operation.ts'
import {
  handOverCauses,
  leaderLoads,
  preferredRoles,
  presenceStates,
  refusalCodes,
  replicaHealthStates,
} from '../../../lib/core/zab/message.ts'
import { decodeHandshake, encodeHandshake, protocolVersion, rejections } from '../../../lib/wire/handshake.ts'
import { decodeBatch, encodeBatch } from '../../../lib/wire/log.ts'
import { decodeMessages, encodeMessage } from '../../../lib/wire/messages.ts'
import * as store from '../../../lib/wire/stored.ts'
import { bare } from '../../support/bare.ts'
import { decodeRecords } from '../../support/records.ts'
import {
  batches,
  batchOfAdds,
  claimRecords,
  decisionRecords,
  handshakes,
  jobRecords,
  keyValueRecords,
  leaseRecords,
  messages,
  ownedSessions,
  protectedSubmission,
  records,
  stored,
  topicRecords,
} from './samples.ts'

interface Golden {
  readonly protocolVersion: number
  /** The encoded samples, in hexadecimal. */
  readonly bytes: { readonly [name: string]: string }
  /** The string enums that are encoded by index. */
  readonly lists: { readonly [name: string]: readonly string[] }
}

interface Sample {
  readonly value: unknown
  readonly bytes: Uint8Array
  read(this: void, bytes: Uint8Array): unknown
}

const file = fileURLToPath(new URL('golden.json', import.meta.url))
const golden = JSON.parse(readFileSync(file, 'utf8')) as Golden

const samples = new Map<string, Sample>()
function add<T>(name: string, value: T, write: (value: T) => Uint8Array, read: (bytes: Uint8Array) => unknown): void {
  samples.set(name, { value, bytes: write(value), read })
}
for (const [type, all] of Object.entries(messages))
  for (const [index, message] of all.entries())
    add(
      `message ${type} ${index + 1}`,
      message,
      (value) => Buffer.concat(encodeMessage(value)),
      (bytes) => decodeMessages(bytes)[0],
    )
for (const frame of Object.values(handshakes)) add(`handshake ${frame.type}`, frame, encodeHandshake, decodeHandshake)
for (const [index, batch] of batches.entries()) add(`stored batch ${index + 1}`, batch, encodeBatch, decodeBatch)
add('stored epochs', stored.epochs, store.encodeEpochs, store.decodeEpochs)
add('stored belonging', stored.membershipState, store.encodeMembershipState, store.decodeMembershipState)
add(
  'stored sole starts',
  [{ epoch: 9, accepted: 4, current: 3, lastZxid: stored.snapshotHead.zxid }],
  store.encodeSoleStarts,
  store.decodeSoleStarts,
)
add('stored snapshot head', stored.snapshotHead, store.encodeSnapshotHead, store.decodeSnapshotHead)
add('stored records', records, store.encodeRecords, decodeRecords)
const overdrawn = { kind: 'header', zxid: batchOfAdds.first, clockMs: 3, version: 1, overdraft: 70_000 } as const
add('stored header with an overdraft', [overdrawn], store.encodeRecords, decodeRecords)
add('stored sessions with owners', ownedSessions, store.encodeRecords, decodeRecords)
add('stored decisions', decisionRecords, store.encodeRecords, decodeRecords)
add('stored job records', jobRecords, store.encodeRecords, decodeRecords)
add('stored key-value answer', keyValueRecords, store.encodeRecords, decodeRecords)
add('stored topic answer', topicRecords, store.encodeRecords, decodeRecords)
add('stored claim answer', claimRecords, store.encodeRecords, decodeRecords)
add('stored lease answer', leaseRecords, store.encodeRecords, decodeRecords)
const ifOpen = { type: 'multi', operations: [], ifOpenAsOf: [batchOfAdds.first] } as const
const batchIfOpen = { ...batchOfAdds, requests: batchOfAdds.requests.map((one) => ({ ...one, operation: ifOpen })) }
add('stored multi with ifOpenAsOf', batchIfOpen, encodeBatch, decodeBatch)
add('stored batch of adds', batchOfAdds, encodeBatch, decodeBatch)
add('stored protected submission', protectedSubmission, encodeBatch, decodeBatch)

const lists = {
  createModes,
  presenceStates,
  refusalCodes,
  rejections,
  standings: replicaHealthStates,
  leaderLoads,
  handOverCauses,
  wishes: preferredRoles,
}

if (process.env['GOLDEN'] === 'write') {
  const bytes = Object.fromEntries(
    [...samples].map(([name, sample]) => [name, Buffer.from(sample.bytes).toString('hex')]),
  )
  const kept = golden.protocolVersion === protocolVersion ? golden.bytes : {}
  writeFileSync(file, `${JSON.stringify({ protocolVersion, bytes: { ...bytes, ...kept }, lists }, undefined, 2)}\n`)
}

describe('the wire format', () => {
  it('has golden bytes for every sample at the current protocol version', () => {
    assert.equal(golden.protocolVersion, protocolVersion, 'regenerate the golden bytes with GOLDEN=write')
    assert.deepEqual(
      Object.keys(golden.bytes).sort(),
      [...samples.keys()].sort(),
      'a sample has no golden bytes: add them with GOLDEN=write',
    )
  })

  for (const [name, { value, bytes, read }] of samples) {
    it(`encodes ${name} to its golden bytes and decodes them back`, () => {
      const old = Buffer.from(golden.bytes[name] ?? '', 'hex')
      const hint = name.startsWith('stored')
        ? 'existing stores would become unreadable: add optional fields at the end'
        : 'older members could not decode this: add optional fields at the end, or raise protocolVersion'
      assert.equal(Buffer.from(bytes).toString('hex'), old.toString('hex'), hint)
      assert.deepEqual(bare(read(old)), bare(value))
    })
  }

  it('keeps the index of every enum value stable', () => {
    for (const [name, list] of Object.entries(lists))
      assert.deepEqual(list.slice(0, golden.lists[name]?.length ?? 0), golden.lists[name], name)
  })
})
