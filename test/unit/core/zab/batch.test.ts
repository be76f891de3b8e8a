import assert from 'node:assert/strict'
import type { SessionId } from '../../../../lib/core/tree/session-id.ts'
import { batchChangesMax, type LogRequest, type RequestChunk, splitIntoChunks } from '../../../../lib/core/zab/batch.ts'

const write = (data: Uint8Array): LogRequest => ({
  type: 'write',
  session: 1n as SessionId,
  generation: 1,
  cxid: 1,
  answeredThrough: 0,
  operation: { type: 'setData', path: '/a', data, version: -1 },
})
const small = write(new Uint8Array(0))
const large = write(new Uint8Array(1000))

const sizes = (chunks: readonly RequestChunk[]): number[] => chunks.map(({ requests }) => requests.length)

describe('splitting requests into batches (splitIntoChunks)', () => {
  it('does not split requests that fit in one batch', () => {
    const requests = Array.from({ length: batchChangesMax }, () => small)
    const [chunk] = splitIntoChunks(requests, 1e9, () => 1)
    assert.equal(chunk?.requests, requests)
    assert.deepEqual(
      splitIntoChunks([], 1e9, () => 1),
      [],
    )
  })

  it('starts a new batch before the byte limit is exceeded', () => {
    assert.deepEqual(sizes(splitIntoChunks([large, large, large, small], 1500, () => 1)), [1, 1, 2])
  })

  it('starts a new batch before the limit on state changes is exceeded', () => {
    const changes = new Map([
      [small, 1],
      [large, batchChangesMax - 1],
    ])
    const changesOf = (request: LogRequest): number => changes.get(request) ?? 0
    assert.deepEqual(sizes(splitIntoChunks([small, large, small, small, large, large], 1e9, changesOf)), [2, 2, 1, 1])
  })

  it('puts an oversized request in a batch of its own', () => {
    assert.deepEqual(
      sizes(splitIntoChunks([small, large, small], 1e9, (request) => (request === large ? 1e6 : 1))),
      [1, 1, 1],
    )
  })
})
