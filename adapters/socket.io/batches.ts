/**
 * The format of a batch, which is one topic message that carries consecutive messages of one server.
 *
 * | bytes | field |
 * | --- | --- |
 * | 1 | format version |
 * | 1 | 1 if the sender dropped messages before this batch, otherwise 0 |
 * | 16 | the sender's server id |
 * | 6 | batch number |
 * | 6 | sequence number of the first message |
 * | 4 | bytes of the first message that earlier batches carried |
 *
 * Each message follows as its total length (4 bytes) and its remaining bytes. The last message may continue in the next
 * batch, so a message can be larger than a znode.
 */

const formatVersion = 1
const headerBytes = 34
const lengthBytes = 4
/** The length of a server id, in ASCII characters. */
export const serverIdLength = 16

export interface BatchHeader {
  readonly followsLoss: boolean
  readonly sender: string
  readonly number: number
  readonly firstSequence: number
  readonly continuesAt: number
}

/** The part of a message that one batch carries. */
export interface Fragment {
  readonly messageLength: number
  readonly bytes: Buffer
}

export interface Batch extends BatchHeader {
  readonly fragments: readonly Fragment[]
}

/** The space that a fragment occupies in a batch. */
export const fragmentSize = ({ bytes }: Fragment): number => lengthBytes + bytes.length

export function encodeBatch(batch: Batch): Buffer {
  const encoded = Buffer.allocUnsafe(
    batch.fragments.reduce((sum, fragment) => sum + fragmentSize(fragment), headerBytes),
  )
  encoded.writeUInt8(formatVersion, 0)
  encoded.writeUInt8(Number(batch.followsLoss), 1)
  encoded.write(batch.sender, 2, 'latin1')
  encoded.writeUIntBE(batch.number, 18, 6)
  encoded.writeUIntBE(batch.firstSequence, 24, 6)
  let position = encoded.writeUInt32BE(batch.continuesAt, 30)
  for (const { messageLength, bytes } of batch.fragments) {
    position = encoded.writeUInt32BE(messageLength, position)
    position += bytes.copy(encoded, position)
  }
  return encoded
}

/** Decodes a batch. Throws if the bytes are not a batch in this format. */
export function decodeBatch(encoded: Buffer | undefined): Batch {
  if (encoded === undefined || encoded.length < headerBytes || encoded[0] !== formatVersion)
    throw new TypeError('unknown batch format')
  const continuesAt = encoded.readUInt32BE(30)
  const fragments: Fragment[] = []
  for (let position = headerBytes; position < encoded.length; ) {
    const messageLength = encoded.readUInt32BE(position)
    const remaining = messageLength - (fragments.length === 0 ? continuesAt : 0)
    if (remaining <= 0) throw new TypeError('invalid message length')
    position += lengthBytes
    fragments.push({ messageLength, bytes: encoded.subarray(position, position + remaining) })
    position += remaining
  }
  return {
    followsLoss: encoded[1] === 1,
    sender: encoded.toString('latin1', 2, 2 + serverIdLength),
    number: encoded.readUIntBE(18, 6),
    firstSequence: encoded.readUIntBE(24, 6),
    continuesAt,
    fragments,
  }
}
