import assert from 'node:assert/strict'
import {
  type Candidate,
  type StrategyName,
  strategyNames,
  strategyOf,
} from '../../../lib/recipes/services/balancing.ts'
import { Random } from '../../../lib/testing/random.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const instances = (...ids: string[]): Candidate[] => ids.map((id) => ({ id }))

function picks(name: StrategyName, candidates: readonly Candidate[], count: number, key = 'key'): string[] {
  const random = new Random(1, 'balancing')
  const strategy = strategyOf(name, () => random.random())
  return Array.from({ length: count }, () => strategy.pick(candidates, key).id)
}

function counts(ids: readonly string[]): Record<string, number> {
  const result: Record<string, number> = {}
  for (const id of ids) result[id] = (result[id] ?? 0) + 1
  return result
}

describe('load balancing across service instances', () => {
  it('rejects an unknown strategy name', () => {
    assert.throws(
      () => strategyOf('fastest' as StrategyName, () => 0),
      /TypeError: strategy must be one of round-robin/,
    )
  })

  for (const name of strategyNames) {
    it(`${name}: picks the only instance, whatever its weight`, () => {
      assert.deepEqual(picks(name, [{ id: 'a', weight: 0 }], 3), ['a', 'a', 'a'])
    })
  }

  it('weighted: picks the first instance at random, with a probability proportional to its weight', () => {
    const random = new Random(1, 'balancing')
    const weighted = [3, 1, 0].map((weight, index) => ({ id: `${index}`, weight }))
    const first = Array.from(
      { length: 2000 },
      () => strategyOf('weighted', () => random.random()).pick(weighted, '').id,
    )
    const { 0: heavy = 0, 2: idle } = counts(first)
    assert.ok(heavy > 1400 && heavy < 1600, `${heavy}`)
    assert.equal(idle, undefined)
  })

  for (const strategy of strategyNames) {
    it(`${strategy}: does not send the first two requests of every new service watcher to the same instances`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
      const [{ services }] = ensemble.coords
      for (const address of ['a', 'b', 'c']) await ensemble.until(services.register('api', { address, port: 80 }))
      const [first, second]: [string[], string[]] = [[], []]
      for (let count = 0; count < 90; count += 1) {
        await using view = await ensemble.until(services.watch('api', { strategy }))
        for (const picked of [first, second]) picked.push((await view.pick()).address)
      }
      for (const picked of [counts(first), counts(second)])
        for (const address of ['a', 'b', 'c']) assert.ok((picked[address] ?? 0) >= 15, JSON.stringify(picked))
    })
  }

  it('round-robin: picks each instance in turn', () => {
    assert.match(picks('round-robin', instances('a', 'b', 'c'), 7).join(''), /^(?:abcabca|bcabcab|cabcabc)$/)
  })

  it('round-robin: keeps its position when instances are added and removed', () => {
    const strategy = strategyOf('round-robin', () => 0)
    assert.equal(strategy.pick(instances('a', 'b', 'c'), '').id, 'a')
    assert.equal(strategy.pick(instances('b', 'c'), '').id, 'b')
    assert.equal(strategy.pick(instances('a', 'c', 'd'), '').id, 'c')
    assert.equal(strategy.pick(instances('a', 'c', 'd'), '').id, 'd')
    assert.equal(strategy.pick(instances('a', 'c', 'd'), '').id, 'a')
  })

  it('random: picks all instances about equally often', () => {
    for (const count of Object.values(counts(picks('random', instances('a', 'b', 'c', 'd'), 4000)))) {
      assert.ok(count > 850 && count < 1150, `${count}`)
    }
  })

  it('least-used: picks the instance with the fewest active requests, or the least recently used instance on a tie', () => {
    const strategy = strategyOf('least-used', () => 0)
    const all = instances('a', 'b', 'c')
    assert.deepEqual(
      [1, 2, 3, 4].map(() => strategy.pick(all, '').id),
      ['a', 'b', 'c', 'a'],
    )
    strategy.release('c')
    assert.equal(strategy.pick(all, '').id, 'c')
    for (const id of ['a', 'a', 'b', 'c']) strategy.release(id)
    assert.equal(strategy.pick(all, '').id, 'b')
    strategy.release('unheard of')
  })

  it('sticky: picks the same instance for a key, and moves only the keys of a removed instance', () => {
    const keys = Array.from({ length: 600 }, (_, index) => `user-${index}`)
    const strategy = strategyOf('sticky', () => 0)
    const before = keys.map((key) => strategy.pick(instances('a', 'b', 'c', 'd'), key).id)
    const after = keys.map((key) => strategy.pick(instances('a', 'c', 'd'), key).id)
    for (const [index, id] of before.entries()) if (id !== 'b') assert.equal(after[index], id)
    for (const count of Object.values(counts(before))) assert.ok(count > 100 && count < 200, `${count}`)
    assert.equal(counts(after)['b'], undefined)
  })

  it('weighted: interleaves picks in proportion to the weights, and skips weight 0', () => {
    const weighted = [
      { id: 'a', weight: 3 },
      { id: 'b', weight: 1 },
      { id: 'c', weight: 0 },
    ]
    const picked = picks('weighted', weighted, 400)
    assert.deepEqual(counts(picked), { a: 300, b: 100 })
    assert.ok(!picked.join('').includes('bb') && !picked.join('').includes('aaaa'))
  })

  it('weighted: keeps the proportions when instances are added and removed', () => {
    const of = (...ids: readonly string[]): Candidate[] => ids.map((id) => ({ id, weight: id === 'a' ? 2 : 1 }))
    const strategy = strategyOf('weighted', () => 0)
    const lists = [of('a', 'b', 'c'), of('a', 'b'), of('a', 'b', 'd')]
    // Two full rounds per list: twice the sum of its weights.
    const picked = lists.map((list) => Array.from({ length: list.length * 2 + 2 }, () => strategy.pick(list, '').id))
    assert.deepEqual(
      picked.map((ids) => ids.join('')),
      ['abcaabca', 'abaaba', 'abdaabda'],
    )
  })
})
