/** A call that waits for a resource held by its own process may be deadlocked, and causes a warning. */
import assert from 'node:assert/strict'
import { warningsDuring } from '../../support/uncaught.ts'
import { createTestEnsemble } from '../modes/mode.ts'

describe('self-deadlock detection', () => {
  it("warns with the lock's path after a call has waited ten seconds for a lock that its own process holds", async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [a] = ensemble.coords
    const inside = a.namespace('/inside')
    const leases = a.semaphore('/leases', 1)
    const warnings = await warningsDuring(async () => {
      void a.withLock('/nested', () => a.withLock('/nested', () => {}))
      void inside.withLock('/nested', () => inside.lockAll(['/other', '/nested']))
      const first = await a.lock('/given-up')
      await Promise.race([a.lock('/given-up'), ensemble.advance(50)])
      await first.release()
      void a.lock('/given-up')
      await leases.acquire()
      void leases.acquire()
      const shared = await a.lock('/shared', { shared: true })
      void a.lock('/shared')
      await ensemble.advance(9_000)
      assert.ok(shared.held)
    })
    assert.deepEqual(warnings, [])
    const later = await warningsDuring(() => ensemble.advance(2_000))
    const texts = later.map(({ message }) => message).sort()
    assert.deepEqual(
      texts.map((text) => /waited for (\S+) for 10 s, and/.exec(text)?.[1]),
      ['/given-up', '/leases', '/nested', '/nested', '/shared'],
    )
    for (const text of texts) assert.match(text, /this process \(requested at/)
    assert.match(String(later[0]?.detail), /pass a signal or timeoutMs/)
  })

  it('warns after take() has blocked for five minutes in a process that already holds an item from the same queue', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const queue = ensemble.coords[0].queue('/mails')
    await queue.put('mail')
    const item = await queue.take()
    void queue.take()
    assert.deepEqual(await warningsDuring(() => ensemble.advance(299_000)), [])
    assert.ok(item.held)
    const [warning] = await warningsDuring(() => ensemble.advance(2_000))
    assert.match(String(warning?.message), /\/mails for 300 s, and this process holds 1 of its items/)
  })

  it('warns only once, and not at all if another process holds the lock @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = ensemble.coords
    const warnings = await warningsDuring(async () => {
      await ensemble.until(a.lock('/taken'))
      void b.lock('/taken')
      await ensemble.until(a.lock('/own'))
      for (let i = 0; i < 100; i++) void a.lock('/own')
      await ensemble.advance(60_000)
    })
    assert.deepEqual(
      warnings.map(({ message }) => message.includes('/own')),
      [true],
    )
  })
})

describe('a task that hangs', () => {
  it('triggers a warning by default, or times out if timeoutMs is set', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const never = (): Promise<void> => new Promise(() => {})
    const warnings = await warningsDuring(async () => {
      await ensemble.until(a.workers('/endless').work(never))
      await a.workers('/endless').submit('task')
      await ensemble.advance(301_000)
    })
    assert.match(
      String(warnings[0]?.message),
      /of \/endless has run for 5 minutes in this process, and its function has not returned/,
    )
    assert.match(String(warnings[0]?.detail), /timeoutMs/)

    const tasks = a.workers('/limited', { attempts: 1 })
    const begun: string[] = []
    const failures: unknown[] = []
    const run = (task: string, { signal }: { readonly signal: AbortSignal }): Promise<void> => {
      begun.push(task)
      return new Promise((resolve) => signal.addEventListener('abort', () => resolve()))
    }
    const worker = await ensemble.until(tasks.work(run, { timeoutMs: 5_000 }))
    worker.on('failed', (error) => failures.push(error))
    const first = await tasks.submit('first')
    await tasks.submit('second')
    assert.equal(await ensemble.until(first.finished()), 'failed')
    await ensemble.advance(1_000)
    assert.deepEqual(begun, ['first', 'second'])
    assert.match(String(failures[0]), /took longer than its limit of 5000 ms/)
    await assert.rejects(tasks.work(run, { timeoutMs: -1 }), RangeError)
  })
})
