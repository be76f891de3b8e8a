/** Who can be passed in a surge, and who cannot. The overload table checks how many callers are served. */
import assert from 'node:assert/strict'
import type { WaitOptions } from '../../../lib/api/waiting/wait-options.ts'
import { Znodes } from '../../../lib/api/znodes.ts'
import type { Client, Lock } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { replaced } from '../../support/system-faults.ts'
import { testWith } from '../../support/with-fixture.ts'

const recipes: Record<string, (client: Client, options: WaitOptions) => Promise<Lock>> = {
  lock: (client, options) => client.lock('/x', options),
  semaphore: (client, options) => client.semaphore('/x', 1).acquire(options),
}

for (const [name, acquire] of Object.entries(recipes)) {
  const test = testWith(async () => {
    const ensemble = await createTestEnsemble({ size: 3, networkDelayMs: 1 })
    const [a, b, c] = ensemble.coords
    /** The labels of the served calls, in order. */
    const served: string[] = []
    const call = async (label: string, client: Client, options: WaitOptions): Promise<void> => {
      const held = await acquire(client, options)
      served.push(label)
      await ensemble.sleep(10)
      await held.release()
    }
    const signalAfter = (ms: number): AbortSignal => {
      const abort = new AbortController()
      ensemble.sleep(ms).then(() => abort.abort(), assert.ifError)
      return abort.signal
    }
    /** Makes a call in `a` every 4 ms. */
    const surge = async (ms: number, limits: () => WaitOptions): Promise<void> => {
      for (const end = ensemble.now + ms; ensemble.now < end; await ensemble.advance(4))
        call(`${ensemble.now}`, a, limits()).catch(() => {})
    }
    const waiting = async (): Promise<number> => (await ensemble.until(c.lockStatus('/x'))).waiting.length
    const dispose = () => ensemble[Symbol.asyncDispose]()
    return { ensemble, a, b, c, served, call, signalAfter, surge, waiting, [Symbol.asyncDispose]: dispose }
  })
  const short = (): WaitOptions => ({ timeoutMs: 100 })

  describe(`a surge at a ${name} @slow`, () => {
    test('passes no caller without a limit, or with a long timeout', async (world) => {
      const { ensemble, a, b, served, call, surge } = world
      await surge(300, short)
      for (const [client, options] of [
        [a, {}],
        [a, { timeoutMs: 5000 }],
        [b, {}],
      ] as const) {
        const [since, label] = [ensemble.now, `patient ${ensemble.now}`]
        const patient = call(label, client, options)
        await surge(200, short)
        assert.ok(served.includes(label))
        await patient
        const passing = served.slice(0, served.indexOf(label)).filter((other) => Number(other) > since + 4)
        assert.deepEqual(passing, [])
      }
      await ensemble.advance(300)
      const times = served.map(Number).filter(Number.isFinite)
      assert.deepEqual(
        times,
        times.toSorted((x, y) => x - y),
      )
    })

    test('admits a caller with a long timeout to a crowded queue', async ({ ensemble, a, c, call, surge, waiting }) => {
      await ensemble.until(acquire(c, {}))
      for (let index = 0; index < 5; index += 1) call('ahead', c, {}).catch(() => {})
      await surge(150, short)
      await ensemble.advance(150)
      for (const timeoutMs of [100, 5000]) call('late', a, { timeoutMs }).catch(() => {})
      await ensemble.advance(50)
      assert.equal(await waiting(), 6)
    })

    test('keeps the queue short, and leaves no node', async ({ ensemble, surge, waiting }) => {
      await surge(400, short)
      assert.ok((await waiting()) <= 8)
      await ensemble.advance(200)
      assert.equal(await waiting(), 0)
    })

    test('serves a caller whose signal never aborts', async ({ a, served, call, signalAfter, surge }) => {
      const limits = (): WaitOptions => ({ signal: signalAfter(100) })
      await surge(300, limits)
      const calls = ['x', 'y', 'z'].map((label) => call(label, a, { signal: new AbortController().signal }))
      await surge(400, limits)
      assert.ok(['x', 'y', 'z'].every((label) => served.includes(label)))
      await Promise.all(calls)
    })

    test('serves a caller outside the queue soon after it, although a long wait has been aborted', async (world) => {
      const { ensemble, a, c, served, call, signalAfter, surge } = world
      const held = await ensemble.until(acquire(c, {}))
      for (let index = 0; index < 5; index += 1) call('ahead', c, {}).catch(() => {})
      const long = new AbortController()
      call('long', a, { signal: long.signal }).catch(() => {})
      await ensemble.advance(8000)
      await surge(300, () => ({ signal: signalAfter(100) }))
      const patient = call('patient', a, { signal: new AbortController().signal })
      await ensemble.advance(130)
      long.abort()
      await ensemble.until(held.release())
      await ensemble.advance(500)
      assert.ok(served.includes('patient'))
      await patient
    })

    test('names the holder in each timeout, without a lookup for each', async ({ ensemble, a, c, surge }) => {
      await ensemble.until(acquire(c, {}))
      await surge(300, short)
      const errors: Promise<void>[] = []
      let lookups = 0
      using _ = replaced(
        Znodes.prototype,
        'multiRead',
        (multiRead) =>
          function (this: unknown, ...args: Parameters<typeof multiRead>) {
            lookups += 1
            return multiRead.apply(this, args)
          },
      )
      for (let index = 0; index < 100; index += 1) {
        errors.push(assert.rejects(acquire(a, short()), /held by/))
        await ensemble.advance(4)
      }
      await ensemble.until(Promise.all(errors))
      assert.ok(lookups > 0 && lookups < 20, `${lookups} lookups`)
    })

    test('ends the calls outside the queue when their client closes', async (world) => {
      const { ensemble, a, c, surge } = world
      await ensemble.until(acquire(c, {}))
      await surge(300, short)
      const codes = Promise.all([1, 2, 3].map(() => codeOf(acquire(a, short()))))
      await ensemble.until(a.close())
      assert.deepEqual(await ensemble.until(codes), Array(3).fill('COORD_CLOSED'))
    })

    test('is not begun by one signal that aborts many callers', async (world) => {
      const { ensemble, a, b, c, call, signalAfter, waiting } = world
      await ensemble.until(acquire(c, {}))
      for (let index = 0; index < 10; index += 1) call('patient', b, {}).catch(() => {})
      const signal = signalAfter(100)
      await ensemble.until(Promise.allSettled(Array.from({ length: 20 }, () => call('aborted', a, { signal }))))
      call('next', a, { signal: signalAfter(100) }).catch(() => {})
      await ensemble.advance(50)
      assert.equal(await waiting(), 11)
    })

    test('is not begun by a few aborts among many served callers', async ({
      ensemble,
      a,
      b,
      served,
      call,
      signalAfter,
    }) => {
      const labels: string[] = []
      const callAgain = async (client: Client): Promise<void> => {
        for (let round = 0; round < 8; round += 1) {
          const label = `${labels.length}`
          labels.push(label)
          if (labels.length % 16 === 0) call('aborted', a, { signal: signalAfter(60) }).catch(() => {})
          await call(label, client, { signal: new AbortController().signal })
        }
      }
      const loops: Promise<void>[] = []
      for (let index = 0; index < 10; index += 1) {
        loops.push(callAgain(index === 0 ? b : a))
        await ensemble.advance(8)
      }
      await ensemble.until(Promise.all(loops))
      assert.deepEqual(served, labels)
    })
  })
}
