/** Delayed queue items, and the removal of items by id. */
import assert from 'node:assert/strict'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const test = testWith(() => createTestEnsemble({ size: 3, valueEncoding: 'utf8' }), 'coords')

describe('a delayed queue item @slow', () => {
  test('is delivered to a waiting consumer as soon as it is due, and not earlier @slow', async (ensemble, [a, b]) => {
    const began = ensemble.now
    const taken: unknown[] = []
    const consume = async (): Promise<void> => {
      for (let count = 0; count < 3; count += 1) {
        const item = await b.queue('/mails').take()
        taken.push([item.value, Math.floor((ensemble.now - began) / 1000)])
        await item.done()
      }
    }
    const consuming = consume()
    await ensemble.until(a.queue('/mails').put('in two minutes', { delayMs: 120_000 }))
    await ensemble.until(a.queue('/mails').put('in a minute', { delayMs: 60_000 }))
    await ensemble.until(a.queue('/mails').put('now'))
    assert.equal((await ensemble.until(a.queue('/mails').size())) >= 2, true)
    await ensemble.advance(121_000)
    await consuming
    assert.deepEqual(taken, [
      ['now', 0],
      ['in a minute', 60],
      ['in two minutes', 120],
    ])
  })

  test('is delivered ahead of non-delayed items with the same priority once it is due', async (ensemble, [a, b]) => {
    const queue = a.priorityQueue('/jobs')
    for (const [value, priority, delayMs] of [
      ['late', 5, 0],
      ['due', 5, 1000],
      ['urgent', 1, 1000],
      ['not due', 0, 60_000],
    ] as const)
      await ensemble.until(queue.put(value, { priority, delayMs }))
    await ensemble.advance(1000)
    const values: unknown[] = []
    for (let item = await ensemble.until(b.priorityQueue('/jobs').tryTake()); item !== undefined; ) {
      values.push(item.value)
      await ensemble.until(item.done())
      item = await ensemble.until(b.priorityQueue('/jobs').tryTake())
    }
    assert.deepEqual(values, ['urgent', 'due', 'late'])
  })

  test("is not delivered early if a consumer's clock is ahead", async (ensemble) => {
    const follower = ensemble.coords.find(({ member }) => member.role !== 'leader') ?? assert.fail('no follower')
    await ensemble.until(follower.queue('/mails').put('in two minutes', { delayMs: 120_000 }))
    ensemble.jumpWallClock(follower, 86_400_000)
    await ensemble.advance(59_000)
    assert.equal(await ensemble.until(follower.queue('/mails').tryTake()), undefined)
    await ensemble.advance(62_000)
    assert.equal((await ensemble.until(follower.queue('/mails').tryTake()))?.value, 'in two minutes')
  })

  it('leaves no parent node or timer behind', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const before = (await a.getChildren('/')).children
    await a.queue('/mails').put('later', { delayMs: 1000 })
    await ensemble.until(
      a
        .queue('/mails')
        .take()
        .then((item) => item.done()),
    )
    await ensemble.advance(20 * 60_000)
    assert.deepEqual((await a.getChildren('/')).children, before)
  })
})

describe('queue.remove()', () => {
  test('removes only the item with the given id, and only while no consumer holds the item', async (ensemble, [
    a,
    b,
  ]) => {
    const queue = a.queue('/jobs')
    const [one, two, three] = [
      await ensemble.until(queue.put('one')),
      await ensemble.until(queue.put('two')),
      await ensemble.until(queue.put('three')),
    ]
    const item = await ensemble.until(b.queue('/jobs').take())
    assert.deepEqual([item.id, item.value], [one, 'one'])
    assert.equal(await ensemble.until(b.queue('/jobs').remove(two)), true)
    assert.equal(await ensemble.until(b.queue('/jobs').remove(two)), false)
    assert.equal(await ensemble.until(queue.remove(one)), false)
    await ensemble.until(item.done())
    assert.equal((await ensemble.until(b.queue('/jobs').take())).id, three)
    // Node names are reused after the parent node is deleted.
    await ensemble.until(a.delete('/jobs', { recursive: true }))
    await ensemble.until(queue.put('another one'))
    assert.equal(await ensemble.until(queue.remove(one)), false)
    assert.equal((await ensemble.until(queue.tryTake()))?.value, 'another one')
    await assert.rejects(queue.remove('one'), { name: 'TypeError', message: /item id returned by put/ })
  })

  test('still accepts the id of a delayed item after the item has become due', async (ensemble, [a, b]) => {
    const ids = new Map<string, string>()
    for (const value of ['early', 'due', 'taken'])
      ids.set(value, await ensemble.until(a.priorityQueue('/jobs').put(value, { delayMs: 1000, priority: 3 })))
    const idOf = (value: string): string => ids.get(value) ?? assert.fail(value)
    assert.equal(await ensemble.until(b.priorityQueue('/jobs').remove(idOf('early'))), true)
    await ensemble.advance(1000)
    // A take moves the due items into the queue.
    await ensemble.until((await ensemble.until(b.priorityQueue('/jobs').take())).release())
    assert.equal((await a.getChildren('/jobs/items')).children.length, 2)
    assert.equal(await ensemble.until(b.priorityQueue('/jobs').remove(idOf('due'))), true)
    const item = await ensemble.until(b.priorityQueue('/jobs').take())
    assert.deepEqual([item.value, item.id], ['taken', idOf('taken')])
    assert.equal(await ensemble.until(a.priorityQueue('/jobs').remove(idOf('taken'))), false)
  })
})

describe('queue option validation', () => {
  it('rejects unknown and invalid options', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const queue = a.priorityQueue('/jobs') as never as Record<string, (...args: unknown[]) => Promise<unknown>>
    const calls: Readonly<Record<string, readonly unknown[]>> = {
      put: ['value', 5],
      take: [{ timeout: 5 }],
      tryTake: [{ timeout: 5 }],
      size: [{ timeout: 5 }],
      remove: ['x', { timeout: 5 }],
    }
    for (const [name, args] of Object.entries(calls))
      await assert.rejects(async () => queue[name]?.(...args), { name: 'TypeError', message: new RegExp(name) }, name)
    assert.equal(await a.queue('/jobs').size(), 0)
    for (const delayMs of [-1, Number.NaN, -0.5])
      await assert.rejects(a.queue('/jobs').put('x', { delayMs }), /delayMs must be/)
  })
})
