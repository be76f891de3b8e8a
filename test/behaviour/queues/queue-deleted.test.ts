/** Queue items whose nodes are deleted by an operator or a cleanup, or whose consumer's client closes. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { observed } from '../recipes/fixture.ts'
import { lateFollower } from '../recipes/late-follower.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

type Remove = (client: Client<string>, item: string) => Promise<unknown>

/** The ways to delete a claim. `item` is the path of a taken item. */
const deletions: Readonly<Record<string, Remove>> = {
  'its ownership node': (client, item) => client.delete(`${item}/taken`),
  'its ownership node in a transaction': (client, item) => client.multi([{ type: 'delete', path: `${item}/taken` }]),
  'its ownership node and its "taken" marker node': async (client, item) => {
    await client.delete(`${item}/taken`)
    await client.delete('/jobs/taken', { recursive: true })
  },
}

const test = testWith(() => createTestEnsemble({ size: 3, valueEncoding: 'utf8' }), 'coords')

describe('a queue item', () => {
  for (const [what, remove] of Object.entries(deletions)) {
    test(`is redelivered when a cleanup deletes ${what}`, async (ensemble, [a, b, c]) => {
      await ensemble.until(a.queue('/jobs').put('work'))
      const first = await ensemble.until(a.queue('/jobs').take())
      const next = b.queue('/jobs').take()
      await ensemble.advance(100)
      await ensemble.until(remove(c, first.path.slice(0, -'/taken'.length)))
      const second = await ensemble.until(next)
      assert.deepEqual([second.value, second.attempt, first.held, second.held], ['work', 2, false, true])
      await rejectsWith('COORD_LOCK_LOST', first.done())
      await ensemble.until(second.done())
      assert.equal(await ensemble.until(a.queue('/jobs').size()), 0)
    })
  }

  test('cannot be completed by a lagging consumer after it was redelivered', async (ensemble) => {
    const [late, other] = await lateFollower(ensemble)
    await ensemble.until(late.queue('/jobs').put('work'))
    const first = await ensemble.until(late.queue('/jobs').take())
    await ensemble.until(
      deletions['its ownership node and its "taken" marker node']?.(
        other,
        first.path.slice(0, -'/taken'.length),
      ) as Promise<unknown>,
    )
    const second = await ensemble.until(other.queue('/jobs').take())
    await rejectsWith('COORD_LOCK_LOST', ensemble.until(first.done()))
    assert.equal(second.held, true)
    await ensemble.until(second.done())
  })

  test('cannot be completed by a lagging consumer after another one has completed it', async (ensemble) => {
    const [late, other] = await lateFollower(ensemble)
    await ensemble.until(late.queue('/jobs').put('work'))
    const first = await ensemble.until(late.queue('/jobs').take())
    await ensemble.until(other.delete(first.path))
    await ensemble.until(other.delete('/jobs/taken', { recursive: true }))
    const second = await ensemble.until(other.queue('/jobs').take())
    await ensemble.until(second.done())
    assert.equal(first.held, true)
    await rejectsWith('COORD_LOCK_LOST', ensemble.until(first.done()))
  })

  test('is redelivered if it is released after the `taken` parent node was deleted', async (ensemble) => {
    const [a, b, c] = ensemble.coords
    await ensemble.until(a.queue('/jobs').put('work'))
    const first = await ensemble.until(a.queue('/jobs').take())
    await ensemble.until(c.delete('/jobs/taken', { recursive: true }))
    const next = b.queue('/jobs').take()
    await ensemble.advance(100)
    await ensemble.until(first.release())
    assert.equal((await ensemble.until(next)).value, 'work')
  })

  test('is no longer held after the whole queue is deleted', async (ensemble, [a, b, c]) => {
    await ensemble.until(a.queue('/jobs').put('work'))
    const item = await ensemble.until(a.queue('/jobs').take())
    const waiting = [a, b].map((coord) => coord.queue('/jobs').take())
    await ensemble.advance(100)
    await ensemble.until(c.delete('/jobs', { recursive: true }))
    await ensemble.advance(100)
    assert.equal(item.held, false)
    for (const value of ['one', 'two']) await ensemble.until(c.queue('/jobs').put(value))
    const taken = await ensemble.until(Promise.all(waiting))
    assert.deepEqual(taken.map(({ value }) => value).sort(), ['one', 'two'])
  })

  // A large value is read after the claim, so its take has another round trip in which the claim can be deleted.
  for (const bytes of [10, 200_000])
    it(`of ${bytes} bytes is not held without its claim, no matter when the claim is deleted @slow`, async () => {
      await using fleet = await VirtualFleet.start({ members: 1, seed: 1, delayMs: { min: 5, max: 5 } })
      const { client } = fleet.connect()
      const coord = fleet.machine.coord as Client<unknown>
      const outcomes = new Set<boolean>()
      for (let afterMs = 0; afterMs < 30; afterMs += 2) {
        const queue = `/queue${afterMs}`
        await fleet.until(client.queue(queue).put(new Uint8Array(bytes)))
        await fleet.until(coord.create(`${queue}/taken`))
        const [name] = (await fleet.until(coord.getChildren(`${queue}/items`))).children
        const claim = `${queue}/items/${name}/taken`
        const taking = client.queue(queue).take()
        while ((await fleet.until(coord.exists(claim))) === undefined) await fleet.advance(1)
        await fleet.advance(afterMs)
        await fleet.until(coord.multi([claim, `${queue}/taken/${name}`].map((path) => ({ type: 'delete', path }))))
        const item = await fleet.until(taking)
        await fleet.advance(100)
        const stat = await fleet.until(coord.exists(claim))
        assert.equal(item.held, stat?.czxid === item.token, `deleted ${afterMs} ms after the claim`)
        outcomes.add(item.held)
      }
      assert.ok(outcomes.has(false))
    })

  it('is either returned to the caller or left for other consumers, no matter when take() is aborted @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 3, valueEncoding: 'utf8' })
    const [a, b] = ensemble.coords
    let given = 0
    for (let delay = 0; delay < 90; delay += 1) {
      const path = `/queue${delay}`
      await ensemble.until(a.queue(path).put('work'))
      await ensemble.until(a.create(`${path}/taken`))
      const controller = new AbortController()
      let left = delay
      // Abort after `delay` steps. The first 80 steps are microtasks, and the rest are event loop turns.
      const tick = (): void => {
        left -= 1
        if (left < 0) controller.abort()
        else if (delay - left < 80) queueMicrotask(tick)
        else setImmediate(tick)
      }
      await ensemble.until(a.getChildren(`${path}/taken`, { watch: tick }))
      const taking = a.queue(path).take({ signal: controller.signal })
      const item = await ensemble.until(taking.catch((error: Error) => assert.equal(error.name, 'AbortError')))
      if (item !== undefined) {
        given += 1
        await ensemble.until(item.release())
      }
      await ensemble.advance(100)
      const other = await ensemble.until(b.queue(path).tryTake())
      assert.equal(other?.value, 'work', `aborted ${delay} steps after the claim`)
    }
    assert.ok(given > 0 && given < 90, `${given} of 90 takes were over before they were aborted`)
  })

  it('can be completed while its client is closing, but not after the client has closed', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    for (const value of ['one', 'two']) await ensemble.until(a.queue('/jobs').put(value))
    const one = await ensemble.until(a.queue('/jobs').take())
    const two = await ensemble.until(a.queue('/jobs').take())
    const closing = a.close()
    const taking = rejectsWith('COORD_CLOSED', a.queue('/jobs').take())
    await ensemble.until(Promise.all([one.done(), taking]))
    await ensemble.until(closing)
    assert.deepEqual([one.held, two.held], [false, false])
    await rejectsWith('COORD_LOCK_LOST', two.done())
  })
})

describe('put() on a synchronous queue', () => {
  const cleanUps: Readonly<Record<string, (client: Client<string>) => Promise<unknown>>> = {
    "the queue's node": (client) => client.delete('/hand', { recursive: true }),
    'the parent node of all pending values': (client) => client.delete('/hand/offers', { recursive: true }),
    "only the pending value's node": async (client) => {
      const { children } = await client.getChildren('/hand/offers')
      for (const offer of children) await client.delete(`/hand/offers/${offer}`)
    },
  }
  for (const [what, cleanUp] of Object.entries(cleanUps)) {
    test(`still waits for a consumer after a cleanup deletes ${what}`, async (ensemble, [a, b, c]) => {
      const putting = observed(a.synchronousQueue('/hand').put('the only copy'))
      await ensemble.advance(100)
      await ensemble.until(cleanUp(c))
      await ensemble.advance(1000)
      assert.equal(putting.isDone, false)
      assert.equal(await ensemble.until(b.synchronousQueue('/hand').take()), 'the only copy')
      await ensemble.until(putting)
      await ensemble.advance(100)
      assert.deepEqual((await ensemble.until(b.getChildren('/hand/receipts'))).children, [])
    })
  }
})
