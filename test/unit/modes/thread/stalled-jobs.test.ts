/** Jobs and tasks that are assigned to a process whose event loop stalls, while its member runs in another thread. */
import assert from 'node:assert/strict'
import { GuardRegistry } from '../../../../lib/modes/thread/guard-registry.ts'
import { SharedGuard } from '../../../../lib/modes/thread/shared-guard.ts'
import { Threaded } from './threaded.ts'

const stallMs = 12_000

const start = (): Promise<Threaded> => Threaded.start({ members: 3, sessionTimeoutMs: 30_000, requeuesJobs: true })
const endless = (): Promise<never> => new Promise(() => {})
const bytes = (value: number): Uint8Array => Uint8Array.of(value)

/** Starts a worker in the process that does not stall. The returned array collects the values that it runs. */
async function workElsewhere(threaded: Threaded): Promise<number[]> {
  const values: number[] = []
  const work = (value: Uint8Array): Promise<never> => {
    values.push(value[0] as number)
    return endless()
  }
  await threaded.until(threaded.other.jobs<Uint8Array>('pages').work(work, { capacity: 10 }))
  return values
}

async function submit(threaded: Threaded, ...values: number[]): Promise<void> {
  const pages = threaded.other.jobs<Uint8Array>('pages')
  await threaded.until(Promise.all(values.map((value) => pages.submit(bytes(value)))))
}

describe('a job worker whose event loop stalls @slow', () => {
  it('keeps its running job but loses its unstarted jobs to another worker', async () => {
    await using threaded = await start()
    const started: number[] = []
    const work = (value: Uint8Array): Promise<never> => {
      started.push(value[0] as number)
      return endless()
    }
    await threaded.until(threaded.client.jobs<Uint8Array>('pages').work(work, { capacity: 10 }))
    await submit(threaded, 0)
    await threaded.advance(100)
    threaded.app.pause(stallMs)
    await submit(threaded, 1, 2, 3)
    const elsewhere = await workElsewhere(threaded)
    await threaded.advance(5_000)
    await submit(threaded, 4)
    await threaded.advance(stallMs)
    assert.deepEqual({ started, elsewhere }, { started: [0], elsewhere: [1, 2, 3, 4] })
    await submit(threaded, 5)
    await threaded.advance(100)
    assert.deepEqual(started, [0, 5])
  })

  it('keeps a job whose handler has returned but whose result has not been written yet', async () => {
    await using threaded = await start()
    let runs = 0
    const work = (): void => {
      runs += 1
      threaded.app.pause(stallMs)
    }
    await threaded.until(threaded.client.jobs('pages').work(work))
    const job = await threaded.until(threaded.other.jobs<Uint8Array>('pages').submit(bytes(0)))
    const elsewhere = await workElsewhere(threaded)
    await threaded.advance(5_000)
    await threaded.advance(stallMs)
    assert.deepEqual({ runs, elsewhere }, { runs: 1, elsewhere: [] })
    await threaded.until(job.result())
  })

  it('has its jobs requeued even if the stall begins immediately after work() resolves', async () => {
    await using threaded = await start()
    await threaded.until(
      threaded.client
        .jobs('pages')
        .work(endless)
        .then(() => threaded.app.pause(stallMs)),
    )
    await submit(threaded, 1)
    const elsewhere = await workElsewhere(threaded)
    await threaded.advance(5_000)
    assert.deepEqual(elsewhere, [1])
  })

  it('does not run a worker pool task that was reassigned during the stall', async () => {
    await using threaded = await start()
    const { other } = threaded
    const ran: string[] = []
    const runAs = (name: string) => (): Promise<never> => {
      ran.push(name)
      return endless()
    }
    await threaded.until(other.workers('/pdf').work(runAs('other')))
    await threaded.until(other.workers<Uint8Array>('/pdf').submit(bytes(0)))
    await threaded.advance(1_000)
    const worker = await threaded.until(threaded.client.workers('/pdf').work(runAs('stalled')))
    await threaded.advance(1_000)
    threaded.app.pause(stallMs)
    await threaded.until(other.workers<Uint8Array>('/pdf').submit(bytes(1)))
    await threaded.advance(1_000)
    const inbox = `/pdf/inbox/${worker.id}`
    assert.equal((await threaded.until(other.getChildren(inbox))).children.length, 1)
    await threaded.until(other.delete(`/pdf/workers/${worker.id}`))
    await threaded.until(other.workers('/pdf').work(runAs('successor')))
    await threaded.advance(stallMs)
    assert.deepEqual(ran, ['other', 'successor'])
  })

  it('loses leadership of its worker pool to another worker', async () => {
    await using threaded = await start()
    const first = await threaded.until(threaded.client.workers('/pdf').work(() => {}))
    await threaded.advance(1_000)
    const second = await threaded.until(threaded.other.workers('/pdf').work(() => {}))
    await threaded.advance(5_000)
    assert.deepEqual([first.isMaster, second.isMaster], [true, false])
    threaded.app.pause(stallMs)
    await threaded.advance(5_000)
    assert.equal(second.isMaster, true)
    await threaded.advance(stallMs)
    assert.equal(first.isMaster, false)
  })
})

describe("a job whose state is shared between the main thread and the member's thread", () => {
  const node = { path: '/jobs/pages/inbox/worker/job', czxid: 1n }
  const newRegistry = (): GuardRegistry =>
    new GuardRegistry({ sessions: { guards: { add: () => {}, delete: () => {} } } } as never)
  const register = (registry: GuardRegistry): SharedGuard => {
    const shared = new SharedGuard()
    registry.add(node, shared)
    shared.markRegistered()
    return shared
  }

  it("cannot start before it is registered with the member's thread", () => {
    assert.equal(new SharedGuard().tryStart(), false)
  })

  it('cannot be requeued after it has started', () => {
    const registry = newRegistry()
    assert.deepEqual([register(registry).tryStart(), registry.tryRevoke(node)], [true, false])
  })

  it('cannot start after the member has decided to requeue it', () => {
    const registry = newRegistry()
    const shared = register(registry)
    assert.deepEqual([registry.tryRevoke(node), shared.tryStart()], [true, false])
  })

  it('remains marked as started when it is re-registered after another job was requeued', () => {
    const registry = newRegistry()
    const shared = register(registry)
    shared.tryStart()
    registry.tryRevoke({ path: `${node.path}-2`, czxid: 2n })
    registry.add(node, shared)
    assert.equal(shared.isStarted, true)
  })

  it('cannot start if the member decided to requeue it before it was registered', () => {
    const registry = newRegistry()
    assert.equal(registry.tryRevoke(node), true)
    assert.equal(register(registry).tryStart(), false)
    registry.delete(node.path, node.czxid)
    assert.equal(register(registry).tryStart(), false)
  })
})
