import assert from 'node:assert/strict'
import fc from 'fast-check'
import { LeafIndex } from '../../../../lib/core/tree/leaf-index.ts'
import { type Address, LeafStore } from '../../../../lib/core/tree/leaf-store.ts'
import { hashOfName } from '../../../../lib/core/tree/name-hash.ts'

class Children {
  readonly nodes = new LeafStore()
  readonly leaves = new LeafIndex(this.nodes)
  readonly model = new Map<string, Address>()

  add(name: string): void {
    const address = this.nodes.add('x', name, 0)
    this.leaves.add(address, name)
    this.model.set(name, address)
  }

  remove(name: string): void {
    const address = this.model.get(name) as Address
    this.leaves.remove(address, name)
    this.nodes.remove(address)
    this.model.delete(name)
  }

  check(): void {
    assert.equal(this.leaves.size, this.model.size)
    assert.deepEqual(new Map(this.leaves.entries()), this.model)
    assert.deepEqual(this.leaves.names().sort(), [...this.model.keys()].sort())
    for (const [name, address] of this.model) assert.equal(this.leaves.find(name), address)
  }
}

/** Returns names whose hashes satisfy `isAlike`, to provoke collisions. */
function alike(count: number, isAlike: (hash: number) => boolean): string[] {
  const names: string[] = []
  for (let number = 0; names.length < count; number += 1)
    if (isAlike(hashOfName(`n${number}`))) names.push(`n${number}`)
  return names
}

describe('LeafIndex', () => {
  it('finds leaves by name after any sequence of insertions and removals', () => {
    const name = fc.oneof(
      fc.nat(300).map(String),
      fc.constantFrom('ä', 'ÿ'.repeat(255), 'x'.repeat(256), '名', '1234567890123'),
    )
    fc.assert(
      fc.property(fc.array(name, { maxLength: 600, size: 'max' }), (names) => {
        const children = new Children()
        for (const one of names) {
          if (children.model.has(one)) children.remove(one)
          else children.add(one)
          assert.equal(children.leaves.find(one), children.model.get(one))
        }
        children.check()
      }),
      { numRuns: 50 },
    )
  })

  it('finds leaves as it grows beyond 100,000 entries and shrinks again @slow', () => {
    const children = new Children()
    for (let number = 0; number < 110_000; number += 1) children.add(`child-${number}`)
    children.check()
    assert.equal(children.leaves.find('child-110000'), undefined)
    for (let number = 0; number < 109_990; number += 1) children.remove(`child-${number}`)
    children.check()
  })

  it('finds leaves whose names have colliding hashes @slow', () => {
    for (const isAlike of [(hash: number) => hash >>> 22 === 5, (hash: number) => (hash & 1023) === 5]) {
      const children = new Children()
      for (const name of alike(1500, isAlike)) children.add(name)
      children.check()
      for (const name of [...children.model.keys()].slice(0, 1400)) children.remove(name)
      children.check()
    }
  })

  it('iterates over every remaining leaf while other leaves are added and removed', () => {
    const children = new Children()
    for (let number = 0; number < 3000; number += 1) children.add(`stays-${number}`)
    const seen = new Set<string>()
    let number = 0
    for (const [name] of children.leaves.entries()) {
      seen.add(name)
      if (number < 30_000) children.add(`comes-${number}`)
      if (number >= 10 && number < 30_010) children.remove(`comes-${number - 10}`)
      if (number < 2000) children.add(`more-${number}`)
      number += 1
    }
    for (let one = 0; one < 3000; one += 1) assert.ok(seen.has(`stays-${one}`))
  })

  it('rejects a duplicate name', () => {
    const { nodes, leaves } = new Children()
    assert.ok(leaves.addNew(nodes.add('x', 'a', 0)))
    assert.ok(leaves.addNew(nodes.add('x', 'b', 0)))
    assert.ok(!leaves.addNew(nodes.add('y', 'a', 0)))
    assert.equal(leaves.size, 2)
  })
})
