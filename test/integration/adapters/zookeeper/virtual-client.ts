/** ZooKeeper clients on the virtual clock, which pass packets to a gateway connection without a socket. */
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import type { Coord } from 'embedded-coord'
import { frame } from '../../../../adapters/zookeeper/framing.ts'
import { GatewayConnection } from '../../../../adapters/zookeeper/gateway-connection.ts'
import { JuteReader } from '../../../../adapters/zookeeper/jute.ts'
import { defaultGatewayLimits } from '../../../../adapters/zookeeper/limits.ts'
import { opcodes, xids } from '../../../../adapters/zookeeper/protocol.ts'
import {
  type ConnectResponse,
  connectRequest,
  connectResponse,
  createRequest,
  pathWatchRequest,
  replyHeader,
  requestHeader,
} from '../../../../adapters/zookeeper/records.ts'
import { TrafficStatistics } from '../../../../adapters/zookeeper/traffic-statistics.ts'
import type { Hosting } from '../../../../lib/ports/hosting.ts'
import { open } from './zk-client.ts'

/** The client end of a gateway connection. It acts as a fake socket and runs on the ensemble's clock. */
export class VirtualClient extends EventEmitter {
  writableLength = 0
  writableNeedDrain = false
  readonly remoteAddress = '127.0.0.1'
  readonly received: Buffer[] = []
  isEnded = false
  readonly #connection: GatewayConnection

  constructor(coord: Coord) {
    super()
    const { hosting } = coord as unknown as { readonly hosting: Hosting }
    this.#connection = new GatewayConnection(this as unknown as Socket, {
      hosting,
      limits: defaultGatewayLimits,
      superDigest: undefined,
      certified: [],
      mayCall: () => true,
      statistics: new TrafficStatistics(),
      servers: () => ({ members: [], own: { name: '', address: '' } }),
      answerWord: () => undefined,
      isTakenHere: () => false,
      ended: () => (this.isEnded = true),
    })
  }

  write(chunk: Buffer): boolean {
    this.received.push(chunk)
    return true
  }
  end(chunk?: Buffer): void {
    if (chunk !== undefined) this.received.push(chunk)
    this.#connection.end()
  }
  destroy(): void {}
  setNoDelay(): void {}
  pause(): void {}
  resume(): void {}
  cork(): void {}
  uncork(): void {}

  send(packet: Buffer): void {
    this.emit('data', packet)
  }

  /** The error code of the last reply, which must have arrived in a separate chunk. */
  get lastError(): number | undefined {
    const last = this.received.slice(1).at(-1)
    return last === undefined ? undefined : replyHeader.read(new JuteReader(last.subarray(4))).error
  }

  get opened(): ConnectResponse | undefined {
    const first = this.received[0]
    return first === undefined ? undefined : connectResponse.read(new JuteReader(first.subarray(4)))
  }
}

export function hello(ticket?: ConnectResponse): Buffer {
  const { sessionId = 0n, password = new Uint8Array(16) } = ticket ?? {}
  const request = { protocolVersion: 0, lastZxidSeen: 0n, timeoutMs: 10_000, sessionId, password, readOnly: false }
  return frame((writer) => connectRequest.write(writer, request))
}

export const creation: Buffer = frame((writer) => {
  requestHeader.write(writer, { xid: 1, opcode: opcodes.create })
  createRequest.write(writer, { path: '/made', data: undefined, acl: open, flags: 0 })
})
export const closing: Buffer = frame((writer) => requestHeader.write(writer, { xid: 1, opcode: opcodes.closeSession }))

export const ping: Buffer = frame((writer) => requestHeader.write(writer, { xid: xids.ping, opcode: opcodes.ping }))
export const watching: Buffer = frame((writer) => {
  requestHeader.write(writer, { xid: 1, opcode: opcodes.exists })
  pathWatchRequest.write(writer, { path: '/', watch: true })
})
