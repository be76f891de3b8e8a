/** An application that keeps most recipes busy, and tolerates every error that a changed node can explain. */
import type { Coord } from '../../../lib/index.ts'
import type { Random } from '../../../lib/testing/random.ts'

/** The state that all processes of a run share. */
export interface Scene {
  readonly random: Random
  readonly sleep: (ms: number) => Promise<unknown>
  readonly onError: (error: unknown) => void
  /** What the processes have observed: firings of schedules, and messages. */
  readonly observed: Set<string>
  /** Nodes of other recipes, which the application sometimes uses as a recipe's path. */
  readonly borrowedPaths: string[]
  isBusy: boolean
}

export interface Application {
  readonly coord: Coord
  /** Resolves, once all recipes have started, with a function that reads their views. */
  readonly views: Promise<() => { instances: number; members: number; cached: unknown; isLeader: boolean }>
  readonly stop: () => void
}

const nothing = (): void => {}

function startWorker(coord: Coord, name: string, scene: Scene): Promise<unknown> {
  const { random, observed } = scene
  const jobs = coord.jobs(name)
  return jobs.work(
    async (depth, run) => {
      run.retryInMs = 100
      if (depth === 'repeating job') observed.add(depth)
      if (typeof depth !== 'number') return
      const mayFail = (): string => {
        if (scene.isBusy && random.chance(0.25)) throw new Error('try again')
        return 'x'.repeat(random.pick([0, 400, 800]))
      }
      await run.step('one', mayFail, { attempts: 2 })
      if (depth > 0)
        await Promise.allSettled([
          run.child('c', coord.jobs(depth === 1 ? 'a' : 'b'), depth - 1),
          run.child('d', jobs, 0, { delayMs: 50 }),
        ])
      await Promise.race([run.waitFor('go'), run.sleep('s', 300)])
      if (scene.isBusy && random.chance(0.1))
        await run.step('again', ({ signal }) => jobs.submit(0, { id: run.id, replace: true, signal }).then(nothing))
    },
    { capacity: 3, attempts: 3, runningMaxPerGroup: 2 },
  )
}

function actionsOf(coord: Coord, { random, sleep, borrowedPaths }: Scene): (() => Promise<unknown>)[] {
  const briefly = (): { signal: AbortSignal } => {
    const controller = new AbortController()
    void sleep(1500).then(() => controller.abort())
    return { signal: controller.signal }
  }
  const path = (own: string): string =>
    borrowedPaths.length > 0 && random.chance(0.3) ? random.pick(borrowedPaths) : own
  const key = (): string => `k${random.between(0, 5)}`
  const jobs = () => coord.jobs(random.pick(['a', 'b']))
  const submission = () =>
    random.pick([
      {},
      { id: key() },
      { id: key(), replace: true },
      { id: key(), idKeptMs: 500, keptMs: 300 },
      { group: key(), delayMs: 300 },
    ])
  const store = coord.keyValue('store')
  return [
    () => jobs().submit(random.between(0, 2), submission()),
    async () => (await jobs().submit(1)).result(briefly()),
    () => jobs().job(key())[random.pick(['cancel', 'retry', 'status', 'steps'] as const)](),
    () => jobs().job(key()).send('go'),
    () => jobs().list(random.pick(['waiting', 'running', 'done', 'failed'] as const)),
    async () => {
      const queue = coord.queue(path('/queue'))
      await queue.put(1, { delayMs: random.pick([0, 100]) })
      await (await queue.take(briefly()))[random.pick(['done', 'done', 'release'] as const)]()
    },
    () => coord.withLock(path('/locks/l'), () => sleep(10), briefly()),
    async () => (await coord.semaphore(path('/pool'), 2).acquire(briefly())).release(),
    () => store[random.pick(['set', 'add'] as const)](key(), 1, random.pick([{}, { ttlMs: 400 }])),
    () => (random.chance(0.7) ? store.delete(key()) : store.clear()),
    () => coord.rateLimit('r', { limit: 2, perMs: 600 })[random.pick(['tryTake', 'giveBack', 'reset'] as const)](key()),
    () => coord.topic(path(`/topics/${key()}`)).publish(1),
    () => coord.counter(path('/counter')).add(1),
    () => coord.workers('/tasks').submit(1),
    () => coord.claim(key(), { keptMs: 400 }),
    () => coord.create(`/config/${key()}`, 1, { parents: true }),
  ]
}

export function startApplication(coord: Coord, scene: Scene): Application {
  const { random, sleep, onError, observed } = scene
  const { name } = coord.member
  let isUp = true
  const retry = async <T>(start: () => Promise<T>): Promise<T> => {
    for (; isUp; await sleep(500)) {
      const started = await start().catch(onError)
      if (started !== undefined) return started
    }
    return new Promise(nothing)
  }
  const act = async (): Promise<void> => {
    const actions = actionsOf(coord, scene)
    for (; scene.isBusy && isUp; await sleep(random.between(0, 60))) await random.pick(actions)().catch(onError)
  }

  coord.schedule('tick', { everyMs: 500 }, () => observed.add('schedule'))
  coord.jobs('a').schedule('repeat', { everyMs: 700 }, 'repeating job')
  const singleton = coord.singleton('one', nothing)
  const views = Promise.all([
    retry(() => coord.services.watch('api')),
    retry(() => coord.group('/group').join(name)),
    retry(() => coord.treeCache('/config')),
    retry(() => coord.services.register('api', { address: name, port: 1 })),
    retry(() =>
      coord.topic('/topics').subscribe((text) => observed.add(`${name} ${text}`), { recursive: true, onGap: nothing }),
    ),
    retry(() => coord.workers('/tasks').work(() => sleep(20), { capacity: 2 })),
    retry(() => startWorker(coord, 'a', scene)),
    retry(() => startWorker(coord, 'b', scene)),
  ]).then(([service, group, cache]) => () => ({
    instances: service.instances.length,
    members: group.size,
    cached: cache.get('last'),
    isLeader: singleton.isLeader,
  }))
  void Promise.all([act(), act()])
  return {
    coord,
    views,
    stop: () => {
      isUp = false
    },
  }
}
