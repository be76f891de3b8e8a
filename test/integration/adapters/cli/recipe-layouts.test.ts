/** A client, a member's replica and a backup recognize the same recipes, and take no application's node for one. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { Backup } from '../../../../adapters/cli/restore/backup.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { findWork, kindAt } from '../../../../lib/overviews/find.ts'
import { allJobs } from '../../../../lib/overviews/job-queues.ts'
import { allLayouts, listedLayouts, type WorkKind, workKinds } from '../../../../lib/overviews/layouts.ts'
import { localContext } from '../../../../lib/overviews/local-context.ts'
import { nodesOf } from '../../../../lib/recipes/common/node-reader.ts'
import { releases, releasesSince } from '../../../released/build.ts'
import { entityOptions } from '../../../support/public-calls.ts'
import { replaced } from '../../../support/system-faults.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

type Json = Coord<unknown>
type Arrange = (coord: Json) => Promise<unknown>

const hex = 'a'.repeat(32)
const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdrw' }] as const
const untilAborted = (_: unknown, { signal }: { signal: AbortSignal }): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener('abort', resolve))
const exists = (coord: Json, path: string): Promise<unknown> =>
  until(`${path} exists`, async () => (await coord.exists(path)) !== undefined)
const plant =
  (...paths: string[]): Arrange =>
  async (coord) => {
    for (const path of paths) await coord.create(path, { name: 'own' }, { parents: true })
  }

async function failOne(coord: Json): Promise<void> {
  const worker = await coord.jobs('x').work(() => Promise.reject(new Error('no')), { attempts: 1 })
  worker.on('failed', () => {})
  await assert.rejects((await coord.jobs('x').submit(1)).result())
  await worker.close()
}

async function startSchedule(coord: Json): Promise<AsyncDisposable> {
  const schedule = coord.schedule('x', '0 0 1 1 *', () => {})
  await exists(coord, '/schedule/x/record')
  return schedule
}

/** The root of each kind of recipe, and the states in which it must be recognized. */
const recipes: Record<WorkKind, { path: string; states: Record<string, Arrange> }> = {
  jobs: {
    path: '/jobs/x',
    states: {
      'a waiting job': (coord) => coord.jobs('x').submit(1),
      'an id like that of a queue item': (coord) => coord.jobs('x').submit(1, { id: 'i-0000000001' }),
      'only a worker': (coord) => coord.jobs('x').work(() => {}),
      'only a dead letter': failOne,
      'only a result': async (coord) => {
        await using _ = await coord.jobs('x').work(() => {})
        await (await coord.jobs('x').submit(1)).result()
      },
      'only a pause': (coord) => coord.jobs('x').pause(),
      'only limits': (coord) => coord.jobs('x').setLimits({ sizeMaxPerGroup: 5 }),
      'only a cancellation': async (coord) => (await coord.jobs('x').submit(1)).cancel(),
      'only a paused group': (coord) => coord.jobs('x').group('g').pause(),
      "an application's child": async (coord) => {
        await coord.jobs('x').submit(1)
        await coord.create('/jobs/x/notes')
      },
    },
  },
  queue: {
    path: '/jobs/x',
    states: {
      'a waiting item': (coord) => coord.queue('/jobs/x').put(1),
      'an item that has a key': (coord) => coord.queue('/jobs/x').put({ key: hex }),
      'an item with a priority': (coord) => coord.priorityQueue('/jobs/x').put(1, { priority: 3 }),
      'only a delayed item': (coord) => coord.queue('/jobs/x').put(1, { delayMs: 3_600_000 }),
      'a taken item': async (coord) => {
        await coord.queue('/jobs/x').put(1)
        await coord.queue('/jobs/x').take()
      },
      "an application's child": async (coord) => {
        await coord.queue('/jobs/x').put(1)
        await coord.create('/jobs/x/notes')
      },
    },
  },
  schedule: {
    path: '/schedule/x',
    states: {
      'a leader': startSchedule,
      'no process': async (coord) => (await startSchedule(coord))[Symbol.asyncDispose](),
      'a damaged record': async (coord) => {
        await (await startSchedule(coord))[Symbol.asyncDispose]()
        await coord.setData('/schedule/x/record', 'damaged')
      },
    },
  },
  entities: {
    path: '/x',
    states: {
      'an owner': (coord) => coord.entities('/x', entityOptions),
      'no owner': async (coord) => (await coord.entities('/x', entityOptions)).close(),
    },
  },
  workers: {
    path: '/x',
    states: {
      'a task and no worker': (coord) => coord.workers('/x').submit(1),
      'a named task and no worker': (coord) => coord.workers('/x').submit(1, { id: 'one' }),
      'a named task below a changed ACL': async (coord) => {
        await coord.workers('/x').submit(1, { id: 'one' })
        for (const path of ['/x', '/x/tasks']) await coord.setAcl(path, acl)
      },
      'partitions and no worker': (coord) => coord.workers('/x').partition({ a: 1 }),
      "an application's node named entities": async (coord) => {
        await coord.workers('/x').partition({ a: 1 })
        await coord.workers('/x').work(untilAborted)
        await coord.create('/x/entities')
      },
      'only a worker': (coord) => coord.workers('/x').work(() => {}),
      'a running task': async (coord) => {
        await coord.workers('/x').work(untilAborted)
        await coord.workers('/x').submit(1)
      },
    },
  },
  service: {
    path: '/services/x',
    states: { 'an instance': (coord) => coord.services.register('x', { address: '10.0.0.1', port: 80 }) },
  },
  configuration: {
    path: '/x',
    states: {
      'a revision': async (coord) => (await coord.treeCache('/x')).publish({ record: 1, taken: 2 }),
      'only a rollout': async (coord) => (await coord.treeCache('/x')).rollOut({ colour: 1 }, { percent: 10 }),
    },
  },
}

const ownNodes: Record<string, Arrange> = {
  'taken and delayed': plant('/app/mail/taken', '/app/post/delayed/1', '/app/shop/items/1', '/app/shop/taken/1'),
  record: plant('/app/report/record', '/app/schedule/monday/record'),
  'nodes below jobs': plant(
    '/app/jobs/export/items',
    '/app/jobs/a/failed/1',
    '/app/jobs/b/paused',
    '/app/jobs/c/steps/1',
  ),
  'tasks and inbox': plant('/app/ann/tasks/t-1', '/app/ann/tasks/k-1', `/app/ann/inbox/${hex}`, '/app/db/partition'),
  'records that have a key': (coord) => coord.create('/app/jobs/export/items/1', { key: hex }, { parents: true }),
  'a protected inbox': async (coord) => {
    await plant(`/app/ann/inbox/${hex}`, `/app/bob/inbox/${hex}/body`)(coord)
    for (const user of ['ann', 'bob']) await coord.setAcl(`/app/${user}/inbox`, acl)
  },
  'an inbox beside workers': plant(`/app/inbox/${hex}/body`, '/app/workers/ann'),
  'a node below services': plant(`/app/services/billing/${hex}`),
  entities: plant('/app/model/entities/user', '/app/model/tasks/k-95'),
  'a history': plant('/app/shell/.history', '/app/web/.rollout'),
  'a resized image': plant('/app/image', '/app/image/resized'),
  'locks with the names of folders': (coord) =>
    coord.lockAll(['/app/mail/taken', '/app/report/record', '/app/jobs/export/items', '/app/ann/tasks']),
}

describe('the layouts of recipes', () => {
  const folder = folderFor('each')
  const start = (): Promise<Json> => joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'json' })

  /** Returns `KIND PATH` for each recipe, after checking that all readers agree. */
  async function recognized(coord: Json): Promise<string[]> {
    const search = async (context: Parameters<typeof findWork>[0]): Promise<string[]> => {
      const found: string[] = []
      for await (const { kind, path } of findWork(context, '/')) found.push(`${kind} ${path}`)
      return found.sort()
    }
    const replica = localContext(coord.operating)
    const found = await search(replica)
    assert.deepEqual(await search({ session: coord.recipeContext().session }), found, 'a client')
    assert.equal(
      (await allJobs(replica)).length,
      found.filter((line) => line.startsWith('jobs ')).length,
      'the metrics',
    )
    await coord.exportSnapshot(folder.at('backup'))
    const backup = await Backup.read(folder.at('backup'), [])
    const units: string[] = []
    const open = ['/']
    for (const path of open) {
      const place = backup.placeOf(path)
      const kind = workKinds.find((one) => listedLayouts[one].listing.noun === place?.layout.listing?.noun)
      if (place?.root === path && kind !== undefined) units.push(`${kind} ${path}`)
      for (const [name] of backup.node(path).parentsBelow()) open.push(`${path === '/' ? '' : path}/${name}`)
    }
    const isUnit = (line: string): boolean => listedLayouts[line.split(' ')[0] as WorkKind].unit !== undefined
    assert.deepEqual(units.sort(), found.filter(isUnit), 'a backup')
    return found
  }

  for (const [kind, { path, states }] of Object.entries(recipes))
    for (const [state, arrange] of Object.entries(states))
      it(`recognize ${kind} with ${state}, also after a restore`, async () => {
        await using coord = await start()
        await arrange(coord)
        assert.deepEqual(await recognized(coord), [`${kind} ${path}`])
        if (/only a worker|an instance/.test(state)) return
        await using target = await start()
        const said = await runCli(['import', folder.at('backup'), path], { COORD_PEERS: target.member.address })
        assert.equal(said.code, 0, said.text)
        assert.deepEqual(await recognized(target), [`${kind} ${path}`])
      })

  for (const [title, arrange] of Object.entries(ownNodes))
    it(`leave an application's nodes alone: ${title}`, async () => {
      await using coord = await start()
      await arrange(coord)
      assert.deepEqual(await recognized(coord), [])
    })

  it('recognize the queues in a folder named inbox', async () => {
    await using coord = await start()
    await coord.queue(`/app/inbox/${hex}`).put(1)
    assert.deepEqual(await recognized(coord), [`queue /app/inbox/${hex}`])
  })

  it("let a restore rewind an application's nodes that have the paths of a schedule and a claim", async () => {
    await using coord = await start()
    const [monday, tuesday] = ['/app/schedule/monday/record', '/app/schedule/tuesday/record']
    const claims = coord.keyValue('claims')
    await Promise.all([plant(monday)(coord), claims.set('ann', 'open', { ttlMs: 3_600_000 })])
    await coord.exportSnapshot(folder.at('backup'))
    await Promise.all([coord.setData(monday, 'wrong'), claims.set('ann', 'wrong', { ttlMs: 3_600_000 })])
    await plant(tuesday)(coord)
    await (await startSchedule(coord))[Symbol.asyncDispose]()
    const said = await runCli(['import', folder.at('backup'), '/', '--delete'], { COORD_PEERS: coord.member.address })
    assert.equal(said.code, 0, said.text)
    assert.deepEqual(
      [(await coord.getData(monday)).data, await claims.get('ann'), await coord.exists(tuesday)],
      [{ name: 'own' }, 'open', undefined],
    )
    assert.deepEqual(await recognized(coord), ['schedule /schedule/x'])
  })

  it("let a restore recover an application's emptied inbox, which resembles that of an idle task list", async () => {
    await using coord = await start()
    await plant('/ann/inbox/1', '/ann/tasks/1')(coord)
    for (const path of ['/ann/inbox/1', '/ann/tasks/1']) await coord.delete(path)
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/ann', { recursive: true })
    const said = await runCli(['import', folder.at('backup'), '/ann'], { COORD_PEERS: coord.member.address })
    assert.deepEqual((await coord.getChildren('/ann')).children.sort(), ['inbox', 'tasks'], said.text)
  })

  async function restoreWithDelete(coord: Json): Promise<void> {
    const said = await runCli(['import', folder.at('backup'), '/', '--delete'], { COORD_PEERS: coord.member.address })
    assert.equal(said.code, 0, said.text)
  }

  for (const emptied of ['inbox', 'failed'])
    it(`let --delete empty an application's inbox, if its tasks and ${emptied} resembled an idle task list`, async () => {
      await using coord = await start()
      const paths = [`/ann/${emptied}/1`, '/ann/tasks/1']
      await plant(...paths)(coord)
      for (const path of paths) await coord.delete(path)
      await coord.exportSnapshot(folder.at('backup'))
      await plant('/ann/inbox/2/body', `/ann/inbox/${hex}`)(coord)
      await restoreWithDelete(coord)
      assert.equal(await coord.getAllChildrenNumber('/ann'), 2)
    })

  for (const other of ['taken', 'failed'])
    it(`let --delete empty an application's folders items and ${other}, which were empty in the backup`, async () => {
      await using coord = await start()
      const paths = ['/shop/items/1', `/shop/${other}/1`]
      await plant(...paths)(coord)
      for (const path of paths) await coord.delete(path)
      await coord.exportSnapshot(folder.at('backup'))
      await plant(...paths)(coord)
      await restoreWithDelete(coord)
      assert.equal(await coord.getAllChildrenNumber('/shop'), 2)
    })

  const running =
    (add: Arrange): Arrange =>
    async (coord) => {
      let hasStarted = false
      await coord.workers('/x').work((task, run) => {
        hasStarted = true
        return untilAborted(task, run)
      })
      await add(coord)
      await until('the task runs', () => hasStarted)
    }
  const runTask = running((coord) => coord.workers('/x').submit(1))

  /** The state at the time of the backup, and the workers that have started since. */
  const laterWorkers: Record<string, readonly [before: Arrange, since: Arrange]> = {
    "only a former worker's inbox": [
      async (coord) => {
        await coord.create('/x')
        await coord.create('/x/inbox', undefined, { mode: 'container' })
        await coord.create(`/x/inbox/${hex}`)
      },
      runTask,
    ],
    'no task list, whose folders have their own ACL': [
      plant('/app'),
      async (coord) => {
        await runTask(coord)
        for (const name of ['tasks', 'inbox', 'workers']) await coord.setAcl(`/x/${name}`, acl)
      },
    ],
    'no partitions': [plant('/app'), running((coord) => coord.workers('/x').partition({ a: 1 }))],
  }

  for (const [title, [before, since]] of Object.entries(laterWorkers))
    it(`let --delete keep the nodes of live workers if the backup has ${title}`, async () => {
      await using coord = await start()
      await before(coord)
      await coord.exportSnapshot(folder.at('backup'))
      await since(coord)
      const nodes = async (): Promise<unknown[]> => {
        const [worker] = (await coord.getChildren('/x/workers')).children
        const parents = ['/x', '/x/tasks', `/x/inbox/${worker}`]
        return [worker, ...(await Promise.all(parents.map(async (path) => (await coord.getChildren(path)).children)))]
      }
      const expected = await nodes()
      await restoreWithDelete(coord)
      assert.deepEqual(await nodes(), expected)
    })

  for (const hasOwnAcl of [false, true])
    it(`let --delete keep a paused job queue with a live worker${hasOwnAcl ? ' and changed ACLs' : ''}, which the backup lacks`, async () => {
      await using coord = await start()
      await coord.exportSnapshot(folder.at('backup'))
      const jobs = coord.jobs('x')
      let hasStarted = false
      await jobs.work((value, run) => {
        hasStarted = true
        return untilAborted(value, run)
      })
      await jobs.submit(1, { id: 'running' })
      await until('the job runs', () => hasStarted)
      await jobs.pause()
      await jobs.submit(2, { id: 'held' })
      const folders = async (): Promise<string[]> => (await coord.getChildren('/jobs/x')).children
      const expected = await folders()
      if (hasOwnAcl) for (const name of expected) await coord.setAcl(`/jobs/x/${name}`, acl)
      await restoreWithDelete(coord)
      assert.deepEqual([await folders(), await jobs.counts()], [expected, { waiting: 1, running: 1, failed: 0 }])
    })

  it('let --delete keep the inbox of a worker that registers after the folder was found unused', async () => {
    await using coord = await start()
    await coord.exportSnapshot(folder.at('backup'))
    await coord.create(`/x/inbox/${hex}`, undefined, { parents: true })
    // Load the class as the CLI does. Under mocha, a static import can yield a second copy.
    const { RestoreRules } = await import('../../../../adapters/cli/restore/rules.ts')
    const passes = new Set<unknown>()
    let inbox: string | undefined
    using _ = replaced(
      RestoreRules.prototype,
      'mayDelete',
      (mayDelete) =>
        async function (this: unknown, target) {
          const isUnused = await mayDelete.call(this, target)
          // The first pass only checks.
          if (target === '/x/inbox' && passes.add(this).size === 2) {
            assert.ok(isUnused)
            await runTask(coord)
            inbox = `/x/inbox/${(await coord.getChildren('/x/workers')).children[0]}`
          }
          return isUnused
        },
    )
    await restoreWithDelete(coord)
    assert.equal((await coord.exists(inbox ?? assert.fail('no worker has registered')))?.numChildren, 1)
  })

  it('recognize a drained queue whose folders are persistent, as those of 0.1.0 are', async () => {
    await using coord = await start()
    for (const path of ['/x/items', '/x/taken']) await coord.create(path, undefined, { parents: true })
    assert.deepEqual(await recognized(coord), [])
    await coord.queue('/x').remove(await coord.queue('/x').put(1))
    assert.deepEqual(await recognized(coord), ['queue /x'])
  })

  it('recognize a job queue whose jobs the session may not read', async () => {
    await using coord = await start()
    await coord.jobs('x').submit(1, { id: 'secret' })
    await coord.setAcl('/jobs/x/items/secret', [{ scheme: 'ip', id: '192.0.2.1', permissions: 'cdrwa' }])
    assert.equal(await kindAt(nodesOf({ session: coord.recipeContext().session }), '/jobs/x'), 'jobs')
  })

  it('let the CLI list a task list without a worker, and no node of the application', async () => {
    await using coord = await start()
    await plant('/app/mail/taken', '/app/report/record', '/app/jobs/export/items')(coord)
    await coord.workers('/imports').submit(1)
    const cli = (...words: string[]) => runCli(words, { COORD_PEERS: coord.member.address })
    for (const command of ['queues', 'schedules', 'jobs']) assert.doesNotMatch((await cli(command)).text, /\/app/)
    assert.match((await cli('workers')).text, /\/imports: 1 task is waiting, but there are no workers/)
    assert.match((await cli('jobs', '/app/jobs/export')).text, /there is no job queue/)
  })

  for (const release of releases)
    it(`recognize the recipes that ${release} has stored`, async () => {
      const snapshot = new URL(`../../../released/${release}/ensemble.snapshot.gz`, import.meta.url)
      writeFileSync(folder.at('released'), gunzipSync(readFileSync(snapshot)))
      await using coord = await joinEnsemble({ restoreFrom: folder.at('released'), valueEncoding: 'json' })
      await coord.addAuth('digest', 'tenant:a password')
      const expected = ['queue /mails', 'queue /urgent', 'workers /tasks']
      for (const [kind, parent] of Object.entries({ jobs: '/jobs', schedule: '/schedule' }))
        for (const name of (await coord.exists(parent)) ? (await coord.getChildren(parent)).children : [])
          expected.push(`${kind} ${parent}/${name}`)
      assert.equal(expected.includes('jobs /jobs/early'), releasesSince('0.2.0-alpha.2').includes(release))
      const found = await recognized(coord)
      assert.deepEqual(
        expected.filter((line) => !found.includes(line)),
        [],
      )
    })

  it('exist for every family of recipes', async () => {
    const root = new URL('../../../../lib/recipes/', import.meta.url)
    const families = readdirSync(root, { withFileTypes: true }).filter((entry) => entry.isDirectory())
    const table = readFileSync(new URL('../overviews/layouts.ts', root), 'utf8')
    for (const { name } of families) assert.ok(table.includes(`/recipes/${name}/layout.ts'`), `${name} has no layout`)
    assert.ok(
      allLayouts.every(({ root, unit }) => unit === undefined || root !== undefined),
      'a unit needs a root',
    )
  })
})
