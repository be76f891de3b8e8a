/** Key-value stores in the replicated state, including operations that the recipe never sends. */

import assert from 'node:assert/strict'
import { KeyValueStores } from '../../../../lib/core/key-value/key-value-stores.ts'
import { actions, commandsMax, type KeyCommand, outcomes } from '../../../../lib/core/key-value/protocol.ts'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import { TreeRestoration } from '../../../../lib/core/state/restoration.ts'
import { exactMark } from '../../../../lib/core/tree/inherited-acl.ts'
import { type DecideOperation, ttlMsMax } from '../../../../lib/core/tree/operation.ts'
import { formatLimits, limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { encodeRecords, readRecords } from '../../../../lib/wire/stored.ts'
import { bytes, check, create, Fixture, remove, setData, stampOf } from '../tree/fixture.ts'

const set = (name: string, value: string, more: Partial<KeyCommand> = {}): KeyCommand => ({
  ...{ action: actions.set, name, ttlMs: 0, value: bytes(value) },
  ...more,
})
const add = (name: string, amount: string, ttlMs = 0): KeyCommand => set(name, amount, { action: actions.add, ttlMs })
const del = (name: string): KeyCommand => ({ action: actions.delete, name, ttlMs: 0 })

const operationOf = (commands: readonly KeyCommand[], clear = false, path = '/store'): DecideOperation => ({
  type: 'decide',
  path,
  request: { of: 'keyValue', clear, commands },
})

const allowing = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]
const outcomeNames = Object.keys(outcomes)

/** Applies the commands as one operation, and returns the names of their outcomes. */
function run(fixture: Fixture, ...commands: KeyCommand[]): (string | undefined)[] {
  const result = fixture.do(operationOf(commands))
  assert.ok(result.type === 'decide' && result.answer.of === 'keyValue', JSON.stringify(result.type))
  return result.answer.results.map(({ outcome }) => outcomeNames[outcome])
}

function withStore(): Fixture {
  const fixture = new Fixture()
  fixture.create('/store')
  return fixture
}

function restored(state: ReplicatedState): ReplicatedState {
  const [frozen, restoration] = [state.freeze(), new TreeRestoration()]
  while (!frozen.isDone) readRecords(encodeRecords(frozen.take(50_000)), restoration)
  return new ReplicatedState(restoration.finish())
}

const namesIn = ({ state }: Fixture): string[] => state.tree.existing('/store').childNames()

describe('the keyValue operation', () => {
  const malformed: Record<string, DecideOperation> = {
    'an empty name': operationOf([set('', 'a')]),
    'a name with a slash': operationOf([set('a/b', 'a')]),
    'a relative name': operationOf([set('..', 'a')]),
    'a name with NUL': operationOf([set('a\0', 'a')]),
    'an unknown action': operationOf([set('a', 'a', { action: 6 })]),
    'a set without a value': operationOf([set('a', 'a', { value: undefined })]),
    'a conditional set without a value': operationOf([{ action: actions.setIfAbsent, name: 'a', ttlMs: 0 }]),
    'an amount that is not an integer': operationOf([add('a', '1.5')]),
    'a TTL beyond the maximum': operationOf([set('a', 'a', { ttlMs: ttlMsMax + 1 })]),
    'a malformed command after a valid command': operationOf([set('a', 'a'), set('', 'a')]),
    'too many commands': operationOf(Array.from({ length: commandsMax + 1 }, () => set('a', 'a'))),
    'commands together with clear': operationOf([set('a', 'a')], true),
    'the root as a store': operationOf([del('zookeeper')], false, '/'),
    'clearing the root': operationOf([], true, '/'),
    'a system node as a store': operationOf([del('config')], false, '/zookeeper'),
  }
  for (const [label, operation] of Object.entries(malformed))
    it(`rejects ${label} and changes nothing`, () => {
      const { result, changes } = withStore().write(operation)
      assert.deepEqual([result.type === 'error' && result.code, changes], ['COORD_BAD_ARGUMENTS', []])
    })

  it('rejects the actions of feature level 6 in an entry of level 5', () => {
    for (const action of [actions.setKeepingTtl, actions.get]) {
      const fixture = withStore()
      const request = fixture.writeRequest(operationOf([set('a', 'a', { action })]))
      const { result } = fixture.state.apply({ ...stampOf(100), level: 5 }, request)
      assert.equal(result.type === 'error' && result.code, 'COORD_BAD_ARGUMENTS')
    }
  })

  it('does not match a condition that is a prefix or an extension of the value', () => {
    const fixture = withStore()
    run(fixture, set('a', '4711'))
    for (const expected of ['', '4', '471', '47110'].map(bytes))
      assert.deepEqual(run(fixture, set('a', '1', { expected }), { ...del('a'), expected }), ['skipped', 'skipped'])
  })

  it('refuses to use an ephemeral node as a store, or an ephemeral, container or non-leaf node as a key', () => {
    const fixture = withStore()
    fixture.create('/gone', 'ephemeral')
    assert.equal(fixture.fails(operationOf([set('a', 'a')], false, '/gone')).code, 'COORD_NO_CHILDREN_FOR_EPHEMERALS')
    fixture.create('/store/ephemeral', 'ephemeral')
    fixture.create('/store/container', 'container')
    fixture.do(create('/store/parent/child', { parents: true }))
    for (const name of namesIn(fixture))
      assert.deepEqual(run(fixture, set(name, '1', { ttlMs: 5 }), del(name)), ['foreign', 'foreign'])
  })

  const needs: readonly (readonly [label: string, command: KeyCommand, onStore: string, onKey: string])[] = [
    ['create a key', set('new', '2'), 'c', ''],
    ['overwrite a key', set('old', '2'), '', 'w'],
    ["change a key's TTL", set('old', '2', { ttlMs: 5 }), '', 'w'],
    ['compare and set a key', set('old', '2', { expected: bytes('1') }), '', 'rw'],
    ['compare a key with a wrong value', set('old', '2', { expected: bytes('0') }), '', 'r'],
    ['find that a key exists', set('old', '2', { action: actions.setIfAbsent }), 'c', ''],
    ['add to a key', add('old', '1'), '', 'rw'],
    ['read a key', { ...del('old'), action: actions.get }, '', 'r'],
    ['overwrite a key and keep its TTL', set('old', '2', { action: actions.setKeepingTtl, ttlMs: 5 }), '', 'w'],
    ['delete a key', del('old'), 'd', 'r'],
  ]
  for (const [label, command, onStore, onKey] of needs)
    it(`requires ACL permissions '${onStore}' on the store and '${onKey}' on the key to ${label}`, () => {
      const isDenied = (store: string, key: string): boolean => {
        const fixture = withStore()
        fixture.do(create('/store/old', { data: bytes('1'), acl: allowing(`${key}a`) }))
        fixture.do({ type: 'setAcl', path: '/store', acl: allowing(`${store}a`), version: -1 })
        return run(fixture, command)[0] === 'denied'
      }
      assert.equal(isDenied(onStore, onKey), false)
      for (const missing of onStore) assert.ok(isDenied('cdrw'.replace(missing, ''), 'cdrw'), `store: ${missing}`)
      for (const missing of onKey) assert.ok(isDenied('cdrw', 'cdrw'.replace(missing, '')), `key: ${missing}`)
    })

  for (const level of [11, 12])
    it(`${level === 11 ? 'replaces' : 'keeps'} the node of a key whose TTL changes at level ${level}`, () => {
      const fixture = withStore()
      fixture.level = level
      const czxidAfter = (ttlMs: number): bigint | undefined => {
        run(fixture, set('ann', '1', { ttlMs }))
        return fixture.state.tree.find('/store/ann')?.czxid
      }
      assert.equal(new Set([0, 5000, 9000, 0].map(czxidAfter)).size, level === 11 ? 4 : 1)
    })

  it("applies the requested ACL only to new keys, and defaults to the store's ACL", () => {
    const fixture = new Fixture()
    fixture.do(create('/store', { acl: allowing('cdw') }))
    run(fixture, set('inherits', '1'))
    fixture.do({ ...operationOf([set('own', '1'), set('inherits', '2', { ttlMs: 5_000 })]), acl: allowing('r') })
    const aclOf = (name: string) => fixture.state.tree.existing(`/store/${name}`).acl
    assert.deepEqual([aclOf('inherits'), aclOf('own')], [[exactMark, ...allowing('cdw')], allowing('r')])
  })

  it('refuses to clear a store unless the session has permission to delete every node in it', () => {
    const fixture = withStore()
    run(fixture, set('a', '1'))
    fixture.do(create('/store/z/child', { parents: true, acl: allowing('cra') }))
    assert.equal(fixture.fails(operationOf([], true)).code, 'COORD_NO_AUTH')
    assert.deepEqual(namesIn(fixture), ['a', 'z'])
    fixture.do({ type: 'setAcl', path: '/store/z', acl: allowing('d'), version: -1 })
    assert.equal(fixture.do(operationOf([], true)).type, 'decide')
    assert.deepEqual(namesIn(fixture), [])
  })

  it('deletes keys in lexicographic order when it clears a store @slow', () => {
    const fixture = withStore()
    const names = Array.from({ length: 2_000 }, (_, index) => `${(index * 7919) % 2_000}`)
    for (const name of names) run(fixture, set(name, '1'))
    const deleted = fixture.write(operationOf([], true)).changes.map(({ path }) => path)
    assert.deepEqual(deleted, names.map((name) => `/store/${name}`).sort())
  })

  it("enforces a store's key count and size limits, even after a snapshot restore, but accepts writes that free space", () => {
    const fixture = withStore()
    const limit = (): unknown =>
      Object.assign(fixture.state.deciders, { keyValue: new KeyValueStores({ keys: 2, bytes: 10 }) })
    limit()
    assert.deepEqual(run(fixture, set('a', '1234'), set('b', '1'), set('c', '')), ['applied', 'applied', 'full'])
    fixture.state = restored(fixture.state)
    limit()
    assert.deepEqual(run(fixture, set('b', '12345'), set('b', '1234'), add('b', '9000')), ['full', 'applied', 'full'])
    assert.deepEqual(run(fixture, set('a', '1', { ttlMs: 9 }), del('b')), ['applied', 'applied'])
    assert.deepEqual(run(fixture, set('too-long', '1'), set('shorter', '1')), ['full', 'applied'])
  })

  it("keeps a store's byte count exact through ordinary writes, rollbacks and restores @slow", () => {
    const [fixture, random] = [withStore(), new Random(1, 'bytes')]
    for (let step = 0; step < 600; step += 1) {
      const name = `k${Math.floor(random.random() * 12)}`
      const [path, value] = [`/store/${name}`, '1'.repeat(1 + Math.floor(random.random() * 9))]
      const operations = [
        ...[set(name, value), set(name, value, { ttlMs: 99_999 }), add(name, value), del(name)].map((command) =>
          operationOf([command]),
        ),
        setData(path, value),
        { type: 'multi', operations: [setData(path, value), remove(path), create(path), check('/missing')] } as const,
      ]
      fixture.do(operations[Math.floor(random.random() * operations.length)] as DecideOperation)
      if (step % 7 === 0) fixture.state.tree.settle(0)
      if (step % 50 === 0) fixture.state = restored(fixture.state)
      const sizes = namesIn(fixture).map((key) => key.length + fixture.stat(`/store/${key}`).dataLength)
      const total = sizes.reduce((sum, size) => sum + size, 0)
      assert.equal(fixture.state.tree.existing('/store').childBytes, total)
    }
  })

  it('enforces hard quotas for each command, and warns about soft quotas', () => {
    const fixture = withStore()
    fixture.do(create(limitsPathOf('/store'), { parents: true, data: bytes(formatLimits({ hardCount: 2, bytes: 2 })) }))
    assert.equal(fixture.write(operationOf([set('a', '123')])).warnings.length, 1)
    assert.deepEqual(run(fixture, set('b', '1'), set('a', '1234', { ttlMs: 9 })), ['overQuota', 'applied'])
    fixture.setData(limitsPathOf('/store'), formatLimits({ hardBytes: 1 }))
    assert.deepEqual(run(fixture, set('a', '12345'), set('a', '12'), del('a')), ['overQuota', 'applied', 'applied'])
  })

  it('stops processing a batch when returning the next deleted value would exceed the response size limit', () => {
    const fixture = withStore()
    run(fixture, set('a', 'a'.repeat(10_000)), set('b', 'b'.repeat(10_000)))
    assert.deepEqual(run(fixture, del('a'), del('b'), set('c', '1')), ['applied'])
    assert.deepEqual(namesIn(fixture), ['b'])
  })

  it('rejects an increment unless the stored value and the result are safe integers in canonical decimal form', () => {
    const fixture = withStore()
    for (const value of ['', ' 1', '01', '1e3', '1.0', '-0', '0x1', '"1"', '9007199254740992', '1'.repeat(99)])
      assert.deepEqual(run(fixture, set('a', value), add('a', '1')), ['applied', 'notInteger'], value)
    assert.deepEqual(run(fixture, add('b', '-9007199254740991'), add('b', '-1')), ['applied', 'overflow'])
  })
})
