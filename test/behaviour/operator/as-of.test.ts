/** A change with `asOf` applies to the targets that the operator has seen, and to no others. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { servedMember } from '../../../adapters/cli/served.ts'
import { Znodes } from '../../../lib/api/znodes.ts'
import type { AsOf } from '../../../lib/operator/as-of.ts'
import { type JobAction, Operator, type WorkAction } from '../../../lib/operator/index.ts'
import { Job } from '../../../lib/recipes/jobs/job.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

async function start() {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const [coord] = ensemble.coords
  const operator = new Operator(coord)
  return {
    coord,
    operator,
    run: <T>(script: () => Promise<T>): Promise<T> => ensemble.until(script()),
    sleep: (ms: number) => new Promise<void>((resolve) => void operator.clock.setTimer(ms, resolve)),
    now: () => ({ asOf: operator.overview().lastZxid }),
    /** Lets each job of the queue `mails` fail with its error. */
    async fail(errors: Readonly<Record<string, string>>): Promise<void> {
      const jobs = coord.jobs<string>('mails')
      const worker = await jobs.work((error) => Promise.reject(new Error(error)), { attempts: 1 })
      worker.on('failed', () => {})
      for (const [id, error] of Object.entries(errors))
        await (await jobs.submit(error, { id })).result().catch(() => {})
      await worker.close()
    },
    [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose](),
  }
}

/** Holds back the next write of any session until `interfere` has finished. */
function beforeNextWrite(interfere: () => Promise<unknown>): { hasRun: boolean } {
  const race = { hasRun: false }
  for (const method of ['multi', 'decide', 'delete', 'setData'] as const)
    mock.method(Znodes.prototype, method, async function (this: object, ...args: unknown[]) {
      mock.restoreAll()
      await interfere()
      race.hasRun = true
      return Reflect.apply(Reflect.get(this, method), this, args)
    })
  return race
}

const outdated = { code: 'COORD_BAD_VERSION', message: /has changed since it was shown/ }

describe('a change as of a zxid', () => {
  afterEach(() => mock.restoreAll())

  it('retries only the failed jobs with exactly the error, that match the search, and that were shown', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      await stage.fail({ north1: 'timeout', north2: 'timeout after the card was charged', south: 'timeout' })
      const shown = stage.now()
      await stage.fail({ north3: 'timeout' })
      await operator.retryJobs('mails', { exactError: 'Error: timeout', search: 'north', ...shown })
      assert.deepEqual(
        (await coord.jobs('mails').list('waiting')).map(({ id }) => id),
        ['north1'],
      )
    })
  })

  it('cancels a job, but neither its replacement nor an earlier dead letter with its id', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const jobs = coord.jobs('mails')
      await stage.fail({ ann: 'declined' })
      await jobs.submit('january', { id: 'ann' })
      const shown = stage.now()
      await jobs.submit('february', { id: 'ann', replace: true })
      await assert.rejects(operator.jobAction('mails', 'cancel', { id: 'ann', ...shown }), outdated)
      assert.match(
        (await operator.jobAction('mails', 'retry', { id: 'ann', ...shown })).message,
        /when that job has ended/,
      )
      await operator.jobAction('mails', 'cancel', { id: 'ann', ...stage.now() })
      assert.deepEqual(await jobs.counts(), { waiting: 0, running: 0, failed: 1 })
    })
  })

  it('does not retry a job that fails with the same id between the check and the write', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      await stage.fail({ ann: 'declined' })
      const retrying = mock.method(Job.prototype, 'tryRetry', async function (this: Job) {
        retrying.mock.restore()
        await stage.fail({ ann: 'charged twice' })
        return this.tryRetry()
      })
      const { message } = await operator.jobAction('mails', 'retry', { id: 'ann', ...stage.now() })
      assert.match(message, /changed during the retry/)
      assert.deepEqual(await coord.jobs('mails').counts(), { waiting: 0, running: 0, failed: 2 })
    })
  })

  it('reverts an older change and rolls back, unless the application has written since', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const limit = await coord.cache('/limit')
      for (const value of [1, 2, 3]) await limit.set(value)
      const changes = [
        (asOf: object) => operator.revert('/limit', { number: 2, ...asOf }),
        (asOf: object) => operator.workAction('/limit', 'rollBack', { id: '1', ...asOf }),
      ]
      for (const change of changes) {
        const shown = stage.now()
        await coord.setData('/limit', 4)
        await assert.rejects(change(shown), outdated)
        assert.equal((await coord.getData('/limit')).data, 4)
        await change(stage.now())
        await coord.sync()
        assert.equal((await coord.getData('/limit')).data, 1)
      }
    })
  })

  it('does not write a node that was created again with the same version', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      await coord.create('/colour', 'red')
      const { asOf } = stage.now()
      await coord.delete('/colour')
      await coord.create('/colour', 'blue')
      await assert.rejects(operator.setData('/colour', Buffer.from('"green"'), 0, undefined, asOf), outdated)
    })
  })

  it('retries the failed tasks that were shown', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const tasks = coord.workers('/exports', { attempts: 1 })
      const worker = await tasks.work(() => Promise.reject(new Error('no disk')))
      worker.on('failed', () => {})
      await (await tasks.submit('march')).finished()
      const shown = stage.now()
      await (await tasks.submit('april')).finished()
      await worker.close()
      const { changed, message } = await operator.workAction('/exports', 'retryTask', shown)
      assert.deepEqual([changed, message], [1, 'tasks retried: 1; spared, because they have failed since: 1'])
      const [list] = (await operator.work()).workers
      assert.deepEqual([list?.waiting, list?.failed], [1, 1])
    })
  })

  it('resumes the pause of a schedule that was shown, although runs have written its record, but no later pause', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      coord.schedule('report', { everyMs: 1000 }, () => {})
      await stage.sleep(2000)
      const act = (action: WorkAction, options = {}) => operator.workAction('/schedule/report', action, options)
      const running = stage.now()
      await act('pauseSchedule')
      const first = stage.now()
      await assert.rejects(act('resumeSchedule', running), outdated)
      await act('resumeSchedule')
      await act('pauseSchedule')
      await assert.rejects(act('resumeSchedule', first), outdated)
      const second = stage.now()
      await act('runSchedule')
      await stage.sleep(15_000)
      assert.equal((await act('resumeSchedule', second)).changed, 1)
    })
  })

  it('ends the drain that was shown, although the instance has changed its data, but no later drain', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const instance = await coord.services.register('shop', { address: '127.0.0.1', port: 80 })
      const act = (action: WorkAction, options = {}) =>
        operator.workAction('/services/shop', action, { id: instance.id, ...options })
      await act('drainInstance')
      const first = stage.now()
      await act('resumeInstance')
      await act('drainInstance')
      const second = stage.now()
      await instance.update({ meta: { load: 1 } })
      await assert.rejects(act('resumeInstance', first), outdated)
      assert.equal((await act('resumeInstance', second)).changed, 1)
    })
  })

  it("ends a group's pause, but no wait that a job has requested since", async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const mails = coord.jobs('mails')
      const group = mails.group('acme')
      await mails.work(async (_, run) => {
        await stage.sleep(1000)
        run.retryAfter(3_600_000)
      })
      await mails.submit(1, { group: 'acme' })
      await stage.sleep(500)
      await group.pause()
      const shown = stage.now()
      await stage.sleep(1000)
      const resume = (options: AsOf) => operator.jobAction('mails', 'resumeGroup', { id: 'acme', ...options })
      assert.match((await resume(shown)).message, /^resumed the group acme of mails, but it still waits/)
      await assert.rejects(resume(shown), outdated)
      const { paused, heldUntil } = await group.status()
      assert.deepEqual([paused, typeof heldUntil], [undefined, 'number'])
      assert.equal((await resume(stage.now())).changed, 1)
      assert.equal((await group.status()).heldUntil, undefined)
    })
  })

  it('does not roll back a key that was deleted since', async () => {
    await using stage = await start()
    const { coord, operator } = stage
    await stage.run(async () => {
      const limits = await coord.treeCache('/limits')
      for (const mails of [1, 2]) await limits.publish({ mails })
      const shown = stage.now()
      await coord.delete('/limits/mails')
      await assert.rejects(operator.workAction('/limits', 'rollBack', { id: '1', ...shown }), outdated)
      assert.equal((await operator.workAction('/limits', 'rollBack', { id: '1', ...stage.now() })).changed, 1)
    })
  })

  it("writes the root's value, whose czxid is 0", async () => {
    await using stage = await start()
    await stage.run(() => stage.operator.setData('/', Buffer.from('1'), undefined, undefined, stage.now().asOf))
    assert.equal((await stage.run(() => stage.coord.getData('/'))).data, 1)
  })

  describe('whose target is replaced between the check and the write', () => {
    type Stage = Awaited<ReturnType<typeof start>>
    interface Race {
      /** Creates the target, or replaces it with another of the same name. */
      readonly create: (stage: Stage) => Promise<unknown>
      readonly change: (stage: Stage, shown: AsOf) => Promise<unknown>
      readonly isIntact: (stage: Stage) => Promise<boolean>
    }
    const mails = ({ coord }: Stage) => coord.jobs('mails')
    const ofJobs =
      (action: JobAction, id?: string): Race['change'] =>
      ({ operator }, shown) =>
        operator.jobAction('mails', action, { id, ...shown })
    const job: Omit<Race, 'change'> = {
      create: (stage) => mails(stage).submit(1, { id: 'ann', group: 'acme', replace: true }),
      isIntact: async (stage) =>
        (await mails(stage).counts()).waiting === 1 && !(await stage.coord.exists('/jobs/mails/steps')),
    }
    const task: Omit<Race, 'change'> = {
      async create({ coord, operator }) {
        await operator.workAction('/exports', 'cancelTask', { id: 'k-march' }).catch(() => {})
        const tasks = coord.workers('/exports', { attempts: 1 })
        const worker = await tasks.work(() => Promise.reject(new Error('no disk')))
        worker.on('failed', () => {})
        await (await tasks.submit(1, { id: 'march' })).finished()
        await worker.close()
      },
      isIntact: async ({ operator }) => (await operator.work()).workers[0]?.failed === 1,
    }
    const ofTask =
      (action: WorkAction): Race['change'] =>
      ({ operator }, shown) =>
        operator.workAction('/exports', action, { id: 'k-march', ...shown })
    const node: Omit<Race, 'change'> = {
      async create({ coord }) {
        await coord.delete('/colour').catch(() => {})
        await coord.create('/colour', 'red')
      },
      isIntact: async ({ coord }) => (await coord.getData('/colour')).data === 'red',
    }
    const green = Buffer.from('"green"')
    const races: Readonly<Record<string, Race>> = {
      'the cancellation of a job': { ...job, change: ofJobs('cancel', 'ann') },
      'the cancellation of a group': { ...job, change: ofJobs('cancelGroup', 'acme') },
      'an event': { ...job, change: ({ operator }, shown) => operator.sendEvent('mails', 'ann', 'paid', shown) },
      'the removal of a dead letter': {
        create: (stage) => stage.fail({ ann: 'declined' }),
        change: ofJobs('discard', 'ann'),
        isIntact: async (stage) => (await mails(stage).job('ann').status())?.state === 'failed',
      },
      'the resumption of a queue': {
        create: (stage) =>
          mails(stage)
            .resume()
            .then(() => mails(stage).pause()),
        change: ofJobs('resume'),
        isIntact: async ({ operator }) => (await operator.jobsNamed('mails')).paused !== undefined,
      },
      'the resumption of a group': {
        async create(stage) {
          await job.create(stage)
          await mails(stage).group('acme').resume()
          await mails(stage).group('acme').pause()
        },
        change: ofJobs('resumeGroup', 'acme'),
        isIntact: async (stage) => (await mails(stage).group('acme').status()).paused !== undefined,
      },
      'the retry of a task': { ...task, change: ofTask('retryTask') },
      'the retry of all tasks': {
        ...task,
        change: ({ operator }, shown) => operator.workAction('/exports', 'retryTask', shown),
      },
      'the cancellation of a task': { ...task, change: ofTask('cancelTask') },
      'a rollback': {
        async create({ coord }) {
          const limit = await coord.cache('/limit')
          for (const value of [1, 2]) await limit.set(value)
        },
        change: ({ operator }, shown) => operator.workAction('/limit', 'rollBack', { id: '1', ...shown }),
        isIntact: async ({ coord }) => (await coord.getData('/limit')).data === 2,
      },
      'the rollback of a key that is created again': {
        async create({ coord }) {
          if (!(await coord.exists('/limits'))) await (await coord.treeCache('/limits')).publish({ mails: 1 })
          await coord.delete('/limits/mails')
          await coord.create('/limits/mails', 2)
        },
        change: ({ operator }, shown) => operator.workAction('/limits', 'rollBack', { id: '0', ...shown }),
        isIntact: async ({ coord }) => (await coord.getData('/limits/mails')).data === 2,
      },
      'a write': {
        ...node,
        change: ({ operator }, { asOf }) => operator.setData('/colour', green, 0, undefined, asOf),
      },
      "a client's write": {
        ...node,
        change: ({ coord }, { asOf }) =>
          servedMember(coord.namespace('/', { valueEncoding: 'view' }), '', () => {}).request(
            0,
            'setData',
            '/colour',
            green,
            0,
            undefined,
            asOf,
          ),
      },
    }

    for (const [name, { create, change, isIntact }] of Object.entries(races))
      it(`spares it in ${name}`, async () => {
        await using stage = await start()
        await stage.run(async () => {
          await create(stage)
          const shown = stage.now()
          const race = beforeNextWrite(() => create(stage))
          const outcome = await change(stage, shown).then(JSON.stringify, String)
          assert.ok(race.hasRun)
          assert.match(outcome, /has changed since it was shown|"changed":0/)
          await stage.coord.sync()
          assert.ok(await isIntact(stage))
        })
      })
  })
})
