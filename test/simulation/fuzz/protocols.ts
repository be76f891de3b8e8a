/** One fuzzer per protocol. Each sends a valid message sequence in which some messages are mutated. */
import type { Coord } from '../../../lib/coord/coord.ts'
import { oldestCompatibleLevel } from '../../../lib/core/features.ts'
import { OperatorServer } from '../../../lib/operator/server.ts'
import type { Connection, ConnectionHandlers } from '../../../lib/ports/transport.ts'
import { frameChannel } from '../../../lib/remote/protocol/frame-channel.ts'
import { valueToBytes } from '../../../lib/remote/protocol/value-bytes.ts'
import type { Grant } from '../../../lib/remote/server/grant.ts'
import type { Random } from '../../../lib/testing/random.ts'
import { encodeHandshake, type HandshakeFrame, protocolVersion } from '../../../lib/wire/handshake.ts'
import { HandClient } from '../../behaviour/remote-clients/hand-client.ts'
import { damaged, mutated } from './mutations.ts'

/** Advances the virtual clock, so that the members can run. */
export type Advance = (ms: number) => Promise<void>

export interface Visited {
  readonly coord: Coord<unknown>
  /** Connects to the port of a member. */
  readonly dial: () => Promise<Connection>
}

export type Visit = (visited: Visited, random: Random, advance: Advance) => Promise<void>

export const root = '/tenants/a'
const path = `${root}/n`
const acl = [{ scheme: 'digest', id: 'ann:hash', permissions: 'cdrwa' }]
const create = { type: 'create', path, data: new Uint8Array(3), mode: 'persistent', acl }
const change = { type: 'setData', path, data: new Uint8Array(3), version: -1 }
const remove = { type: 'delete', path, version: -1, recursive: true }
const check = { type: 'check', path, version: 0 }

const operations = [
  create,
  { ...create, mode: 'ephemeral-sequential', parents: true },
  { ...create, mode: 'persistent-ttl', ttlMs: 1000 },
  change,
  remove,
  { type: 'setAcl', path, acl, version: -1 },
  { type: 'multi', operations: [create, change, check, remove], ifHeld: { path, czxid: 1n } },
  { type: 'multi', operations: [create, change] },
]
const watched = { data: [path], exists: [path], children: [path], persistent: [path], 'persistent-recursive': [path] }
const reads = [
  { type: 'exists', path, watch: true },
  { type: 'getData', path, watch: false },
  { type: 'getChildren', path: root, watch: true, after: 'a', limit: 5 },
  { type: 'getEphemerals', prefix: `${root}/` },
  { type: 'getAcl', path },
  {
    type: 'multiRead',
    reads: [
      { type: 'getData', path },
      { type: 'getChildren', path: root },
    ],
  },
  { type: 'reads', reads: [{ type: 'exists', path }] },
  { type: 'getMode', path },
  { type: 'getValues', path, names: ['a', ''] },
  { type: 'getAllChildrenNumber', path: root },
  { type: 'checkWatches', path, kinds: ['children'] },
  { type: 'whoAmI' },
  { type: 'addWatch', path, kind: 'persistent-recursive' },
  { type: 'removeWatches', path, kinds: ['data', 'exists'] },
  { type: 'resumeWatches', seen: 1n, watched },
  { type: 'openStream', stream: 1, path: root, recursive: true, includeData: true, from: undefined },
]

/** Returns a random, possibly mutated call. `cxid` is the number of the next write. */
export function anyCall(random: Random, cxid: number): { readonly kind: string; readonly [field: string]: unknown } {
  const kind = random.pick(['write', 'write', 'read', 'auth', 'sync', 'awaitZxid', 'pull', 'closeStream', 'cancel'])
  const call = { kind, id: 1 }
  if (kind === 'write') {
    const operation = random.pick(operations)
    return { ...call, cxid, answeredThrough: 0, operation: random.chance(0.7) ? mutated(operation, random) : operation }
  }
  if (kind === 'read') {
    const read = random.pick(reads)
    return { ...call, read: random.chance(0.7) ? mutated(read, random) : read, consistency: 'session' }
  }
  if (kind === 'auth') {
    const auth = { scheme: 'digest', credentials: new TextEncoder().encode('ann:pw') }
    return { ...call, ...(mutated(auth, random) as object) }
  }
  return kind === 'awaitZxid' ? { ...call, zxid: mutated(1n, random) } : call
}

const clients: Visit = async ({ coord }, random, advance) => {
  const access = random.pick(['read', 'write'] as const)
  const grant: Grant = { root, access, identities: [], address: '192.0.2.1' }
  const client = new HandClient(coord, grant)
  const opening = { timeoutMs: 10_000, requestTimeoutMs: 10_000, answeredThrough: 0, owner: 'of the test' }
  client.greet(random.chance(0.2) ? (mutated(opening, random) as object) : opening)
  await advance(5)
  let cxid = 0
  for (let count = random.between(1, 8); count > 0 && client.ended === undefined; count -= 1) {
    const call = anyCall(random, cxid + 1)
    if (call.kind === 'write') cxid += 1
    client.call(random.chance(0.1) ? (mutated(call, random) as object) : call)
    if (random.chance(0.05)) client.sendBytes(damaged(valueToBytes({ kind: 'calls', calls: [call] }), random))
    if (random.chance(0.5)) await advance(2)
  }
  await advance(5)
  client.leave()
}

const questions: readonly (readonly [string, readonly unknown[]])[] = [
  ['overview', []],
  ['sessions', [{ limit: 5 }]],
  ['session', ['0x1']],
  ['locks', [{ limit: 5 }]],
  ['lock', ['/lock']],
  ['node', ['/', { data: true }]],
  ['value', ['/zookeeper']],
  ['children', ['/', { after: 'a', limit: 5 }]],
  ['events', [{ after: 1 }]],
  ['mayStop', ['a']],
  ['jobs', []],
  ['jobsNamed', ['mail']],
  ['readSnapshot', [0]],
]

/** Returns a random operator request. Only reads are used, because operators are allowed to change anything. */
export function anyQuestion(random: Random, id: number): object {
  const [ask, args] = random.pick(questions)
  return { id, ask, args: random.chance(0.7) ? mutated(args, random) : args }
}

const operators: Visit = async ({ coord }, random, advance) => {
  let handlers: ConnectionHandlers | undefined
  let isOpen = true
  const connection: Connection = {
    remoteAddress: 'memory',
    bufferedBytes: 0,
    open: (given) => {
      handlers = given
    },
    send: () => {},
    close: () => {
      isOpen = false
    },
  }
  new OperatorServer(coord).serveChannel(frameChannel(connection), 'ask')
  for (let id = 1; id < 6 && isOpen; id += 1) {
    const question = anyQuestion(random, id)
    const bytes = valueToBytes(random.chance(0.1) ? mutated(question, random) : question)
    handlers?.frame(random.chance(0.1) ? damaged(bytes, random) : bytes)
    await advance(1)
  }
  handlers?.closed('the test ends')
}

/** Fuzzes the member handshake as an unauthenticated peer that does not know the secret. */
const members: Visit = async ({ dial }, random, advance) => {
  const connection = await dial()
  let isOpen = true
  const closed = (): void => {
    isOpen = false
  }
  connection.open({ frame: () => {}, closed: () => closed() })
  const about = { id: '0'.repeat(32), name: 'x', address: 'virtual://x', cluster: '', features: oldestCompatibleLevel }
  const nonce = random.bytes(16)
  const introduction = { version: protocolVersion, ...about, incarnation: random.bytes(16), nonce }
  const frames = [
    { type: 'hello', ...introduction },
    { type: 'proof', proof: random.bytes(32) },
    { type: 'welcome', ...introduction, proof: random.bytes(32) },
    { type: 'reject', rejection: 'secret', reason: 'x' },
  ]
  for (let count = 3; count > 0 && isOpen; count -= 1) {
    const frame = count === 3 ? frames[0] : random.pick(frames)
    const bytes = encoded(random.chance(0.6) ? mutated(frame, random) : frame)
    connection.send(random.chance(0.4) ? damaged(bytes, random) : bytes)
    await advance(5)
  }
  connection.close()
}

/** Encodes a handshake frame, or returns arbitrary bytes if the encoder rejects it. */
function encoded(frame: unknown): Uint8Array {
  try {
    return encodeHandshake(frame as HandshakeFrame)
  } catch {
    return valueToBytes([1, 2])
  }
}

export const protocols: Readonly<Record<string, Visit>> = { clients, operators, members }
