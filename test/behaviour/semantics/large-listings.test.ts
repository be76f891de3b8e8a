/** Work whose size depends on the data is spread over several event-loop turns. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { TreeMachine } from '../../../lib/core/state/tree-machine.ts'
import { SortedNames } from '../../../lib/core/tree/sorted-names.ts'
import type { Coord } from '../../../lib/index.ts'
import { localContext } from '../../../lib/overviews/local-context.ts'
import { lowerThresholds } from '../../support/thresholds/index.ts'
import { testWith } from '../../support/with-fixture.ts'
import { Ensemble } from './fixture.ts'

const test = testWith(() => Ensemble.start({ size: 1 }))
const names = Array.from({ length: 200 }, (_, index) => `${(index * 77) % 200}`)
const sorted = names.toSorted()

/** Counts the calls of a method by event-loop turn, and returns a function that yields the counts. */
function countByTurn<T extends object>(coord: Coord<string>, owner: T, name: keyof T): () => number[] {
  const counts: number[] = []
  const original = owner[name] as (...args: unknown[]) => unknown
  let isNewTurn = true
  mock.method(owner as Record<string, typeof original>, name as string, function (this: T, ...args: unknown[]) {
    if (isNewTurn) {
      counts.push(0)
      coord.hosting.clock.defer(() => (isNewTurn = true))
    }
    isNewTurn = false
    counts.push((counts.pop() ?? 0) + 1)
    return original.apply(this, args)
  })
  return () => counts
}

const listings: Record<string, (coord: Coord<string>) => Promise<readonly string[]>> = {
  getChildren: async (coord) => (await coord.getChildren('/p')).children,
  'getChildren before a write, which it does not see': async (coord) => {
    const [{ children }] = await Promise.all([coord.getChildren('/p'), coord.create('/p/later')])
    return children
  },
  multiRead: async (coord) => {
    const [result] = await coord.multiRead([{ type: 'getChildren', path: '/p' }])
    return result?.type === 'getChildren' ? result.children : []
  },
  'a stream': async (coord) => {
    const found: string[] = []
    for await (const event of coord.watch('/p', { recursive: true })) {
      if (event.type === 'synced') break
      if (event.type === 'created' && event.path !== '/p') found.push(event.path.slice('/p/'.length))
    }
    return found
  },
  "an operator's overview": async (coord) => (await localContext(coord.operating).session.getChildren('/p')).children,
}

describe('short turns', () => {
  afterEach(() => mock.restoreAll())

  for (const [name, list] of Object.entries(listings))
    test(`a large node is sorted in steps for ${name}`, async (ensemble) => {
      using _ = lowerThresholds((threshold) => /znode\.ts sorted/.test(threshold))
      const { coord } = ensemble
      await ensemble.until(coord.create('/p'))
      await ensemble.until(coord.multi(names.map((child) => ({ type: 'create', path: `/p/${child}` }))))
      const steps = mock.method(SortedNames.prototype, 'sortSome')
      const counts = countByTurn(coord, SortedNames.prototype, 'add')
      assert.deepEqual(await ensemble.until(list(coord)), sorted)
      assert.ok(steps.mock.callCount() >= names.length / 2)
      // The operator's budget is time, which does not pass on the virtual clock.
      if (!name.includes('operator')) assert.ok(Math.max(...counts()) <= 20, counts().join())
    })

  it('a member replays a log of large values over several turns @slow', async () => {
    await using ensemble = await Ensemble.start({ size: 1, durable: true })
    const value = 'x'.repeat(300_000)
    for (let index = 0; index < 12; index++) await ensemble.until(ensemble.coord.create(`/${index}`, value))
    const { deliver } = TreeMachine.prototype as { deliver: (...args: unknown[]) => number }
    const budgets: number[] = []
    mock.method(TreeMachine.prototype, 'deliver', function (this: TreeMachine, ...args: unknown[]) {
      budgets.push(args[1] as number)
      return deliver.apply(this, args)
    })
    await ensemble.restart(ensemble.coord)
    assert.ok(budgets.filter((left) => left === 500).length >= 3, budgets.join())
  })
})
