/** Frames ZooKeeper packets on a stream, each with a four-byte length prefix. */
import type { Socket } from 'node:net'
import { FrameReader as LengthReader } from '../../lib/remote/protocol/frame-reader.ts'
import { nextTick } from '../../lib/system/ambient.ts'
import { JuteWriter, MarshallingError } from './jute.ts'

const lengthBytes = 4

export class FrameReader extends LengthReader {
  constructor(bytesMax: number) {
    super(bytesMax, MarshallingError)
  }
}

/** Buffered packets are flushed early once they reach this many bytes. */
const togetherMax = 64 * 1024

/**
 * Writes packets to a socket. Packets from the same tick are coalesced into one write, because a write costs more than
 * encoding a packet.
 */
export class FrameWriter {
  readonly #socket: Pick<Socket, 'write' | 'writableLength'>
  #packets: JuteWriter | undefined

  constructor(socket: Pick<Socket, 'write' | 'writableLength'>) {
    this.#socket = socket
  }

  /** The number of buffered bytes that the operating system has not accepted yet. */
  get length(): number {
    return this.#socket.writableLength + (this.#packets?.length ?? 0)
  }

  /**
   * Buffers the packet that the `write` callback encodes, and returns the packet's length in bytes. If the callback
   * throws, the partial packet is discarded.
   */
  add(write: (writer: JuteWriter) => void): number {
    const packets = this.#packets ?? this.#begin()
    const start = packets.length
    packets.int(0)
    try {
      write(packets)
    } catch (error) {
      packets.cut(start)
      throw error
    }
    const length = packets.length - start - lengthBytes
    packets.replaceInt(start, length)
    if (packets.length >= togetherMax) this.flush()
    return length
  }

  /** Writes the buffered packets to the socket immediately. */
  flush(): void {
    const packets = this.#packets
    this.#packets = undefined
    if (packets !== undefined && packets.length > 0) this.#socket.write(packets.finish())
  }

  #begin(): JuteWriter {
    const packets = new JuteWriter()
    this.#packets = packets
    nextTick(() => {
      if (this.#packets === packets) this.flush()
    })
    return packets
  }
}

/** Encodes a single packet with its length prefix. */
export function frame(write: (writer: JuteWriter) => void): Buffer {
  const writer = new JuteWriter()
  writer.int(0)
  write(writer)
  writer.replaceInt(0, writer.length - lengthBytes)
  return writer.finish()
}
