import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createTestEnsemble } from 'embedded-coord/testing'

describe('disposing of a test ensemble @slow', () => {
  it('aborts the signals of all running work, and causes no unhandled rejection', async () => {
    const ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json' })
    const coord = await ensemble.restart(ensemble.coords[0])
    const signals = new Map<string, AbortSignal>()
    const work =
      (name: string) =>
      async ({ signal }: { readonly signal: AbortSignal }) => {
        signals.set(name, signal)
        await once(signal, 'abort')
        signal.throwIfAborted()
      }
    coord.singleton('mailer', work('singleton'))
    coord.schedule('report', { everyMs: 1000 }, work('schedule'))
    void coord.withLock('/lock', work('withLock'))
    void coord.runOnce('migration', work('runOnce'))
    void coord.namespace('/shop').withLock('/lock', work('namespace'))
    void coord.jobs('mails').work((_, run) => work('job')(run))
    void coord.jobs('orders').work((_, run) => run.step('ship', work('step')))
    for (const name of ['mails', 'orders']) await ensemble.until(coord.jobs(name).submit(1))
    signals.set('lock', (await ensemble.until(ensemble.coords[1].lock('/other'))).signal)
    await ensemble.advance(3000)
    const running = (): string[] => [...signals].filter(([, { aborted }]) => !aborted).map(([name]) => name)
    assert.equal(running().length, 8)
    await ensemble[Symbol.asyncDispose]()
    assert.deepEqual(running(), [])
  })
})
