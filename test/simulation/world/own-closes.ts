/**
 * A workload whose runs close, leave, cancel and drain from the inside, with and without awaiting. A job, step, task or
 * schedule run may be recorded as successful only if its function has returned.
 */
import { type Client, setWarningHandler } from '../../../lib/index.ts'
import { type Life, type RecipeWorld, tolerate, type Workload } from '../swarm/workload.ts'

export interface ClosingWorld extends RecipeWorld {
  /** Closes the process's coord, if the ensemble can spare it. With `exits`, the process ends when that resolves. */
  closeCoord(life: Life, kind: 'close' | 'leave', exits: boolean): Promise<void> | undefined
}

interface Handle {
  close(): Promise<void>
  drain?(): Promise<void>
  on(event: 'failed', listener: () => void): unknown
}

type Perform = (id: unknown, signal: () => AbortSignal) => Promise<void>

const options = { attempts: 1000, capacity: 2 }
const tasksOf = (client: Client<unknown>) => client.workers('/tasks', { attempts: options.attempts })
const scheduleOf = (client: Client<unknown>, perform: Perform) =>
  client.schedule('report', { everyMs: 2000 }, (run) => perform(run.scheduledAt.toISOString(), () => run.signal))

const starters: Record<string, (client: Client<unknown>, perform: Perform) => Handle | Promise<Handle>> = {
  job: (client, perform) => client.jobs('job').work((id, run) => perform(id, () => run.signal), options),
  step: (client, perform) =>
    client.jobs('step').work((id, run) => run.step('only', (step) => perform(id, () => step.signal)), options),
  task: (client, perform) => tasksOf(client).work((id, run) => perform(id, () => run.signal)),
  schedule: scheduleOf,
}

export function ownCloses(world: ClosingWorld): Workload {
  const { random } = world
  // Each run that is cut off causes a warning.
  setWarningHandler(() => {})
  const returned = new Set<unknown>()
  const cancelled = new Set<unknown>()
  /** The kind of each job or task that was submitted, and is not known to have ended. */
  const pending = new Map<string, string>()
  let [count, isCalm] = [0, false]

  function requireReturned(id: string): void {
    if (!returned.has(id)) world.fail(`${id} is recorded as successful, but its function has not returned`)
  }

  async function audit(client: Client<unknown>): Promise<void> {
    const submitted = [...pending]
    await client.sync()
    const { tasks } = await tasksOf(client).status()
    const auditOne = async ([id, kind]: [string, string]): Promise<void> => {
      const status =
        kind === 'task' ? tasks.find((task) => task.id === `k-${id}`) : await client.jobs(kind).job(id).status()
      if (status?.state === 'done' || (status === undefined && !cancelled.has(id))) requireReturned(id)
      if (status === undefined || ['done', 'cancelled'].includes(status.state)) pending.delete(id)
    }
    await Promise.all(submitted.map(auditOne))
  }

  async function produce(life: Life): Promise<void> {
    while (!isCalm && !life.isOver) {
      const kind = random.pick(['job', 'step', 'task'])
      const id = `${kind}-${count++}`
      const queue = kind === 'task' ? tasksOf(life.coord) : life.coord.jobs(kind)
      if (await tolerate(queue.submit(id, { id }))) pending.set(id, kind)
      await life.sleep(1000, 4000)
      await tolerate(audit(life.coord))
    }
  }

  /** Runs one handle in a namespace of its own, until one of its runs has closed or drained it. */
  async function work(life: Life, kind: string): Promise<void> {
    const client = life.coord.namespace('/')
    let isSpent = false
    const cancel = async (id: string): Promise<unknown> => {
      cancelled.add(id)
      if (kind === 'task') return (await tasksOf(client).submit(id, { id })).cancel()
      return kind !== 'schedule' && client.jobs(kind).job(id).cancel()
    }
    const perform: Perform = async (id, signalOf) => {
      await life.sleep(50, 500)
      if (!isCalm && random.chance(0.5)) {
        const act = random.pick([
          async () => (await started).close(),
          async () => (await started).drain?.(),
          () => client.close(),
          () => client.close({ timeoutMs: random.between(0, 3000) }),
          () => cancel(String(id)),
          async () => world.closeCoord(life, random.pick(['close', 'leave']), random.chance(0.5)),
        ])
        const acting = tolerate(act())
        isSpent = true
        if (random.chance(0.4)) await acting
        await life.sleep(0, random.pick([200, 3000, 20_000]))
        if (random.chance(0.3)) signalOf().throwIfAborted()
      }
      returned.add(id)
    }
    const started = Promise.resolve(starters[kind]?.(client, perform) as Handle)
    try {
      const handle = await started
      handle.on('failed', () => {})
      while (!isSpent && !world.isEnding && !life.isOver) {
        await life.sleep(500, 1000)
        if (kind !== 'schedule' || isSpent) continue
        for (const { outcome, scheduledAt } of await (handle as ReturnType<typeof scheduleOf>).history())
          if (outcome === 'done') requireReturned(scheduledAt)
      }
      await life.sleep(0, 4000)
    } finally {
      await client.close({ timeoutMs: 2000 })
    }
  }

  async function keepWorking(life: Life, kind: string): Promise<void> {
    while (!world.isEnding && !life.isOver) {
      await tolerate(work(life, kind))
      await life.sleep(100, 500)
    }
  }

  return {
    async run(life) {
      await Promise.all([produce(life), ...Object.keys(starters).map((kind) => keepWorking(life, kind))])
    },
    async settle() {
      isCalm = true
      await world.eventually('all work ends', async () => (await tolerate(audit(world.observer))) && pending.size === 0)
    },
    async check() {
      setWarningHandler(undefined)
      if (returned.size === 0) world.fail('no run has returned')
    },
  }
}
