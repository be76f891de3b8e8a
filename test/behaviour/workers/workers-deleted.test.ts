/** Workers whose nodes are deleted by an operator or a cleanup script, and the nodes that workers leave behind. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const deletions: Readonly<Record<string, (client: Client<string>) => Promise<unknown>>> = {
  "the pool's root node": (client) => client.delete('/resize', { recursive: true }),
  'the worker registrations': async (client) => {
    const { children } = await client.getChildren('/resize/workers')
    for (const worker of children) await client.delete(`/resize/workers/${worker}`)
  },
  'the worker inboxes': (client) => client.delete('/resize/inbox', { recursive: true }),
  "the master election's nodes": (client) => client.delete('/resize/masters', { recursive: true }),
}

describe('a worker pool @slow', () => {
  for (const [what, remove] of Object.entries(deletions)) {
    it(`recovers and runs later tasks after a cleanup deletes ${what}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
      const [a, b, c] = ensemble.coords
      const done: unknown[] = []
      const stopped: unknown[] = []
      const work = (coord: typeof a, name: string) =>
        coord.workers('/resize').work(async (value, run) => {
          if (value === 'endless') {
            await new Promise((resolve) => run.signal.addEventListener('abort', resolve))
            stopped.push(name)
          } else done.push([value, name])
        })
      await using _one = await ensemble.until(work(a, 'a'))
      await using _two = await ensemble.until(work(b, 'b'))
      await ensemble.until(c.workers('/resize').submit('endless'))
      await ensemble.advance(100)
      await ensemble.until(remove(c))
      // The old inbox remains during the task's random backoff of up to 1.25 s. The worker registers 100 ms later.
      await ensemble.advance(1351)
      if (what !== "the master election's nodes") assert.equal(stopped.length, 1)
      const { workers } = await ensemble.until(c.workers('/resize').status())
      assert.equal(workers.length, 2)
      const tasks = await ensemble.until(
        Promise.all(['x', 'y', 'z'].map((value) => c.workers('/resize').submit(value))),
      )
      assert.deepEqual(await ensemble.until(Promise.all(tasks.map((task) => task.finished()))), Array(3).fill('done'))
      assert.equal(done.length, 3)
    })
  }

  it('leaves no nodes behind once all tasks are done and all workers are closed', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
    const [a, b] = ensemble.coords
    const before = (await a.getChildren('/')).children
    const workers = await ensemble.until(
      Promise.all([a, b].map((coord) => coord.workers('/release/17').work(() => {}, { capacity: 2 }))),
    )
    const task = await ensemble.until(a.workers('/release/17').submit('one', { id: 'first' }))
    assert.equal(await ensemble.until(task.finished()), 'done')
    for (const worker of workers) await ensemble.until(worker.close())
    await ensemble.advance(15 * 60_000)
    assert.deepEqual((await a.getChildren('/')).children, before)
    // A later task with the same id does not affect the first task's handle.
    await ensemble.until(a.workers('/release/17').submit('two', { id: 'first' }))
    assert.equal(await ensemble.until(task.finished()), 'done')
    await ensemble.until(task.cancel())
    assert.equal((await ensemble.until(a.workers('/release/17').status())).tasks.length, 1)
  })
})
