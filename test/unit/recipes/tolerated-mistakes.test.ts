/** Mistakes that cannot be rejected, because programs that make them work: each is harmless or causes a warning. */
import assert from 'node:assert/strict'
import { setWarningHandler } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

const options = { size: 1, seed: 1, valueEncoding: 'json' } as const

describe('a tolerated mistake', () => {
  let warnings: string[] = []
  beforeEach(() => {
    warnings = []
    setWarningHandler(({ message }) => void warnings.push(message))
  })
  afterEach(() => setWarningHandler(undefined))

  it('names the zone that an abbreviation stands for', async () => {
    await using ensemble = await createTestEnsemble(options)
    for (const [index, timeZone] of ['UTC', 'Europe/London', 'BST', 'BST'].entries())
      ensemble.coords[0].schedule(`report-${index}`, '0 9 * * *', () => {}, { timeZone })
    assert.equal(warnings.length, 1)
    assert.match(warnings.join(), /'BST'.*Asia\/Dhaka/)
  })

  it("survives the emptying of a view's instances and of a lock set's locks", async () => {
    await using ensemble = await createTestEnsemble(options)
    const [coord] = ensemble.coords
    await coord.services.register('api', { address: '127.0.0.1', port: 1 })
    const [view, all] = [await coord.services.watch('api'), await coord.lockAll(['/a'])]
    const { instances } = view
    assert.equal(view.instances, instances)
    for (const list of [instances, all.locks]) (list as unknown[]).length = 0
    assert.deepEqual([view.instances.length, view.pickNow()?.port], [1, 1])
    await all.release()
    assert.ok(await coord.tryLock('/a'))
  })
})
