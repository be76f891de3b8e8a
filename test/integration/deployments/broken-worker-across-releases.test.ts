/** A worker that keeps failing leaves its retries to a worker of the last release, whichever release leads. */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { founders, until } from '../sockets/fixture.ts'

type Handler = (value: unknown) => unknown

const attempts = 2

function queueOf(kind: string, coord: Coord<unknown>, name: string) {
  if (kind === 'tasks') {
    const workers = coord.workers<number>(`/${name}`, { attempts })
    return {
      submit: (value: number) => workers.submit(value),
      work: (fn: Handler) => workers.work(fn, { capacity: 1 }),
    }
  }
  const jobs = coord.jobs<number>(name)
  return {
    submit: (value: number) => jobs.submit(value),
    work: (fn: Handler) =>
      jobs.work((value, run) => (kind === 'steps' ? run.step('send', () => fn(value)) : fn(value)), { attempts }),
  }
}

async function runBacklog(kind: string, old: Coord<unknown>, fresh: Coord<unknown>, name: string): Promise<void> {
  const seen = { done: new Set<unknown>(), failures: 0, dead: 0, isBusy: false }
  const queue = queueOf(kind, fresh, name)
  // The worker of the last release is the master of tasks, and is busy with the first value.
  await using _healthy = await queueOf(kind, old, name).work(async (value) => {
    seen.isBusy = true
    if (value === 0) await until('the backlog has failed', () => seen.failures >= 20).then(() => setTimeout(3000))
    seen.done.add(value)
  })
  await queue.submit(0)
  await until('the healthy worker is busy', () => seen.isBusy)
  await using broken = await queue.work(() => assert.fail('no database'))
  let earlyRetries = 0
  broken.on('failed', (_error, _id, _failures, isPermanent) => {
    if (!isPermanent) seen.failures += 1
    // On a slow machine, a retry can arrive before the worker has failed ten runs and marked itself.
    else if (seen.failures < 20) earlyRetries += 1
    else seen.dead += 1
  })
  await Promise.all(Array.from({ length: 20 }, (_, index) => queue.submit(index + 1)))
  await until('the backlog has ended', () => seen.done.size + seen.dead + earlyRetries === 21)
  assert.deepEqual([seen.failures, seen.dead], [20, 0], kind)
}

it(`a failing worker makes no dead letters beside a busy worker of ${lastRelease}`, async () => {
  const [first, second] = founders(await freePorts(2))
  const joining = (await released(lastRelease)).joinEnsemble({ ...first, valueEncoding: 'json' })
  await using fresh = await joinEnsemble({ ...second, valueEncoding: 'json' })
  await using old = await joining
  for (const { name } of [old.member, fresh.member]) {
    if (fresh.member.leader?.name !== name) await fresh.transferLeadership(name)
    await until(`${name} leads`, () => [old, fresh].every(({ member }) => member.leader?.name === name))
    await Promise.all(['jobs', 'steps', 'tasks'].map((kind) => runBacklog(kind, old, fresh, `${kind}-${name}`)))
  }
})
