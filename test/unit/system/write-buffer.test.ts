import assert from 'node:assert/strict'
import type { FileHandle } from 'node:fs/promises'
import { WriteBuffer } from '../../../lib/system/output-file.ts'

const MiB = 1024 * 1024

/** Returns the writes that reach the file, after checking that they contain the pieces in order. */
async function writesOf(lengths: readonly number[]): Promise<Buffer[]> {
  const writes: Buffer[] = []
  const writeFile = async (bytes: Uint8Array): Promise<void> => {
    // A real write reads the bytes later.
    await new Promise(setImmediate)
    writes.push(Buffer.from(bytes))
  }
  const buffer = new WriteBuffer({ writeFile } as FileHandle)
  const pieces = lengths.map((length, index) => Buffer.alloc(length, index + 1))
  for (const piece of pieces) await buffer.add(piece)
  await buffer.flush()
  assert.ok(Buffer.concat(writes).equals(Buffer.concat(pieces)))
  return writes
}

describe('a write buffer', () => {
  it('combines small pieces', async () => {
    assert.equal((await writesOf(Array(48).fill(MiB / 16))).length, 3)
  })

  it('keeps the order around pieces that fill or exceed it', async () => {
    await writesOf([MiB + 1, 10, MiB, 0, MiB - 1, 1, 1, 2 * MiB, 5])
  })
})
