/** Submitted tasks under deployments, crashes and stalls: no task is needlessly repeated, lost or retried forever. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { type TaskRun, type Worker, Workers } from '../../../lib/recipes/workers/workers.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'

type Ensemble = Pick<TestEnsemble<9, string>, 'until' | 'advance'>

const open = <const S extends number>(size: S, seed: number) =>
  createTestEnsemble({ size, seed, valueEncoding: 'utf8' })

const never = (): Promise<never> => new Promise(() => {})

/** Replaces a worker with its successor, as in a rolling deployment. */
async function deploy(ensemble: Ensemble, old: Worker<string>, next: Promise<Worker<string>>): Promise<Worker<string>> {
  const worker = await ensemble.until(next)
  worker.on('failed', () => {})
  await ensemble.until(old.close())
  return worker
}

describe('a submitted task @slow', () => {
  it('stays with its worker when another worker joins or its worker drains', async () => {
    for (const policy of ['balanced', 'capacity', 'sticky'] as const) {
      await using ensemble = await open(3, 1)
      const [a, b, c] = ensemble.coords
      const begun: string[] = []
      const work = async (mail: string): Promise<void> => {
        begun.push(mail)
        await ensemble.sleep(10_000)
      }
      const first = await ensemble.until(a.workers('/mails', { policy }).work(work, { capacity: 6 }))
      for (let mail = 0; mail < 6; mail += 1) await ensemble.until(c.workers('/mails').submit(`${mail}`))
      await ensemble.advance(1000)
      const second = await ensemble.until(b.workers('/mails', { policy }).work(work, { capacity: 6 }))
      await ensemble.advance(1000)
      assert.deepEqual([first.tasks.length, second.tasks.length], [6, 0], policy)
      await ensemble.until(first.drain())
      await ensemble.until(c.workers('/mails').submit('last'))
      await ensemble.advance(1000)
      assert.deepEqual([first.tasks.length, second.tasks.length], [6, 1], policy)
      await ensemble.advance(20_000)
      assert.equal(begun.length, 7, policy)
      assert.deepEqual((await ensemble.until(c.workers('/mails').status())).tasks, [])
    }
  })

  it('is not restarted after a session loss while its previous run is still active in the same process', async () => {
    await using ensemble = await open(2, 3)
    const [a, b] = ensemble.coords
    const seen = { begun: 0, inside: 0, most: 0 }
    const work = async (): Promise<void> => {
      seen.begun += 1
      seen.inside += 1
      seen.most = Math.max(seen.most, seen.inside)
      await ensemble.sleep(20_000)
      seen.inside -= 1
    }
    await ensemble.until(a.workers('/mails').work(work))
    await ensemble.until(b.workers('/mails').submit('one'))
    await ensemble.advance(1000)
    ensemble.expireSession(a)
    await ensemble.advance(60_000)
    assert.ok(seen.begun > 1, `begun ${seen.begun} times`)
    assert.equal(seen.most, 1)
  })

  it('uses up attempts only by failing, not by being reassigned', async () => {
    await using ensemble = await open(4, 2)
    const [submitter, ...others] = ensemble.coords
    const options = { attempts: 3 }
    let mayFail = false
    const attempts: number[] = []
    const work = async (_: string, run: TaskRun): Promise<void> => {
      attempts.push(run.attempt)
      if (mayFail) throw new Error('busy')
      await new Promise((_resolve, reject) => run.signal.addEventListener('abort', () => reject(run.signal.reason)))
    }
    const start = (coord: Coord<string>) => coord.workers('/mails', options).work(work)
    const task = await ensemble.until(submitter.workers('/mails', options).submit('ann'))
    let worker = await ensemble.until(start(others[0]))
    for (const coord of others.slice(1)) {
      mayFail = coord === others.at(-1)
      worker = await deploy(ensemble, worker, start(coord))
    }
    assert.equal(await ensemble.until(task.finished()), 'failed')
    assert.deepEqual(attempts, [1, 2, 3, 4, 5])
    assert.match((await ensemble.until(submitter.workers('/mails').status())).tasks[0]?.error ?? '', /busy/)
  })

  it('fails permanently if it crashes every process that runs it, while other tasks in those processes complete', async () => {
    await using ensemble = await open(9, 3)
    const [submitter, ...others] = ensemble.coords
    const options = { attempts: 3 }
    const jobs = submitter.workers('/reports', options)
    const deadly = await ensemble.until(jobs.submit('deadly'))
    const innocent = await ensemble.until(Promise.all(['a', 'b', 'c'].map((value) => jobs.submit(value))))
    let deaths = 0
    // Each process is replaced when it dies. At most four of the nine members may die.
    for (const coord of others.slice(0, 4)) {
      let isDying = false
      await ensemble.until(
        coord.workers('/reports', options).work(
          async (value) => {
            if (value === 'deadly') {
              isDying = true
              await never()
            }
            await ensemble.sleep(100)
          },
          { capacity: 4 },
        ),
      )
      for (let waited = 0; waited < 60 && !isDying; waited += 1) await ensemble.advance(1000)
      if (!isDying) break
      deaths += 1
      ensemble.crash(coord)
    }
    assert.equal(deaths, 3)
    assert.equal(await ensemble.until(deadly.finished()), 'failed')
    assert.deepEqual(await ensemble.until(Promise.all(innocent.map((task) => task.finished()))), Array(3).fill('done'))
    const [status] = (await ensemble.until(jobs.status())).tasks
    assert.match(status?.error ?? '', /ended during attempt 3/)
  })

  it('is retried after the correct backoff across master failovers', async () => {
    await using ensemble = await open(7, 4)
    const [submitter, ...others] = ensemble.coords
    const tries: number[] = []
    const start = async (coord: Coord<string>) => {
      const worker = await coord.workers('/mails').work(() => {
        tries.push(ensemble.now)
        throw new Error('busy')
      })
      return worker.on('failed', () => {})
    }
    let worker = await ensemble.until(start(others[0]))
    await ensemble.until(submitter.workers('/mails').submit('ann'))
    await ensemble.advance(30_000)
    const before = tries.length
    for (const coord of others.slice(1)) {
      worker = await deploy(ensemble, worker, start(coord))
      await ensemble.advance(10_000)
    }
    const pauses = tries.slice(1).map((time, index) => Math.round((time - (tries[index] as number)) / 100) / 10)
    assert.ok(tries.length > before, 'it is tried')
    for (const [index, pause] of pauses.entries()) {
      const right = 2 ** index
      assert.ok(pause >= 0.75 * right - 0.1 && pause < 1.25 * right + 1, `${pauses.join()}`)
    }
  })

  it('is eventually reassigned if its handler ignores the abort signal', async () => {
    await using ensemble = await open(3, 5)
    const [a, b] = ensemble.coords
    const begun: string[] = []
    const start = (coord: Coord<string>, name: string) =>
      coord.workers('/sources').work(
        async () => {
          begun.push(name)
          await never()
        },
        { capacity: 2 },
      )
    const warnings = await warningsDuring(async () => {
      await ensemble.until(start(a, 'a'))
      await ensemble.until(a.workers('/sources').partition({ x: 'x', y: 'y' }))
      await ensemble.advance(100)
      await ensemble.until(start(b, 'b'))
      await ensemble.advance(20_000)
      assert.deepEqual(begun, ['a', 'a'])
      await ensemble.advance(20_000)
    })
    assert.deepEqual(begun, ['a', 'a', 'b'])
    assert.ok(
      warnings.some(({ message }) => /is still running although its signal aborted/.test(message)),
      warnings.join(),
    )
  })

  it('never gets the same id as an earlier failed task', async () => {
    await using ensemble = await open(1, 6)
    const [a] = ensemble.coords
    const jobs = new Workers(a.recipeContext(), '/jobs', { attempts: 1 })
    const worker = await ensemble.until(jobs.work(() => Promise.reject(new Error('no'))))
    worker.on('failed', () => {})
    const first = await ensemble.until(jobs.submit('one'))
    assert.equal(await ensemble.until(first.finished()), 'failed')
    // An operator deletes the tasks, but not the records of failed tasks.
    await ensemble.until(a.delete('/jobs/tasks', { recursive: true }))
    const second = await ensemble.until(jobs.submit('two'))
    assert.notEqual(second.id, first.id)
  })
})
