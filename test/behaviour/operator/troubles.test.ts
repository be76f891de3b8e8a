/** A broken recipe shows the same trouble on the overview, in its list, in the CLI and in the metrics, until its repair. */

import assert from 'node:assert/strict'
import type { Invocation, Run } from '../../../adapters/cli/command.ts'
import { jobs } from '../../../adapters/cli/commands/jobs.ts'
import * as commands from '../../../adapters/cli/commands/work.ts'
import { troublesOf } from '../../../adapters/operator/browser/troubles.ts'
import { CREATOR_ALL_ACL } from '../../../lib/index.ts'
import { Operator, operatorCallOf, type Troubled, type WorkKind, workKinds } from '../../../lib/operator/index.ts'
import { describeRecipe } from '../../../lib/overviews/descriptions.ts'
import { localContext } from '../../../lib/overviews/local-context.ts'
import { sleep } from '../../../lib/system/sleep.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { cases, type Scene } from './trouble-cases.ts'

const views = {
  jobs: [jobs, 'jobs', 'jobs'],
  queue: [commands.queues, 'queues', 'queues'],
  schedule: [commands.schedules, 'schedules', 'schedules'],
  workers: [commands.workers, 'workers', 'workers'],
  entities: [commands.entities, 'entities', 'entities'],
  service: [commands.services, 'services', 'services'],
  configuration: [commands.config, 'configuration', 'configurations'],
} as const satisfies Record<WorkKind, readonly [command: Run, view: string, list: string]>

/** Runs a command of the CLI on the virtual clock, so without its sockets. */
async function cli({ coord }: Scene, command: Run, args: string[] = [], flags: object = {}) {
  const call = operatorCallOf(coord) as (...all: unknown[]) => unknown
  const said = { out: [] as string[], notes: [] as string[] }
  const ensemble = {
    bestToRead: async () => ({ address: 'member', at: coord.operating.clock.wallNow() }),
    requestWithin: (_ms: number, _address: string, ...all: unknown[]) => call(...all),
  }
  const [print, note] = [said.out, said.notes].map((lines) => (line: string) => lines.push(line))
  await command({ args, flags, ensemble, json: false, print, note } as unknown as Invocation)
  return said
}

/** Returns the troubles of one kind of recipe, as each place words them. */
async function shown(scene: Scene, kind: WorkKind): Promise<Record<string, string[]>> {
  const { operator } = scene
  const [command, view, list] = views[kind]
  const overview = troublesOf(await operator.work({ limit: 1 })).filter((trouble) => trouble.view === view)
  const rows: readonly Troubled[] =
    kind === 'jobs'
      ? await operator.jobs()
      : (await operator.work({ limit: 3, page: { kind, from: 0, limit: 9 } }))[list]
  const { notes } = await cli(scene, command)
  return {
    overview: overview.map(({ text }) => text),
    list: rows.flatMap(({ troubles = assert.fail() }) => troubles.map(({ text }) => text)),
    CLI: notes.flatMap((line) => /^\S+: (.*)/.exec(line)?.[1] ?? []),
  }
}

const measured = async ({ operator }: Scene): Promise<string[] | undefined> =>
  (await operator.ensembleWork('', true)).troubles?.map(({ recipe, kind }) => `${recipe} ${kind}`)

function play(size: 1 | 3, script: (scene: Scene) => Promise<void>): Promise<unknown> {
  return warningsDuring(async () => {
    await using ensemble = await createTestEnsemble({ size: size as 3, seed: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const other = ensemble.coords.at(1) ?? coord
    let current = other
    const scene: Scene = {
      coord,
      other,
      operator: new Operator(coord),
      crash: () => ensemble.crash(current),
      restart: async () => (current = await ensemble.restart(current)),
      sleep: (ms) => sleep(coord.operating.clock, ms),
    }
    await ensemble.until(script(scene), 2 * 3_600_000)
  })
}

describe('a broken recipe @slow', () => {
  for (const kind of workKinds) {
    it(`of the kind ${kind} has cases`, () => assert.notDeepEqual(Object.keys(cases[kind] ?? {}), []))

    for (const [title, { arrange, text, ofGroup, crashes, ...expected }] of Object.entries(cases[kind] ?? {}))
      it(`shows its trouble until the repair: ${kind} with ${title}`, () =>
        play(crashes ? 3 : 1, async (scene) => {
          const repair = await arrange(scene)
          await scene.sleep(700)
          for (const [place, texts] of Object.entries(await shown(scene, kind)))
            assert.ok(
              texts.some((one) => text.test(one)),
              `${place}: ${JSON.stringify(texts)}`,
            )
          assert.ok((await measured(scene))?.includes(`${kind} ${expected.kind}`), 'the metrics')
          const groups = async (trouble: string) =>
            (await cli(scene, jobs, ['x'], { groups: true, trouble })).out.join()
          if (ofGroup !== undefined) {
            const [group] = (await scene.operator.jobsNamed('x', { group: 'acme' })).groups ?? []
            assert.match(group?.troubles[0]?.text ?? '', ofGroup)
            assert.match(await groups(expected.kind), /acme/)
            assert.equal(await groups('unattended'), '')
          }

          await repair()
          await scene.sleep(40_700)
          assert.deepEqual(await shown(scene, kind), { overview: [], list: [], CLI: [] })
          assert.deepEqual(await measured(scene), [])
        }))
  }
})

describe('a healthy application @slow', () => {
  it('has no trouble at any moment', () =>
    play(1, async (scene) => {
      const { coord } = scene
      const mails = coord.jobs('mails')
      await mails.setLimits({ ratePerGroup: { limit: 100, perMs: 1000 } })
      await mails.work((value, run) => (value === 'nap' ? run.sleep('nap', 60_000) : scene.sleep(900)), { capacity: 4 })
      for (let count = 0; count < 20; count += 1) await mails.submit(1, { group: `g${count % 2}`, orderKey: 'a' })
      for (const value of ['nap', 1]) await mails.submit(value, { group: 'workflows', orderKey: 'a' })
      await mails.submit(1, { group: 'later', delayMs: 3_600_000 })
      mails.schedule('report', { everyMs: 3000 }, 1)
      coord.schedule('backup', { everyMs: 3000 }, () => scene.sleep(900))
      await coord.queue('/parcels').put(1, { delayMs: 3_600_000 })
      await coord.workers('/shards').work((_, { signal }) => sleep(coord.operating.clock, 1e9, signal))
      await coord.workers('/shards').partition({ europe: 1 })
      const load = (key: string) => (key === 'unknown' ? assert.fail('no such room') : key)
      const rooms = await coord.entities('/rooms', { address: 'a', load, unload: String })
      await coord.entities('/rooms', { address: 'b', load, unload: String })
      await (await coord.lock('/app/services/billing')).release()
      await (await coord.treeCache('/flags')).rollOut({ colour: 1 }, { percent: 10 })
      let instance = await coord.services.register('api', { address: '127.0.0.1', port: 1 })
      for (let round = 0; round < 40; round += 1) {
        await scene.sleep(1100)
        for (const key of ['unknown', ...Array.from({ length: 9 }, (_, index) => `${round} ${index}`)])
          await rooms.use(key, String).catch(() => {})
        const next = await coord.services.register('api', { address: '127.0.0.1', port: 2 + round })
        await instance.close()
        instance = next
        assert.deepEqual(troublesOf(await scene.operator.work()), [])
      }
    }))
})

describe('a service that has lost its last instance @slow', () => {
  it('fails the command that names it, as scripts expect', () =>
    play(1, async (scene) => {
      await (await scene.coord.services.register('api', { address: '127.0.0.1', port: 1 })).close()
      await assert.rejects(cli(scene, commands.services, ['api']), {
        code: 'COORD_NO_NODE',
        message: /the service at \/services\/api has no instances/,
      })
    }))
})

describe('a long job @slow', () => {
  it('is no trouble because another job is delayed', () =>
    play(1, async ({ coord, operator, sleep }) => {
      await coord.jobs('x').work(() => sleep(1_200_000))
      await coord.jobs('x').submit(1)
      await coord.jobs('x').submit(2, { delayMs: 86_400_000 })
      await sleep(700_000)
      assert.deepEqual(troublesOf(await operator.work()), [])
    }))
})

describe('the error of a repeating job @slow', () => {
  for (const attempts of [1, 20])
    it(`stays behind the job's ACL (attempts: ${attempts})`, () =>
      play(1, async ({ coord, operator, sleep }) => {
        await coord.addAuth('digest', 'payroll:a password')
        await coord.create('/jobs/x', undefined, { parents: true })
        await coord.create('/jobs/x/items', undefined, { acl: CREATOR_ALL_ACL })
        await coord.jobs('x').work(() => assert.fail('salary of Ann'), { attempts })
        coord.jobs('x').schedule('report', { everyMs: 5000 }, 1)
        await sleep(22_000)
        const { data } = await coord.getData('/jobs/x/schedules/report/record')
        assert.doesNotMatch(JSON.stringify(data), /salary/)
        const [trouble] = (await operator.work()).schedules[0]?.troubles ?? []
        assert.match(trouble?.text ?? '', /^the last [3-5] runs failed: .*salary of Ann/)
      }))
})

describe('the troubles of a large queue @slow', () => {
  it('cost the same reads at any size, and name a stopped group that sorts last', () =>
    play(1, async ({ coord, operator }) => {
      const hooks = coord.jobs('hooks')
      await hooks.work(() => {})
      await hooks.group('zeta').pause()
      const { operating } = coord
      let reads = 0
      const counted =
        <A, R>(read: (argument: A) => R) =>
        (argument: A): R => {
          reads += 1
          return read(argument)
        }
      const context = localContext({
        ...operating,
        node: counted(operating.node.bind(operating)),
        jobIndex: counted(operating.jobIndex.bind(operating)),
      })
      const costs: number[] = []
      for (const groups of [100, 500]) {
        const numbers = Array.from({ length: groups }, (_, index) => `${index}`.padStart(4, '0'))
        await Promise.all(numbers.map((number) => hooks.submit(1, { group: `g${number}`, delayMs: 3_600_000 })))
        reads = 0
        assert.match(
          (await describeRecipe(context, 'jobs', '/jobs/hooks', 1)).troubles[0]?.text ?? '',
          /^1 group is paused: zeta /,
        )
        costs.push(reads)
      }
      assert.ok((costs[0] as number) > 0 && (costs[1] as number) < 1.5 * (costs[0] as number), costs.join())
      const found = await operator.jobGroups('hooks', { trouble: 'any' })
      assert.deepEqual(
        found.groups.map(({ name }) => name),
        ['zeta'],
      )
    }))
})

describe('the real state @slow', () => {
  it('of a repeating job is that of its jobs', () =>
    play(1, async ({ coord, operator, sleep }) => {
      const worker = await coord.jobs('x').work(() => {})
      const schedule = coord.jobs('x').schedule('report', { everyMs: 10_000 }, 1)
      const fired = () => new Promise((resolve) => schedule.once('fired', resolve)).then(() => sleep(500))
      await fired()
      await worker.close()
      await fired()
      await fired()
      const describe = async () => (await operator.work()).schedules[0] ?? assert.fail()
      const states = async () => (await describe()).firings.map(({ state }) => state)
      assert.deepEqual(await states(), ['done', 'replaced', 'waiting'])
      assert.deepEqual((await describe()).job, { queue: 'x', id: 'report' })
      await coord.jobs('x').work(() => sleep(2000).then(() => assert.fail('no disk')))
      await sleep(500)
      assert.deepEqual(await states(), ['done', 'replaced', 'running'])
      await sleep(2000)
      assert.deepEqual(await states(), ['done', 'replaced', 'retrying'])
      await coord.jobs('x').job('report').cancel()
      assert.deepEqual(await states(), ['done', 'replaced', 'ended'])
    }))

  for (const [what, result, state] of [
    ['nothing', undefined, 'done'],
    ['a value', 'sent', 'ended'],
  ])
    it(`of a repeating job that returns ${what} is ${state} after more than a minute`, () =>
      play(1, async ({ coord, operator, sleep }) => {
        await coord.jobs('x').work(() => result)
        const schedule = coord.jobs('x').schedule('report', { everyMs: 90_000 }, 1)
        for (const _ of [1, 2]) await new Promise((resolve) => schedule.once('fired', resolve))
        await sleep(80_000)
        const states = (await operator.work()).schedules[0]?.firings.map((firing) => firing.state)
        assert.deepEqual(states, [state, state])
        assert.equal((await coord.exists('/jobs/x/ended'))?.numChildren ?? 0, Number(state === 'done'))
      }))

  it('of a step is running in its second attempt, and ended once its workflow has failed', () =>
    play(1, async ({ coord, operator, sleep }) => {
      let attempts = 0
      const charge = () => (++attempts === 1 ? assert.fail('declined') : sleep(10_000))
      await coord.jobs('x').work(
        async (_, run) => {
          await Promise.race([run.sleep('nap', 3_600_000), run.step('charge', charge, { attempts: 2 })])
          assert.fail('no stock')
        },
        { attempts: 2 },
      )
      await coord.jobs('x').submit(1, { id: 'order' })
      const states = async () => (await operator.job('x', 'order')).steps?.map(({ name, state }) => `${name} ${state}`)
      await sleep(300)
      assert.deepEqual((await states())?.sort(), ['charge waiting', 'nap waiting'])
      await sleep(5000)
      assert.deepEqual((await states())?.sort(), ['charge running', 'nap waiting'])
      await sleep(20_000)
      assert.deepEqual((await states())?.sort(), ['charge done', 'nap ended'])
    }))

  it('of an attempt has its own process, and the job has its first error even after many attempts', () =>
    play(3, async ({ coord, other, operator, sleep }) => {
      let count = 0
      const run = () => assert.fail(++count === 1 ? 'first' : 'again')
      for (const member of [coord, other]) await member.jobs('x').work(run, { attempts: 8 })
      const job = await coord.jobs('x').submit(1, { id: 'mail' })
      while (count < 3) await sleep(500)
      await sleep(500)
      const { attempts } = await operator.job('x', 'mail')
      assert.deepEqual(
        attempts.map(({ first, last }) => `${first}-${last}`),
        ['1-1', '2-2', '3-3'],
      )
      assert.notEqual(attempts[1]?.member, attempts[2]?.member)
      await job.result().catch(() => {})
      assert.deepEqual(
        (await job.status())?.errors.map(
          ({ first, last, error }) => `${first}-${last} ${/first|again/.exec(error)?.[0]}`,
        ),
        ['1-1 first', '2-8 again'],
      )
    }))
})
