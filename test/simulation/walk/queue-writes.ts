/** Random puts and claims on a queue. Each claim is compared with a plain search of the tree. */
import assert from 'node:assert/strict'
import { duePrefixOf, isItem } from '../../../lib/core/queues/protocol.ts'
import { bytes } from '../../unit/core/tree/fixture.ts'
import { walk } from '../../unit/core/tree/state.ts'
import type { Writer } from './writer.ts'

export function putItems(writer: Writer): void {
  const { random } = writer
  const create = { type: 'create', data: bytes(writer.value()), parents: true } as const
  for (let left = random.between(1, 8); left > 0; left -= 1) {
    const path = `/queue/items/${random.pick(['i-', 'i-', '000000001-', '000000002-'])}`
    writer.write({ ...create, path, mode: 'persistent-sequential', acl: writer.acl() })
  }
  if (random.chance(0.3)) writer.write({ ...create, path: '/queue/line/w-', mode: 'ephemeral-sequential' })
  const delayed = `/queue/delayed/${duePrefixOf(random.pick([0, 9e14]))}~i~${'0'.repeat(32)}`
  if (random.chance(0.1)) writer.write({ ...create, path: delayed, mode: 'persistent' })
}

export function claimItem(writer: Writer): void {
  const { random, tree } = writer
  const [items, taken] = [writer.childrenOf('/queue/items'), writer.childrenOf('/queue/taken')]
  const free = items.filter(
    (name) => isItem(name) && !taken.includes(name) && tree.find(`/queue/items/${name}`)?.numChildren === 0,
  )
  // The entry first deletes the expired nodes, which can free an item.
  const mayExpire = [...walk(tree, '/queue')].some(({ node }) => node.mode === 'ttl')
  const passed = random.chance(0.3) ? [...items.slice(0, 4), 'z'].filter(() => random.chance(0.6)) : []
  const answer = writer.decide('/queue', {
    of: 'claim',
    nonce: bytes('"nonce"'),
    hasMovedDue: random.chance(0.7),
    reserved: random.pick([undefined, 0, 2]),
    waiter: random.chance(0.3) ? random.pick([...writer.childrenOf('/queue/line'), 'gone', '..', 'a/b']) : undefined,
    passed,
  })
  if (answer?.of !== 'claim') return
  if (answer.isDeclined) writer.outcomes.add('declined')
  const { name, token } = answer
  if (name === undefined) return
  writer.outcomes.add('claimed')
  assert.ok(mayExpire ? items.includes(name) : free.includes(name))
  const markers = [`/queue/items/${name}/taken`, `/queue/taken/${name}`]
  for (const marker of markers) assert.equal(tree.find(marker)?.czxid, token)
  // The operation tries a limited number of names, so unusable ones can hide the items that would pass.
  const hasUnusable = items.some((other) => !free.includes(other) && !taken.includes(other))
  const first = free.find((other) => !passed.includes(other)) ?? free[0]
  if (!mayExpire) assert.equal(name, hasUnusable && passed.includes(name) ? free[0] : first)
  // The consumer finishes the item, releases it or keeps it.
  const deleted = random.pick([[...markers, `/queue/items/${name}`], markers, []])
  for (const path of deleted) writer.write({ type: 'delete', path, version: -1 })
}

/** Takes from the queue or from a channel, as a new consumer or as a waiter, and sometimes for a waiter that gives up. */
export function takeOrJoin(writer: Writer): void {
  const { random, tree } = writer
  const isChannel = random.chance(0.5)
  const root = isChannel ? '/channel' : '/queue'
  const offer = { type: 'create', path: '/channel/offers/o-', mode: 'ephemeral-sequential', parents: true } as const
  if (isChannel && random.chance(0.6)) writer.write({ ...offer, data: bytes(writer.value()), acl: writer.acl() })
  const [line, offers] = [writer.childrenOf(`${root}/line`), writer.childrenOf('/channel/offers')]
  const pickWaiter = (): string | undefined => (random.chance(0.4) ? random.pick([...line, 'gone', 'a/b']) : undefined)
  const waiter = pickWaiter()
  const answer = writer.decide(root, {
    of: 'take',
    isChannel,
    id: random.pick(['a'.repeat(32), 'b'.repeat(32), 'c'.repeat(32), '../..']),
    data: waiter === undefined ? bytes(random.pick(['{}', '{"hasLimit":true}'])) : undefined,
    containersAfter: 0,
    hasMovedDue: random.chance(0.7),
    passed: [],
    reserved: random.pick([undefined, 0, 2]),
    waiter,
    leaver: waiter && pickWaiter(),
  })
  if (answer?.of !== 'take') return
  writer.outcomes.add(answer.outcome)
  if (answer.outcome !== 'taken') return
  if (isChannel) assert.equal(answer.name, offers[0])
  else assert.equal(tree.find(`/queue/taken/${answer.name}`)?.czxid, answer.token)
  if (waiter !== undefined) assert.equal(tree.find(`${root}/line/${waiter}`), undefined)
}
