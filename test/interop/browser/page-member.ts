/** An application process that serves the dashboard on its own port and runs tasks sent by its parent. */
import { createServer } from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { operatorPage, serveOperatorPage } from 'embedded-coord/adapters/operator'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { operatorCallOf } from '../../../lib/operator/index.ts'
import { giveUp } from '../../behaviour/operator/many-jobs.ts'
import { listenOn } from '../../support/loopback.ts'
import { openShop } from './shop.ts'

/** The first message that the process sends to its parent. */
export interface PageMember {
  readonly name: string
  readonly port: number
  readonly peers: readonly string[]
}

export type Task =
  | { readonly type: 'create'; readonly path: string; readonly text?: string; readonly count?: number }
  | { readonly type: 'lock' | 'singleton'; readonly path: string }
  /** Acquires `count` locks below `path`. */
  | { readonly type: 'locks'; readonly path: string; readonly count: number }
  /**
   * Creates a dead letter with the error `text`, or `count` dead letters with values from 0. No worker remains for
   * them.
   */
  | { readonly type: 'fail'; readonly name: string; readonly text: string; readonly count?: number }
  /** Submits one job. With `perform`, the process also starts the job and never finishes it. */
  | { readonly type: 'submit' | 'perform'; readonly name: string }
  /** Submits the job `order`, which waits for the event `approval` and returns its value. */
  | { readonly type: 'suspend'; readonly name: string }
  | { readonly type: 'free'; readonly path: string; readonly text: string }
  | { readonly type: 'write'; readonly path: string; readonly text: string }
  /** Writes to the node repeatedly. */
  | { readonly type: 'load'; readonly path: string; readonly everyMs: number }
  | { readonly type: 'block'; readonly ms: number }
  | { readonly type: 'shop' }

const tell = (message: object): void => {
  process.send?.(message)
}
process.on('disconnect', () => process.exit())
process.once('message', (member: PageMember) => {
  void join(member)
})

async function join({ name, port, peers }: PageMember): Promise<void> {
  const coord = await joinEnsemble({
    name,
    listen: { port },
    storage: 'memory',
    peers: [...peers],
    valueEncoding: 'utf8',
  })
  const page = await serveOperatorPage(coord, { port: 0, authorize: () => 'change' })
  const mounted = operatorPage(coord, { authorize: () => 'change' })
  const mountedPort = await listenOn(createServer((request, response) => void mounted(request, response)))
  process.on('message', (task: Task) => {
    void run(coord, task).then((done) => tell({ done }))
  })
  tell({ url: page.url, mountedPort })
}

async function run(coord: Coord<string>, task: Task): Promise<string> {
  switch (task.type) {
    case 'create':
      await create(coord, task.path, task.text, task.count)
      break
    case 'lock':
      await stand(coord, task.path)
      break
    case 'locks':
      for (let first = 0; first < task.count; first += 100)
        await Promise.all(Array.from({ length: 100 }, (_, index) => coord.lock(`${task.path}/${first + index}`)))
      break
    case 'singleton':
      coord.singleton(task.path, () => {})
      break
    case 'fail':
      await giveUp(
        coord,
        task.name,
        task.text,
        Array.from({ length: task.count ?? 1 }, (_, index) => `customer ${index}`),
      )
      break
    case 'perform':
      await coord.jobs(task.name).work(() => new Promise(() => {}))
      await coord.jobs(task.name).submit('')
      break
    case 'suspend':
      await coord.jobs(task.name).work((_, job) => job.step('charge', () => 'paid').then(() => job.waitFor('approval')))
      await coord.jobs(task.name).submit('', { id: 'order', keptMs: 600_000 })
      break
    case 'submit':
      await coord.jobs(task.name).submit('')
      break
    case 'free':
      await coord.lock(task.path)
      await operatorCallOf(coord as unknown as Coord<unknown>)('free', task.path, { reason: task.text })
      break
    case 'write':
      await coord.setData(task.path, task.text)
      break
    case 'load':
      setInterval(() => {
        coord.setData(task.path, `${Math.random()}`).catch(() => {})
      }, task.everyMs)
      break
    case 'shop':
      await openShop(coord, Number(/\d+$/.exec(coord.member.name)?.[0]) - 1)
      break
    case 'block':
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, task.ms)
      break
  }
  return task.type
}

/** Requests the lock and waits until its waiter node exists, because another process may hold the lock. */
async function stand(coord: Coord<string>, path: string): Promise<void> {
  const places = async (): Promise<number> => (await coord.exists(path))?.numChildren ?? 0
  await coord.sync()
  const before = await places()
  coord.lock(path).catch(() => {})
  while ((await places()) <= before) await setTimeout(10)
}

async function create(coord: Coord<string>, path: string, text: string | undefined, count = 0): Promise<void> {
  await coord.create(path, text, { parents: true })
  for (let start = 0; start < count; start += 1000) {
    const names = Array.from({ length: Math.min(1000, count - start) }, (_, index) =>
      `${start + index}`.padStart(6, '0'),
    )
    await coord.multi(names.map((child) => ({ type: 'create', path: `${path}/order-${child}` })))
  }
}
