/** Watches after a snapshot has replaced the tree: they fire as they would for the skipped entries, once per event. */
import assert from 'node:assert/strict'
import fc from 'fast-check'
import type { SubOperation } from '../../../../lib/core/tree/operation.ts'
import type { SessionId } from '../../../../lib/core/tree/session-id.ts'
import { type FiredWatch, type WatchKind, WatchTable } from '../../../../lib/core/tree/watch-table.ts'
import { alice, bob, create, Fixture, remove, setData } from './fixture.ts'
import { recordsOf, stateFrom } from './state.ts'

const kinds = ['data', 'exists', 'children', 'persistent', 'persistent-recursive'] as const

interface Registered {
  readonly kind: WatchKind
  readonly path: string
  readonly session: SessionId
}

const told = (fired: readonly FiredWatch[], session: SessionId): string[] =>
  fired.filter((one) => one.session === session).map(({ event: { type, path } }) => `${type} ${path}`)

function tableOf(watches: readonly Registered[]): WatchTable {
  const table = new WatchTable()
  for (const { kind, session, path } of watches) table.add(kind, session, path)
  return table
}

/**
 * Returns the events fired when a snapshot skips the operations, and the events fired when they are applied one by one.
 */
function missed(given: readonly SubOperation[], watches: readonly Registered[], operations: readonly SubOperation[]) {
  const fixture = new Fixture()
  for (const operation of given) fixture.do(operation)
  const before = stateFrom(recordsOf(fixture.state)).tree
  const live = tableOf(watches)
  const oneByOne = operations.flatMap((operation) => {
    const { changes } = fixture.write(operation)
    return live.trigger(changes, fixture.state.lastZxid)
  })
  const table = tableOf(watches)
  const after = fixture.state.tree
  return { inOneGo: table.catchUp(before, after), oneByOne, table, live, before, after }
}

describe('watch events after catching up from a snapshot', () => {
  it('are delivered once per session, even if several of its watches match', () => {
    const watches = kinds.map((kind) => ({ kind, path: '/a', session: alice }))
    const above = { kind: 'persistent-recursive', path: '/', session: alice } as const
    const { inOneGo } = missed([create('/a')], [...watches, above], [setData('/a', 'x')])
    assert.deepEqual(told(inOneGo, alice), ['changed /a'])
  })

  it('are delivered to every watching session', () => {
    const watches = [alice, bob].map((session) => ({ kind: 'persistent', path: '/a', session }) as const)
    const { inOneGo } = missed([create('/a')], watches, [create('/a/b'), setData('/a', 'x')])
    for (const session of [alice, bob]) assert.deepEqual(told(inOneGo, session), ['children /a', 'changed /a'])
  })

  it('include a deletion and a creation for a node that was replaced', () => {
    const watches = [
      { kind: 'persistent', path: '/a', session: alice },
      { kind: 'data', path: '/a', session: bob },
    ] as const
    const { inOneGo, table } = missed([create('/a')], watches, [remove('/a'), create('/a')])
    assert.deepEqual(told(inOneGo, alice), ['deleted /a', 'created /a'])
    assert.deepEqual(told(inOneGo, bob), ['deleted /a'])
    assert.equal(table.countOf(bob), 0)
  })

  it('are delivered in zxid order, across recursive and non-recursive watches', () => {
    const given = [create('/a'), create('/a/1'), create('/a/2'), create('/b')]
    const watches = [
      { kind: 'persistent-recursive', path: '/a', session: alice },
      { kind: 'data', path: '/b', session: alice },
    ] as const
    const operations = [setData('/a/2', 'x'), setData('/b', 'x'), create('/a/3'), remove('/a/1')]
    const { inOneGo, oneByOne } = missed(given, watches, operations)
    assert.deepEqual(told(inOneGo, alice), ['changed /a/2', 'changed /b', 'created /a/3', 'deleted /a/1'])
    assert.deepEqual(inOneGo, oneByOne)
  })

  it('are complete and free of duplicates for random histories and watches @slow', () => {
    const path = fc.constantFrom('/a', '/b', '/a/a', '/a/b', '/b/a', '/a/a/a', '/a/a/b')
    const operation = fc.oneof(
      path.map((at) => create(at)),
      path.map((at) => setData(at, 'x')),
      path.map((at) => remove(at)),
    )
    const watch = fc.record({
      kind: fc.constantFrom(...kinds),
      path: fc.oneof(path, fc.constant('/')),
      session: fc.constantFrom(alice, bob),
    })
    const operations = fc.array(operation, { maxLength: 15 })
    const run = (given: SubOperation[], watches: Registered[], later: SubOperation[]): void => {
      const { inOneGo, oneByOne, table, live, before, after } = missed(given, watches, later)
      const isPersistent = watches.every(({ kind }) => kind.startsWith('persistent'))
      for (const session of [alice, bob]) {
        const [some, all] = [told(inOneGo, session), told(oneByOne, session)]
        assert.equal(new Set(some).size, some.length, `told twice: ${some.join(', ')}`)
        if (isPersistent) {
          // One-shot watches can differ: live they report the first change, and after a snapshot the net change.
          assert.deepEqual(
            some.filter((event) => !all.includes(event)),
            [],
          )
        }
        // A watch that would have fired remains only if its node was created and deleted again.
        assert.ok(table.countOf(session) >= live.countOf(session))
      }
      for (const { kind, path: at, session } of watches) {
        const hasChanged = before.find(at)?.mzxid !== after.find(at)?.mzxid
        const hearsOfNode = kind !== 'children' && hasChanged
        if (hearsOfNode)
          assert.ok(
            told(inOneGo, session).some((event) => event.endsWith(` ${at}`)),
            at,
          )
      }
      const zxids = inOneGo.map(({ event }) => event.zxid)
      assert.deepEqual(
        zxids,
        zxids.toSorted((a, b) => (a < b ? -1 : a > b ? 1 : 0)),
      )
    }
    fc.assert(fc.property(operations, fc.array(watch, { minLength: 1, maxLength: 6 }), operations, run), {
      numRuns: 500,
    })
  })
})
