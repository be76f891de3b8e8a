/** The steps of a walk: every command, and every kind of plain write. */
import { actions } from '../../../lib/core/key-value/protocol.ts'
import { bytes } from '../../unit/core/tree/fixture.ts'
import { command, queues, register, report, setLimit, submit, submitChild } from './job-writes.ts'
import { takeLease } from './lease-writes.ts'
import { claimItem, putItems, takeOrJoin } from './queue-writes.ts'
import {
  changeAcl,
  createRoot,
  fillParent,
  plantNode,
  raiseCounter,
  reap,
  replaceSession,
  transact,
  writeNode,
} from './tree-writes.ts'
import { names, type Writer } from './writer.ts'

function writeKeys(writer: Writer): void {
  const { random } = writer
  const store = random.chance(0.9) ? '/kv' : `${random.pick(queues)}/${random.pick(['items', 'inbox', 'steps'])}`
  const clear = random.chance(0.1)
  const commands = Array.from({ length: clear ? 0 : 3 }, () => ({
    action: random.pick(Object.values(actions)),
    name: random.pick(names),
    ttlMs: random.pick([0, 0, 1, 2000]),
    value: bytes(`${random.between(1, 9)}`),
  }))
  writer.decide(store, { of: 'keyValue', clear, commands })
}

function takePermits(writer: Writer): void {
  const { random } = writer
  const back = random.chance(0.3) ? [{ key: random.pick(names), serial: 1, end: 0, uses: random.between(0, 1) }] : []
  const limit = { limit: 3, perMs: random.pick([100, 2000]), lateMs: 10, uses: 1, isFixed: random.chance(0.5) }
  writer.decide('/limits/a', { of: 'limit', ...limit, back, items: [{ key: random.pick(names), calls: 2 }] })
}

function publish(writer: Writer): void {
  writer.decide(`/topics/a/${writer.random.pick(names)}`, {
    of: 'topic',
    data: bytes(writer.value()),
    namespaceLength: 0,
  })
}

function addToCounter(writer: Writer): void {
  const { random } = writer
  const laterAmounts = random.pick([
    undefined,
    '1',
    '-3,40,0',
    '1,x',
    '1,,2',
    `${Number.MAX_SAFE_INTEGER},1`,
    '1,1,1,1',
  ])
  const request = { of: 'counter', amount: bytes('7'), mayCreate: random.chance(0.9) } as const
  writer.decide(`/kv/${random.pick(names)}`, {
    ...request,
    laterAmounts: laterAmounts === undefined ? undefined : bytes(laterAmounts),
  })
}

/** Each kind of step, with its relative frequency. */
const frequencies = new Map([
  [register, 10],
  [submit, 14],
  [submitChild, 12],
  [report, 26],
  [command, 14],
  [setLimit, 4],
  [writeKeys, 8],
  [takePermits, 4],
  [publish, 2],
  [addToCounter, 2],
  [putItems, 3],
  [claimItem, 8],
  [takeOrJoin, 6],
  [takeLease, 4],
  [fillParent, 2],
  [createRoot, 2],
  [changeAcl, 3],
  [raiseCounter, 2],
  [reap, 2],
  [replaceSession, 1],
])
const steps = [...frequencies].flatMap(([step, frequency]) => Array.from({ length: frequency }, () => step))

/** Takes one random step. `plainShare` is the share of plain znode writes. */
export function takeStep(writer: Writer, plainShare: number): void {
  writer.random.pick(writer.random.chance(plainShare) ? [writeNode, transact, plantNode] : steps)(writer)
}
