import assert from 'node:assert/strict'
import { InvariantError } from '../../../../lib/base/errors.ts'
import { DataTree } from '../../../../lib/core/tree/data-tree.ts'
import type { ZnodeFields } from '../../../../lib/core/tree/packed-node.ts'
import { noSession } from '../../../../lib/core/tree/session-id.ts'
import { Znode } from '../../../../lib/core/tree/znode.ts'
import { alice, Fixture, stampOf } from './fixture.ts'
import { recordsOf, stateFrom, walk } from './state.ts'

function newNode(counter: number): Znode {
  const { zxid, timeMs, clockMs } = stampOf(counter)
  const fields: ZnodeFields = {
    data: undefined,
    mode: 'persistent',
    ttlMs: 0,
    czxid: zxid,
    mzxid: zxid,
    pzxid: zxid,
    ctime: timeMs,
    mtime: timeMs,
    version: 0,
    creates: 0,
    aversion: 0,
    ephemeralOwner: noSession,
    touchedClockMs: clockMs,
  }
  return new Znode(fields, undefined)
}

/** A tree with the given nodes, attached in this order with zxid 1, 2, and so on. */
function treeOf(...paths: string[]): DataTree {
  const tree = new DataTree()
  for (const [index, path] of paths.entries())
    tree.attach(tree.findNearest(path).node, { path, node: newNode(index + 1) })
  return tree
}

describe('DataTree', () => {
  it('finds no node at an invalid path', () => {
    const tree = treeOf('/a', '/a/b')
    for (const path of ['', 'a', 'xa', '/a/', '//', '//a', '/a//b', '/a/b/']) {
      assert.equal(tree.find(path), undefined, path)
    }
  })

  it('traverses a very deep tree without overflowing the stack @slow', () => {
    const depth = 15_000
    const tree = new DataTree()
    let path = ''
    let parent = tree.find('/')
    for (let level = 1; level <= depth && parent !== undefined; level += 1) {
      path += '/a'
      const node = newNode(level)
      tree.attach(parent, { path, node })
      parent = node
    }
    assert.equal([...walk(tree, '/a')].length, depth)
    assert.equal(tree.getAllChildrenNumber('/a'), depth - 1)
  })

  it('wraps node versions on 32-bit overflow and skips -1', () => {
    const tree = treeOf('/a')
    const node = tree.find('/a')
    assert.ok(node)
    node.version = 2 ** 31 - 1
    tree.setData({ path: '/a', node }, undefined, stampOf(2))
    assert.equal(node.version, -(2 ** 31))
    node.version = -2
    tree.setData({ path: '/a', node }, undefined, stampOf(3))
    assert.equal(node.version, 0)
  })

  it('lists all ephemeral nodes of a session for a blank prefix, as ZooKeeper does', () => {
    const fixture = new Fixture()
    fixture.create('/e', 'ephemeral')
    assert.deepEqual(fixture.state.tree.getEphemerals(alice, '  '), ['/e'])
  })

  describe('setData with a new value of the same length as the old value', () => {
    const long = (digit: number): Uint8Array => new Uint8Array(1000).fill(digit)
    const write = (fixture: Fixture, digit: number): Uint8Array | undefined => {
      fixture.do({ type: 'setData', path: '/a', data: long(digit), version: -1 })
      return fixture.state.tree.find('/a')?.data
    }

    it("overwrites the node's buffer in place, without modifying the buffer that was passed to create", () => {
      const fixture = new Fixture()
      const given = long(0)
      fixture.do({ type: 'create', path: '/a', data: given, mode: 'persistent' })
      const first = fixture.state.tree.find('/a')?.data
      assert.equal(write(fixture, 1), first)
      assert.deepEqual(first, long(1))
      assert.deepEqual(given, long(0), 'what a request brought stays as it was')
    })

    it('does not overwrite a buffer that a snapshot still references', () => {
      const fixture = new Fixture()
      fixture.do({ type: 'create', path: '/a', data: long(0), mode: 'persistent' })
      for (const read of [
        () => [...recordsOf(fixture.state)],
        () => fixture.state.freeze().take(Number.POSITIVE_INFINITY),
      ]) {
        write(fixture, 1)
        const records = read()
        const later = write(fixture, 2)
        const record = records.find((one) => one.kind === 'node' && one.path === '/a')
        assert.deepEqual(record?.kind === 'node' && record.longData, long(1))
        assert.equal(write(fixture, 3), later, 'of which there is no record')
      }
    })

    it('does not modify the original tree when applied to a copy restored from a snapshot', () => {
      const fixture = new Fixture()
      fixture.do({ type: 'create', path: '/a', data: long(0), mode: 'persistent' })
      const restored = stateFrom(recordsOf(fixture.state))
      const request = fixture.writeRequest({ type: 'setData', path: '/a', data: long(1), version: -1 })
      restored.apply(stampOf(100), request)
      assert.deepEqual(fixture.state.tree.find('/a')?.data, long(0))
    })

    it('is rolled back when the enclosing multi() transaction fails', () => {
      const fixture = new Fixture()
      fixture.do({ type: 'create', path: '/a', data: long(0), mode: 'persistent' })
      const operations = [1, 2].map(
        (digit) => ({ type: 'setData', path: '/a', data: long(digit), version: -1 }) as const,
      )
      fixture.fails({ type: 'multi', operations: [...operations, { type: 'check', path: '/none', version: 0 }] })
      assert.deepEqual(fixture.state.tree.find('/a')?.data, long(0))
    })
  })

  it('DataTree.detach() throws for a reserved node or a node with children', () => {
    const tree = treeOf('/a', '/a/b')
    for (const path of ['/a', '/zookeeper/quota']) {
      const node = tree.find(path) as Znode
      assert.throws(() => tree.detach({ path, node }, stampOf(3).zxid), InvariantError)
    }
  })
})
