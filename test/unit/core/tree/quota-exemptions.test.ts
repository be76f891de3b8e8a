import assert from 'node:assert/strict'
import type { Operation, SubOperation } from '../../../../lib/core/tree/operation.ts'
import { formatLimits, limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { bytes, create, Fixture, remove, setData, stampOf } from './fixture.ts'

const multi = (...operations: SubOperation[]): Operation => ({ type: 'multi', operations })
const ephemeral = (path: string, size = 0) => create(path, { mode: 'ephemeral', data: new Uint8Array(size) })
const container = (path: string, size = 0) => create(path, { mode: 'container', data: new Uint8Array(size) })
const claim = [container('/q/taken'), ephemeral('/q/items/a/taken', 34), ephemeral('/q/taken/a')]

/**
 * Applies operations to a queue whose only item fills its quota. Returns the outcome of the last operation; the others
 * must succeed.
 */
function outcomeOf(operations: readonly Operation[], level: number): string {
  const fixture = new Fixture()
  fixture.do(create('/q/items/a', { data: bytes('0123456789'), parents: true }))
  fixture.do(create(limitsPathOf('/q'), { data: bytes(formatLimits({ hardCount: 3, hardBytes: 10 })), parents: true }))
  const outcomes = operations.map((operation, index) => {
    const { result } = fixture.state.apply({ ...stampOf(100 + index), level }, fixture.writeRequest(operation))
    return result.type === 'error' ? result.code : 'ok'
  })
  assert.ok(
    outcomes.slice(0, -1).every((outcome) => outcome === 'ok'),
    outcomes.join(),
  )
  return outcomes.at(-1) as string
}

describe('a queue at its hard quota', () => {
  const rejected: Readonly<Record<string, readonly Operation[]>> = {
    "an item's ownership node with more data than a consumer needs": [ephemeral('/q/items/a/taken', 35)],
    "an item's ownership node that is persistent instead of ephemeral": [create('/q/items/a/taken')],
    'a child of an item other than its ownership node': [ephemeral('/q/items/a/other')],
    'an ownership node that would also create its missing parents': [
      create('/q/items/b/taken', { mode: 'ephemeral', parents: true }),
    ],
    'a bookkeeping container node with data': [container('/q/taken', 1)],
    'a bookkeeping container node when there are no values to consume': [container('/q/receipts')],
    'a "taken" marker node with data': [...claim.slice(0, 2), ephemeral('/q/taken/a', 1)],
    'a "taken" marker node for an item that does not exist': [...claim.slice(0, 2), ephemeral('/q/taken/b')],
    'more "taken" marker nodes than there are items': [
      ...claim,
      multi(remove('/q/items/a/taken'), remove('/q/items/a'), create('/q/items/b'), ephemeral('/q/items/b/taken')),
      ephemeral('/q/taken/b'),
    ],
    'a multi that replaces a quota-exempt node with an ordinary node': [
      container('/q/taken'),
      multi(remove('/q/taken'), create('/q/x')),
    ],
    'a multi that replaces one node with two': [multi(remove('/q/items/a'), create('/q/x'), create('/q/y'))],
    'a multi that spends the same freed bytes twice': [
      multi(remove('/q/items/a'), setData('/q', '0123456789'), create('/q/x', { data: bytes('0123456789') })),
    ],
  }
  for (const [name, operations] of Object.entries(rejected))
    it(`rejects ${name}`, () => assert.equal(outcomeOf(operations, 5), 'COORD_QUOTA_EXCEEDED'))

  it('still lets a consumer take or replace an item at feature level 5 and above', () => {
    const lowered = setData(limitsPathOf('/q'), formatLimits({ hardCount: 1, hardBytes: 1 }))
    const replacement = multi(remove('/q/items/a'), create('/q/items/b', { data: bytes('01234') }))
    for (const operations of [[multi(...claim)], [lowered, replacement]])
      assert.deepEqual([outcomeOf(operations, 4), outcomeOf(operations, 5)], ['COORD_QUOTA_EXCEEDED', 'ok'])
  })
})

describe('a nested quota without hard limits', () => {
  for (const [level, outcome] of [
    [11, 'create'],
    [12, 'error'],
  ] as const)
    it(`${level === 11 ? 'lifts' : 'keeps'} those of its enclosing quota at level ${level}`, () => {
      const fixture = new Fixture()
      fixture.level = level
      fixture.do(create('/a/b', { parents: true }))
      for (const [path, limits] of [
        ['/a/b', { count: 100 }],
        ['/a', { hardCount: 1 }],
      ] as const)
        fixture.do(create(limitsPathOf(path), { data: bytes(formatLimits(limits)), parents: true }))
      const { result } = fixture.state.apply({ ...stampOf(100), level }, fixture.writeRequest(create('/a/b/c')))
      assert.equal(result.type, outcome)
    })
})
