/** An operator changes the nodes of busy recipes. No member may stop or diverge, and no exception may escape. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Coord, setWarningHandler, verifySnapshot } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { type Application, type Scene, startApplication } from '../meddling/application.ts'
import { Operator } from '../meddling/operator.ts'

async function start(seed: number) {
  const faults: unknown[] = []
  setWarningHandler(({ code, message }) => {
    if (/DIVERGED|MEMBER_STOPPED|WARN_STORE/.test(code)) faults.push(message)
  })
  const onError = (error: unknown): void => {
    const { code = '' } = error as NodeJS.ErrnoException
    if (!/^COORD_|^ABORT_ERR/.test(code) || /SYSTEM|PROTOCOL|INTERNAL|DAMAGED/.test(code)) faults.push(error)
  }
  const ensemble = await createTestEnsemble({
    size: 3,
    seed,
    durable: true,
    valueEncoding: 'json',
    networkDelayMs: { min: 0, max: 3 },
    syncMs: 1,
  })
  const random = new Random(seed, 'meddling')
  const scene: Scene = {
    random,
    sleep: (ms) => ensemble.sleep(ms),
    onError,
    observed: new Set(),
    borrowedPaths: [],
    isBusy: true,
  }
  const applications = ensemble.coords.map((coord) => startApplication(coord, scene))
  // The operator has a separate member, so that its reads do not wait for the application's writes.
  const coord = await ensemble.join()
  return {
    ensemble,
    scene,
    applications,
    coord,
    tree: coord.namespace('/', { valueEncoding: 'view' }),
    operator: new Operator(random),
    async restartOne(): Promise<void> {
      const oldest = applications.shift() as Application
      oldest.stop()
      applications.push(startApplication(await ensemble.restart(oldest.coord), scene))
    },
    async assertSound(): Promise<void> {
      using folder = new TempFolder()
      const verified = coord.exportSnapshot(folder.at('backup')).then(() => verifySnapshot(folder.at('backup')))
      // The file takes real time, and the export may wait for a checkpoint on the virtual clock.
      while (await Promise.race([verified.then(() => false), sleep(300, true)])) await ensemble.advance(200)
      assert.deepEqual(faults, [])
      for (const application of applications) assert.equal(application.coord.state, 'connected')
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const application of applications) application.stop()
      await ensemble[Symbol.asyncDispose]()
      setWarningHandler(undefined)
    },
  }
}

const countWorkers = (coord: Coord) =>
  Promise.all(
    ['/jobs/a', '/jobs/b', '/tasks'].map(async (root) => (await coord.exists(`${root}/workers`))?.numChildren),
  )

async function assertRecipesWork(coord: Coord, applications: readonly Application[], scene: Scene): Promise<void> {
  const readers = await Promise.all(applications.map(({ views }) => views))
  scene.observed.clear()
  for (const name of ['a', 'b']) await (await coord.jobs(name).submit(2)).result()
  await (await coord.workers('/tasks').submit(1)).finished()
  await coord.withLock('/locks/l', () => {})
  await Promise.all([1, 2].map(() => coord.semaphore('/pool', 2).acquire()))
  await coord.queue('/queue').put(1)
  while ((await coord.queue('/queue').size()) > 0) await (await coord.queue('/queue').take()).done()
  await coord.topic('/topics/k0').publish('last')
  await coord.create('/config/last', 7, { parents: true })
  await scene.sleep(4000)

  assert.deepEqual([...scene.observed].sort(), ['a last', 'b last', 'c last', 'repeating job', 'schedule'])
  const views = readers.map((read) => read())
  for (const { instances, members, cached } of views) assert.deepEqual([instances, members, cached], [3, 3, 7])
  assert.equal(views.filter(({ isLeader }) => isLeader).length, 1)
  assert.deepEqual(await countWorkers(coord), [3, 3, 3])
  for (const jobs of [coord.jobs('a'), coord.jobs('b')])
    assert.deepEqual(
      [...(await jobs.list('waiting')), ...(await jobs.list('running'))].filter(({ id }) => id !== 'repeat'),
      [],
    )
  assert.deepEqual(
    (await coord.workers('/tasks').status()).tasks.filter(({ state }) => state !== 'failed'),
    [],
  )
}

describe('busy recipes', () => {
  for (const seed of seedsToRun(3)) {
    it(`work again after their nodes were deleted, protected and limited (seed ${seed})`, async () => {
      await using run = await start(seed)
      const { ensemble, scene, operator, tree } = run
      for (let left = scene.random.between(1, 12); left > 0; left--) {
        await ensemble.advance(scene.random.between(0, 500))
        await ensemble.until(operator.restrict(tree).catch(scene.onError))
      }
      await ensemble.advance(700)
      scene.isBusy = false
      await ensemble.until(operator.lift(tree))
      await ensemble.advance(15_000)
      // The remedy of "Failure handling" in the guide on workers.
      if (operator.hasHiddenInbox && (await ensemble.until(countWorkers(run.coord))).some((count) => count !== 3)) {
        for (let count = 0; count < 3; count++) await run.restartOne()
        await ensemble.advance(15_000)
      }
      await ensemble.until(assertRecipesWork(run.coord, run.applications, scene))
      await run.assertSound()
    })

    it(`harm no member if their nodes are overwritten and copied between restarts (seed ${seed})`, async () => {
      await using run = await start(seed)
      const { ensemble, scene, operator, tree } = run
      for (let step = 1; step <= 60; step++) {
        await ensemble.advance(scene.random.between(0, 60))
        const change = scene.random.chance(0.3)
          ? operator.restrict(tree)
          : operator.corrupt(tree).then((path) => void scene.borrowedPaths.push(path))
        await ensemble.until(change.catch(scene.onError))
        if (step % 25 === 0) await run.restartOne()
      }
      scene.isBusy = false
      await ensemble.advance(3000)
      await run.assertSound()
    })
  }
})
