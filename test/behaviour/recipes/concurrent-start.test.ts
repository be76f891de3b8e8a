import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('hundreds of concurrently started recipes @slow', () => {
  it('acquire locks in call order', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const order: number[] = []
    const waiting = Array.from({ length: 200 }, (_, index) => a.withLock('/lock', () => order.push(index)))
    await ensemble.until(Promise.all(waiting))
    assert.deepEqual(
      order,
      Array.from({ length: 200 }, (_, index) => index),
    )
  })

  it('leave no node behind once their client is closed', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const inner = a.namespace('/inner')
    const elections = Array.from({ length: 200 }, () => inner.elect('/one', { onElected: () => {} }))
    const members = Array.from({ length: 200 }, () => inner.group('/group').join())
    const settled = Promise.allSettled(members)
    await ensemble.until(inner.close())
    await ensemble.until(settled)
    await ensemble.until(Promise.all(elections.map((election) => election.close())))
    await ensemble.advance(100)
    for (const path of ['/inner/one', '/inner/group'])
      assert.equal((await ensemble.until(a.exists(path)))?.numChildren ?? 0, 0, path)
  })
})
