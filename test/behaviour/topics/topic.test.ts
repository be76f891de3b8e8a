import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { Ensemble } from '../semantics/fixture.ts'

type Messages = unknown[]

/** Subscribes to a topic and collects its messages and gaps. */
async function heardBy<V>(coord: Client<V>, path = '/prices'): Promise<Messages> {
  const heard: Messages = []
  await coord.topic(path).subscribe((message) => heard.push(message), { onGap: () => heard.push('gap') })
  return heard
}

/** Groups the numbers of `[sender, number]` messages by sender. */
function bySender(heard: Messages): number[][] {
  const numbers: number[][] = [[], []]
  for (const [from, number] of heard as [number, number][]) numbers[from]?.push(number)
  return numbers
}

describe('a topic @slow', () => {
  it('delivers every new message to all subscribers in the same order, and no older messages', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    await ensemble.until(a.topic('/prices').publish(0))
    await ensemble.advance(10)
    const heard = await ensemble.until(Promise.all(ensemble.coords.map((coord) => heardBy(coord))))
    // Publish concurrently, without awaiting each call.
    const sent = [1, 2, 3, 4, 5].flatMap((number) => [
      a.topic('/prices').publish(number),
      b.topic('/prices').publish(10 + number),
    ])
    await ensemble.until(Promise.all(sent))
    await ensemble.advance(10)
    const [first = [], ...others] = heard
    for (const other of others) assert.deepEqual(other, first)
    const ofOne = (isFirst: boolean): Messages => first.filter((message) => Number(message) < 10 === isFirst)
    assert.deepEqual(ofOne(true), [1, 2, 3, 4, 5])
    assert.deepEqual(ofOne(false), [11, 12, 13, 14, 15])
  })

  it('preserves the order of its first messages, and deletes its nodes after an idle period', async () => {
    const networkDelayMs = { min: 3, max: 3 }
    await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    const heard = await ensemble.until(heardBy(b))
    const all: Promise<bigint>[] = []
    for (let number = 0; number < 50; number += 1) {
      all.push(a.topic('/prices').publish(number))
      await ensemble.advance(1)
    }
    await ensemble.until(Promise.all(all))
    await ensemble.advance(10)
    assert.deepEqual(
      heard,
      all.map((_, number) => number),
    )
    assert.equal(await a.getAllChildrenNumber('/prices'), 1)
    await ensemble.advance(800_000)
    assert.equal(await a.exists('/prices'), undefined)
    await ensemble.until(a.topic('/prices').publish(50))
    await ensemble.advance(10)
    assert.equal(heard.at(-1), 50)
    assert.equal(heard.length, 51)
  })

  it("preserves each publisher's order when several processes create the topic concurrently", async () => {
    for (let seed = 1; seed <= 6; seed += 1) {
      await using ensemble = await createTestEnsemble({
        size: 3,
        seed,
        valueEncoding: 'json',
        networkDelayMs: { min: 0, max: 20 },
      })
      const [a, b, c] = ensemble.coords
      const heard = await ensemble.until(heardBy(c, '/new'))
      const numbers = Array.from({ length: 30 }, (_, number) => number)
      const sent: Promise<bigint>[] = []
      for (const number of numbers) {
        for (const [from, coord] of [a, b].entries()) sent.push(coord.topic('/new').publish([from, number]))
        if (number % 7 === 3) await ensemble.advance(15)
      }
      await ensemble.until(Promise.all(sent))
      await ensemble.advance(500)
      assert.deepEqual(bySender(heard), [numbers, numbers], `seed ${seed}`)
    }
  })

  it("preserves each publisher's order while the topic's node is being deleted", async () => {
    for (let seed = 1; seed <= 4; seed += 1) {
      const networkDelayMs = { min: 0, max: 7 }
      await using ensemble = await createTestEnsemble({ size: 3, seed, valueEncoding: 'json', networkDelayMs })
      const [a, b, c] = ensemble.coords
      const heard = await ensemble.until(heardBy(c, '/busy'))
      const sent: Promise<unknown>[] = []
      for (let number = 0; number < 60; number += 1) {
        for (const [from, coord] of [a, b].entries()) sent.push(coord.topic('/busy').publish([from, number]))
        if (number % 9 === seed % 9) sent.push(c.delete('/busy/message').catch(() => {}))
        if (number % 3 === 0) await ensemble.advance((number * seed) % 11)
      }
      await ensemble.until(Promise.all(sent))
      await ensemble.advance(100)
      const numbers = Array.from({ length: 60 }, (_, number) => number)
      assert.deepEqual(bySender(heard), [numbers, numbers], `seed ${seed}`)
    }
  })

  it('resumes without a gap after session expiry if the member still retains the missed changes', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const [a, b, c] = ensemble.coords
    const heard = await ensemble.until(heardBy(a))
    await ensemble.until(b.topic('/prices').publish(1))
    await ensemble.advance(10)
    ensemble.partition([a], [b, c])
    for (const number of [2, 3]) await ensemble.until(b.topic('/prices').publish(number))
    await ensemble.advance(60_000)
    assert.deepEqual(heard, [1])
    ensemble.heal()
    await ensemble.advance(10_000)
    await ensemble.until(b.topic('/prices').publish(4))
    await ensemble.advance(10)
    assert.deepEqual(heard, [1, 2, 3, 4])
  })

  it('reports a gap only if messages may have been missed', async () => {
    const limits = { tail: { entries: 5, bytes: 100_000 } }
    await using ensemble = await Ensemble.start({ size: 3, limits, join: { sessionTimeoutMs: 60_000 } })
    const { leader, follower } = ensemble
    const [prices, quiet] = await ensemble.until(
      Promise.all([heardBy(follower, '/prices'), heardBy(follower, '/quiet')]),
    )
    const publish = async (path: string, message: string): Promise<void> => {
      await ensemble.until(leader.topic(path).publish(message))
      await ensemble.advance(10)
    }
    await publish('/prices', '1')
    await publish('/quiet', '1')
    // The follower will receive the following changes only as a snapshot.
    ensemble.isolate(follower)
    await publish('/prices', '2')
    for (let index = 0; index < 30; index += 1) await leader.setData('/quiet', `${index}`)
    await publish('/prices', '3')
    await ensemble.advance(5_000)
    ensemble.heal()
    await ensemble.advance(5_000)
    await publish('/prices', '4')
    await publish('/quiet', '2')
    assert.deepEqual(prices, ['1', 'gap', '3', '4'])
    assert.deepEqual(quiet, ['1', '2'])
  })

  it('reports a gap if the last message expired before the subscriber reconnected', async () => {
    const limits = { tail: { entries: 5, bytes: 100_000 } }
    await using ensemble = await Ensemble.start({ size: 3, limits, join: { sessionTimeoutMs: 60_000 } })
    const { leader, follower } = ensemble
    const prices = await ensemble.until(heardBy(follower, '/prices'))
    await ensemble.until(leader.topic('/prices').publish('1'))
    await ensemble.advance(10)
    ensemble.isolate(follower)
    await ensemble.until(leader.topic('/prices').publish('2'))
    for (let index = 0; index < 30; index += 1) await ensemble.until(leader.create(`/n-${index}`, ''))
    await ensemble.advance(900_000)
    assert.equal(await leader.exists('/prices/message'), undefined)
    ensemble.heal()
    await ensemble.advance(60_000)
    assert.deepEqual(prices, ['1', 'gap'])
  })

  it('stops delivering when the subscription or client closes, or the signal aborts', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const [a, b, c] = ensemble.coords
    const heard: unknown[] = []
    const own = a.namespace('/')
    const ended = await ensemble.until(a.topic('/t').subscribe((message) => heard.push(message)))
    await ensemble.until(own.topic('/t').subscribe((message) => heard.push(message)))
    await ensemble.until(Promise.all([ended.close(), own.close()]))
    await ensemble.until(b.topic('/t').publish('too late'))
    ensemble.partition([a], [b, c])
    await ensemble.advance(20_000)
    const abort = new AbortController()
    const waiting = a.topic('/t').subscribe((message) => heard.push(message), { signal: abort.signal })
    abort.abort()
    await assert.rejects(ensemble.until(waiting), { name: 'AbortError' })
    ensemble.heal()
    await ensemble.advance(20_000)
    await ensemble.until(b.topic('/t').publish('too late'))
    await ensemble.advance(10)
    assert.deepEqual(heard, [])
  })

  it('keeps working when its nodes are deleted or overwritten with invalid data', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    const heard = await ensemble.until(heardBy(a))
    await ensemble.until(b.topic('/prices').publish(1))
    const bytes = b.namespace('/', { valueEncoding: 'view' })
    await ensemble.until(bytes.setData('/prices/message', new Uint8Array([1])))
    await ensemble.until(b.delete('/prices', { recursive: true }))
    await ensemble.until(b.topic('/prices').publish(2))
    await ensemble.advance(10)
    assert.deepEqual(heard, [1, 2])
  })
})
