/** A function can get its lock while the client is closing. The lock must then last until the function has settled. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { hasCode } from '../../../lib/base/errors.ts'
import { lock, runOnce, withLock } from '../../../lib/recipes/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('a function that begins under a lock while its client closes', () => {
  for (const owner of ['client', 'session'])
    it(`keeps the lock, however soon after the last other function it begins: ${owner}`, async () => {
      const outcomes = new Set<string>()
      for (let microtasks = 0; microtasks < 60; microtasks++) {
        await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
        const [coord] = ensemble.coords
        const client = owner === 'client' ? coord : await ensemble.until(coord.openSession())
        const late = await ensemble.until(lock(client, '/late'))
        const first = withLock(client, '/first', async () => {
          await ensemble.sleep(200)
          void (async () => {
            for (let count = 0; count < microtasks; count++) await Promise.resolve()
            // This is what `withLock` does once its lock is confirmed.
            if (!late.held) outcomes.add('did not begin')
            else await late.whileWorking(() => ensemble.sleep(100).then(() => outcomes.add(`held: ${late.held}`)))
          })()
        })
        await ensemble.advance(100)
        await ensemble.until(Promise.all([client.close(), first]))
        await ensemble.advance(200)
      }
      assert.deepEqual([...outcomes], ['held: true', 'did not begin'])
    })

  it('is told to stop, and keeps the lock until it has, if other work has used up the time to finish', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
    const [closing, other] = ensemble.coords
    const events: string[] = []
    const slow = closing.withLock('/slow', ({ signal }) => once(signal, 'abort'))
    await ensemble.advance(100)
    const closed = closing.close({ timeoutMs: 20_000 })
    await ensemble.advance(1000)
    const late = closing.withLock('/late', async ({ signal }) => {
      await once(signal, 'abort')
      await ensemble.sleep(1000)
      events.push('stopped')
    })
    await ensemble.advance(1000)
    const next = other.withLock('/late', () => events.push('next holder'))
    await ensemble.until(Promise.all([slow, closed, late, next]))
    assert.deepEqual(events, ['stopped', 'next holder'])
  })

  for (const owner of ['client', 'namespace', 'session'])
    it(`is told to stop on time, although another function ignores its signal: ${owner}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
      const [closing, other] = ensemble.coords
      await ensemble.until(closing.create('/app'))
      const others = { namespace: closing.namespace('/app'), session: await ensemble.until(closing.openSession()) }
      const client = owner === 'client' ? closing : others[owner as keyof typeof others]
      const events: string[] = []
      void closing.withLock('/slow', () => new Promise(() => {}))
      await ensemble.advance(100)
      const closed = closing.close()
      await ensemble.advance(100)
      const late = withLock(client, owner === 'namespace' ? '/late' : '/app/late', async ({ signal }) => {
        await once(signal, 'abort')
        await ensemble.sleep(500)
        events.push('stopped')
      })
      await ensemble.advance(200)
      const next = other.withLock('/app/late', () => events.push('next holder'))
      await ensemble.until(Promise.all([closed, late, next]))
      assert.deepEqual(events, ['stopped', 'next holder'])
    })

  it('does not overlap with the next holder if it begins after the signals have aborted', async () => {
    const outcomes = new Set<string>()
    for (let delayMs = 1010; delayMs < 1750; delayMs += 70) {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
      const [closing, other] = ensemble.coords
      const events: string[] = []
      void closing.withLock('/slow', () => new Promise(() => {})).catch(() => {})
      await ensemble.advance(100)
      const closed = closing.close()
      await ensemble.advance(delayMs)
      const late = closing
        .withLock('/late', async ({ signal }) => {
          await once(signal, 'abort')
          await ensemble.sleep(300)
          events.push('stopped')
        })
        .catch((error) => events.push(error.code))
      await ensemble.advance(10)
      const next = other.withLock('/late', () => events.push('next holder'))
      await ensemble.until(Promise.all([closed, late, next]))
      outcomes.add(events.join(', '))
    }
    assert.deepEqual([...outcomes], ['stopped, next holder', 'COORD_CLOSED, next holder'])
  })

  it('is rejected with the remedy once no time is left for a cleanup', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const [coord] = ensemble.coords
    void coord.withLock('/slow', () => new Promise(() => {})).catch(() => {})
    await ensemble.advance(100)
    const closed = coord.close()
    await ensemble.advance(1500)
    const expected = { code: 'COORD_CLOSED', message: /take the lock earlier, or pass a longer timeoutMs to close\(\)/ }
    const cleanUp = () => assert.fail('the function began')
    await ensemble.until(assert.rejects(withLock(coord, '/late', cleanUp), expected))
    await ensemble.until(assert.rejects(runOnce(coord, '/once', cleanUp), expected))
    await ensemble.until(closed)
  })

  it('does not overlap with the next holder if it belongs to an opened session', async () => {
    const outcomes = new Set<string>()
    for (let delayMs = 0; delayMs < 60; delayMs += 4) {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1, networkDelayMs: 5 })
      const [closing, holder, other] = ensemble.coords
      const session = await ensemble.until(closing.openSession())
      const held = await ensemble.until(holder.lock('/late'))
      const events: string[] = []
      const late = withLock(session, '/late', () => ensemble.sleep(200).then(() => events.push('ended'))).catch(
        (error: unknown) => events.push(hasCode(error, 'COORD_CLOSED') ? 'did not begin' : 'lost'),
      )
      await ensemble.advance(200)
      const next = other.withLock('/late', () => events.push('next holder'))
      const gate = new AbortController()
      const first = closing.withLock('/first', () => once(gate.signal, 'abort'))
      await ensemble.advance(200)
      const closed = closing.close()
      void held.release()
      await ensemble.advance(delayMs)
      gate.abort()
      await ensemble.until(Promise.all([first, closed, late, next]))
      outcomes.add(events.includes('did not begin') ? 'did not begin' : events.join(', '))
    }
    assert.deepEqual([...outcomes], ['did not begin', 'ended, next holder'])
  })

  it('keeps the lock if its opened session is closed during the drain of the client', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const [coord] = ensemble.coords
    const session = await ensemble.until(coord.openSession())
    const first = coord.withLock('/first', () => ensemble.sleep(2000))
    await ensemble.advance(100)
    const closed = coord.close({ timeoutMs: 20_000 })
    const late = withLock(session, '/late', (held) => ensemble.sleep(500).then(() => held.held))
    await ensemble.advance(100)
    const [wasHeld] = await ensemble.until(Promise.all([late, session.close(), first, closed]))
    assert.equal(wasHeld, true)
  })
})

describe('a steady stream of functions under locks while their client closes', () => {
  for (const owner of ['client', 'namespace', 'session'])
    for (const [name, call] of Object.entries({ withLock, runOnce }))
      it(`ends soon after the signals have aborted, and no function outlasts the client: ${name}, ${owner}`, async () => {
        await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
        const [coord] = ensemble.coords
        const others = { namespace: coord.namespace('/app'), session: await ensemble.until(coord.openSession()) }
        const client = owner === 'client' ? coord : others[owner as keyof typeof others]
        let running = 0
        let interrupted = 0
        const work = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
          running += 1
          await ensemble.sleep(30)
          running -= 1
          if (signal.aborted) interrupted += 1
        }
        const loops = [0, 1, 2, 3].map(async (loop) => {
          await ensemble.sleep(1 + 7 * loop)
          for (let count = 0; ; count++) {
            const key = `${name === 'withLock' ? '/' : ''}key-${loop}-${count}`
            const error = await (call as typeof withLock)(client, key, work).catch((error: unknown) => error)
            if (hasCode(error, 'COORD_CLOSED')) return
          }
        })
        await ensemble.advance(50)
        const runningAtEnd = await ensemble.until(coord.close().then(() => running))
        await ensemble.until(Promise.all(loops))
        // An interrupted function of `runOnce` is not recorded, so it runs again.
        assert.ok(interrupted <= 2 * loops.length, `${interrupted} functions were interrupted`)
        assert.equal(runningAtEnd, 0)
      })

  it('still lets a function that is told to stop take a lock for its cleanup', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1 })
    const [coord] = ensemble.coords
    const app = coord.namespace('/app')
    const quick = app.withLock('/quick', ({ signal }) => once(signal, 'abort'))
    const slow = coord.withLock('/slow', async ({ signal }) => {
      await once(signal, 'abort')
      await ensemble.sleep(100)
      return app.withLock('/cleanup', () => 'cleaned up')
    })
    await ensemble.advance(100)
    const [result] = await ensemble.until(Promise.all([slow, quick, coord.close()]))
    assert.equal(result, 'cleaned up')
  })
})
