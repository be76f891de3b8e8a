/** A remote client that awaits one job after the other receives their results on a stream, which it rarely pulls. */
import assert from 'node:assert/strict'
import { sweepIntervalMs } from '../../../lib/recipes/jobs/outcome-stream.ts'
import { WatchStream } from '../../../lib/runtime/sessions/watch-streams.ts'
import { type RemoteOptions, VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)

async function start(members = 1) {
  const fleet = await VirtualFleet.start({ members, delayMs: { min: 1, max: 1 } })
  /** Connects a client, and records the kinds of its calls and of the items that it receives. */
  const connect = (options?: RemoteOptions) => {
    const seen: string[] = []
    const remote = fleet.connect<unknown>({
      valueEncoding: 'json',
      misspeak: (frame) => {
        for (const call of frame.calls) seen.push(call.kind === 'read' ? call.read.type : call.kind)
        return frame
      },
      misread: (frame) => {
        for (const { kind } of frame.items) if (kind !== 'reply') seen.push(`<${kind}`)
        return frame
      },
      ...options,
    })
    const jobs = remote.client.jobs('q')
    const run = async (count: number): Promise<void> => {
      for (const index of range(count)) assert.equal(await (await jobs.submit(index)).result(), index)
    }
    return { remote, jobs, run, seen, calls: () => seen.splice(0).filter((kind) => !kind.startsWith('<')) }
  }
  const worker = connect()
  await fleet.until(worker.jobs.work((value) => value, { capacity: 20 }))
  return { fleet, connect, worker, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
}

describe('a run of lone jobs', () => {
  it('costs one call for the submission and one for the outcome', async () => {
    await using stage = await start()
    const { fleet, worker } = stage
    const submitter = stage.connect()
    await fleet.until(submitter.run(4))
    for (const { calls } of [submitter, worker]) calls()
    await fleet.until(submitter.run(20))
    assert.deepEqual([...submitter.calls(), ...worker.calls()], Array(40).fill('write'))
  })

  it('leaves no stream open, and a rare job opens none', async () => {
    await using stage = await start()
    const { fleet } = stage
    const { run, calls, seen } = stage.connect()
    await fleet.until(run(4))
    calls()
    await fleet.advance(2 * sweepIntervalMs + 10)
    assert.deepEqual(calls(), ['closeStream', 'closeStream'])
    for (const _ of range(4)) {
      await fleet.until(run(1))
      await fleet.advance(sweepIntervalMs)
    }
    assert.ok(!seen.includes('openStream') && !seen.includes('<stream'), seen.join())
  })

  it("does not wake the streams of the queue's other clients", async () => {
    await using stage = await start()
    const [one, ...others] = range(6).map(() => stage.connect())
    await stage.fleet.until(Promise.all([one, ...others].map(async (client) => client?.run(4))))
    const wake = Reflect.get(WatchStream.prototype, 'wake')
    let wakes = 0
    using _restore = { [Symbol.dispose]: () => Object.assign(WatchStream.prototype, { wake }) }
    WatchStream.prototype.wake = function () {
      if (this.request.createdWith !== undefined) wakes += 1
      wake.call(this)
    }
    await stage.fleet.until(one?.run(10) ?? assert.fail())
    assert.equal(wakes, 10)
  })

  it('continues past the allowance of one pull', async () => {
    await using stage = await start()
    const { jobs, run, calls } = stage.connect()
    await stage.fleet.until(run(4))
    calls()
    const large = 'x'.repeat(50_000)
    for (const _ of range(7))
      assert.equal(
        await stage.fleet.until(
          jobs.submit(large).then((job) => job.result()),
          sweepIntervalMs / 2,
        ),
        large,
      )
    assert.deepEqual(
      calls().filter((kind) => kind !== 'write'),
      ['pull', 'pull'],
    )
  })

  for (const fault of ['a reset connection', 'a move to another member'] as const)
    it(`costs no more after ${fault}`, async () => {
      await using stage = await start(3)
      const { fleet, worker } = stage
      const submitter = stage.connect()
      await fleet.until(submitter.run(4))
      for (const { remote } of [submitter, worker]) {
        const running = submitter.run(10)
        await fleet.advance(7)
        if (fault === 'a reset connection') fleet.cut(remote)
        else {
          const { asked } = remote
          fleet.crash(asked)
          await fleet.until(fleet.startMember(asked))
        }
        await fleet.until(running)
      }
      // A stream that has had a gap is not replaced at once.
      await fleet.advance(10_000)
      await fleet.until(submitter.run(4))
      for (const { calls } of [submitter, worker]) calls()
      await fleet.until(submitter.run(10), sweepIntervalMs / 2)
      assert.deepEqual([...submitter.calls(), ...worker.calls()], Array(20).fill('write'))
    })

  it('works with a member that wants a pull for every batch', async () => {
    await using stage = await start()
    const { run } = stage.connect({
      misspeak: (frame) => ({
        ...frame,
        calls: frame.calls.map((call) =>
          call.kind === 'read' && call.read.type === 'openStream'
            ? { ...call, read: { ...call.read, eager: undefined } }
            : call,
        ),
      }),
    })
    await stage.fleet.until(run(20), sweepIntervalMs / 2)
  })
})
