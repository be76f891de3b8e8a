import assert from 'node:assert/strict'
import { once } from 'node:events'
import { ignoring } from '../../../lib/base/errors.ts'
import type { Client, JobRun } from '../../../lib/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { advanceUntil } from '../../support/until.ts'
import { overFrames } from '../modes/over-frames.ts'
import { overThread } from '../modes/over-thread.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const ephemeral = { mode: 'ephemeral' } as const

/** Calls `act` when the client next enters `state`. */
const onNext = <T>(client: Client, state: string, act: () => T): Promise<Awaited<T>> =>
  new Promise((resolve) => {
    client.on('state', function listener(next) {
      if (next !== state) return
      client.off('state', listener)
      resolve(act() as Awaited<T>)
    })
  })

for (const [mode, sessionFactoryFor] of Object.entries({ embedded: undefined, remote: overFrames, thread: overThread }))
  describe(`the lost session of a client (${mode}) @slow`, () => {
    const start = <S extends number>(size: S, requestTimeoutMs?: number): Promise<TestEnsemble<S>> =>
      TestEnsemble.create({ size, durable: true, valueEncoding: 'json', requestTimeoutMs }, { sessionFactoryFor })

    async function loseQuorum(ensemble: TestEnsemble<3>, ms: number): Promise<Client[]> {
      const [, ...others] = ensemble.coords
      for (const other of others) ensemble.crash(other)
      await ensemble.advance(ms)
      return Promise.all(others.map((other) => ensemble.restart(other)))
    }

    for (const state of ['lost', 'connected'])
      it(`does not block an ephemeral node that a listener for '${state}' creates again`, async () => {
        await using ensemble = await start(3)
        const [coord] = ensemble.coords
        await ensemble.until(coord.create('/worker', 1, ephemeral))
        const created = onNext(coord, state, () => coord.create('/worker', 2, ephemeral).catch(({ code }) => code))
        await loseQuorum(ensemble, 15_000)
        assert.equal(await ensemble.until(created), '/worker')
        await ensemble.advance(15_000)
        assert.equal((await ensemble.until(coord.getData('/worker'))).data, 2)
      })

    it('lets a singleton run again within 2 s of the return of the quorum', async () => {
      await using ensemble = await start(3)
      let terms = 0
      ensemble.coords[0].singleton('job', () => void terms++)
      await advanceUntil(ensemble, () => terms === 1, 'the first term')
      const returnsAt = ensemble.now + 15_000
      await loseQuorum(ensemble, 15_000)
      await advanceUntil(ensemble, () => terms === 2, 'the second term')
      assert.ok(ensemble.now - returnsAt <= 2000, `${ensemble.now - returnsAt} ms`)
    })

    for (const [cleanupMs, fromMs, toMs] of [
      [0, 1000, 1001],
      [3000, 3000, 4600],
      [60_000, 7000, 10_100],
    ] as const)
      it(`keeps its lock for ${fromMs} ms after the abort if the callback needs ${cleanupMs} ms to stop`, async () => {
        await using ensemble = await start(1)
        const [coord] = ensemble.coords
        const waiter = await ensemble.until(coord.openSession({ timeoutMs: 40_000 }))
        let abortedAt = Number.NaN
        const path = await ensemble.until(
          new Promise<string>((resolve) => {
            void coord.withLock('/lock', (lock) => {
              lock.signal.addEventListener('abort', () => {
                abortedAt = ensemble.now
              })
              resolve(lock.path)
              return once(lock.signal, 'abort').then(() => ensemble.sleep(cleanupMs))
            })
          }),
        )
        let freedAt = Number.NaN
        await ensemble.until(
          waiter.exists(path, {
            watch: () => {
              freedAt = ensemble.now
            },
          }),
        )
        ensemble.pause(coord, 15_000)
        await ensemble.advance(30_000)
        const keptMs = Math.round(freedAt - abortedAt)
        assert.ok(keptMs >= fromMs && keptMs < toMs, `${keptMs} ms`)
      })

    it('serves the calls and recipes of an aborted callback at once, and connects after it has settled', async () => {
      await using ensemble = await start(1, 300)
      const [coord] = ensemble.coords
      let observed: unknown[] = []
      const waited = coord.withLock('/lock', async ({ path }) => {
        ensemble.pause(coord, 15_000)
        const lostAt = await onNext(coord, 'lost', () => ensemble.now)
        await coord.ready()
        await coord.create('/cleanup')
        await coord.keyValue('progress').set('step', 1)
        await coord.topic('/stopped').publish(1)
        await coord.jobs('mails').submit(1)
        await coord.withLock('/other', () => {})
        const waitedMs = ensemble.now - lostAt
        await ensemble.sleep(3000)
        observed = [waitedMs, coord.state, (await coord.exists(path)) !== undefined]
      })
      await assert.rejects(ensemble.until(waited), { code: 'COORD_LOCK_LOST' })
      assert.deepEqual(observed, [0, 'lost', true])
      await ensemble.advance(2000)
      assert.equal(coord.state, 'connected')
    })

    it('has timed out when the client connects, if a callback never settles', async () => {
      await using ensemble = await start(3)
      const [coord] = ensemble.coords
      void coord.withLock('/lock', () => new Promise(() => {}))
      await ensemble.until(coord.create('/worker', 1, ephemeral))
      await ensemble.advance(100)
      const states: string[] = []
      coord.on('state', (next) => states.push(next))
      const created = onNext(coord, 'connected', () => coord.create('/worker', 2, ephemeral))
      await loseQuorum(ensemble, 15_000)
      assert.equal((await ensemble.until(coord.getData('/worker'))).data, 1)
      await loseQuorum(ensemble, 3000)
      await ensemble.until(created)
      assert.deepEqual(states, ['suspended', 'lost', 'connected'])
    })

    it('is ended together with a next session that created nodes and was lost too', async () => {
      await using ensemble = await start(3)
      const [coord] = ensemble.coords
      void coord.withLock('/lock', () => ensemble.sleep(25_000)).catch(ignoring('COORD_LOCK_LOST'))
      await ensemble.until(coord.create('/workers/first', 1, { ...ephemeral, parents: true }))
      await ensemble.advance(100)
      const found = onNext(coord, 'connected', () => coord.getChildren('/workers'))
      await loseQuorum(ensemble, 15_000)
      await ensemble.until(coord.create('/workers/second', 1, ephemeral))
      const changes: string[] = []
      coord.on('state', (next, previous) => changes.push(`${previous} to ${next}`))
      await loseQuorum(ensemble, 15_000)
      assert.deepEqual((await ensemble.until(found)).children, [])
      assert.deepEqual(changes, ['lost to lost', 'lost to connected'])
    })

    it('keeps a job whose handler returns a few seconds after the loss', async () => {
      await using ensemble = await start(1)
      const [coord] = ensemble.coords
      let isRunning = true
      const work = async (): Promise<void> => {
        await onNext(coord, 'lost', () => ensemble.sleep(6000))
        isRunning = false
      }
      await ensemble.until(coord.jobs('mails').work(work, { attempts: 1 }))
      const job = await ensemble.until(coord.jobs('mails').submit(1))
      await ensemble.advance(1000)
      ensemble.pause(coord, 15_000)
      await ensemble.until(onNext(coord, 'lost', () => {}))
      assert.equal(await ensemble.until(onNext(coord, 'connected', () => isRunning)), false)
      await ensemble.until(job.result())
    })

    it('causes no delay if it has no ephemeral nodes', async () => {
      await using ensemble = await start(1)
      const [coord] = ensemble.coords
      const times = Promise.all(['lost', 'connected'].map((state) => onNext(coord, state, () => ensemble.now)))
      ensemble.pause(coord, 15_000)
      const [lostAt, connectedAt] = await ensemble.until(times)
      assert.equal(connectedAt, lostAt)
    })

    it('is ended even if the next session is lost before it connects', async () => {
      await using ensemble = await start(1)
      const [coord] = ensemble.coords
      await ensemble.until(coord.create('/worker', 1, ephemeral))
      ensemble.pause(coord, 15_000)
      await ensemble.advance(15_500)
      const second = coord.session
      ensemble.expireSession(coord)
      assert.equal(await ensemble.until(onNext(coord, 'connected', () => coord.exists('/worker'))), undefined)
      assert.equal(second.state, 'lost')
    })

    for (const taker of [0, 1] as const)
      it(`survives if ${taker === 0 ? 'the same' : 'another'} process has taken it over`, async () => {
        await using ensemble = await start(3)
        const [a, b, c] = ensemble.coords
        await ensemble.until(a.create('/worker', 1, ephemeral))
        const { id, password } = a.session
        if (taker === 1) ensemble.partition([a], [b, c])
        await ensemble.advance(4000)
        const taken = await ensemble.until(ensemble.coords[taker].openSession({ attach: { id, password } }))
        ensemble.heal()
        await ensemble.advance(15_000)
        assert.deepEqual([a.state, taken.state], ['connected', 'connected'])
        assert.equal((await ensemble.until(a.exists('/worker')))?.ephemeralOwner, id)
      })

    it('does not count a run that stopped on its signal as a failure', async () => {
      await using ensemble = await start(3)
      const jobs = ensemble.coords[0].jobs('mails')
      const work = async (_: unknown, { attempt, failures, signal }: JobRun): Promise<unknown> =>
        attempt === 1 ? once(signal, 'abort').then(() => signal.throwIfAborted()) : { attempt, failures }
      await ensemble.until(jobs.work(work, { attempts: 1 }))
      const job = await ensemble.until(jobs.submit(1))
      await ensemble.advance(1000)
      await loseQuorum(ensemble, 15_000)
      assert.deepEqual(await ensemble.until(job.result()), { attempt: 2, failures: 0 })
    })

    it('does not count a run that stops after the next session has opened as a failure', async () => {
      await using ensemble = await start(1)
      const [coord] = ensemble.coords
      const work = async (_: unknown, { attempt, failures, signal }: JobRun): Promise<unknown> => {
        if (attempt > 1) return { attempt, failures }
        ensemble.pause(coord, 15_000)
        await once(signal, 'abort')
        await ensemble.sleep(3000)
        throw signal.reason
      }
      const job = await ensemble.until(coord.jobs('mails').submit(1))
      await ensemble.until(coord.jobs('mails').work(work, { attempts: 1 }))
      assert.deepEqual(await ensemble.until(job.result()), { attempt: 2, failures: 0 })
    })

    for (const call of ['step', 'sleep'])
      it(`does not fail a workflow whose ${call} was not recorded before the outage`, async () => {
        await using ensemble = await start(3)
        const jobs = ensemble.coords[0].jobs('orders')
        const work = async (_: unknown, run: JobRun): Promise<number> => {
          await ensemble.sleep(3000)
          await (call === 'step' ? run.step('charge', () => 1) : run.sleep('wait', 20_000))
          return run.failures
        }
        await ensemble.until(jobs.work(work, { attempts: 1 }))
        const job = await ensemble.until(jobs.submit(1))
        await ensemble.advance(1000)
        await loseQuorum(ensemble, 15_000)
        assert.equal(await ensemble.until(job.result()), 0)
      })

    // With a short request timeout, the worker spends most of the outage between two attempts to report the result.
    for (const outageMs of [25_000, 25_700, 26_400])
      it(`does not cost a job the result that it returned during an outage of ${outageMs} ms`, async () => {
        await using ensemble = await start(3, 300)
        const jobs = ensemble.coords[0].jobs('mails')
        let runs = 0
        const worker = await ensemble.until(jobs.work(() => ensemble.sleep(3000).then(() => ++runs), { attempts: 1 }))
        const job = await ensemble.until(jobs.submit(1))
        await ensemble.advance(1000)
        // The outage can begin before the reply.
        worker.drain().catch(() => {})
        for (const other of await loseQuorum(ensemble, outageMs))
          void other.jobs('mails').work(() => ++runs, { attempts: 1 })
        await ensemble.advance(15_000)
        assert.deepEqual([await ensemble.until(job.result()), runs], [1, 1])
      })
  })

describe('the lost session of a remote client @slow', () => {
  it('is ended by another member if the client fails over while a callback is stopping', async () => {
    await using fleet = await VirtualFleet.start({ durable: true })
    const { client } = fleet.connect()
    const stop = new AbortController()
    void client.withLock('/lock', () => once(stop.signal, 'abort')).catch(ignoring('COORD_LOCK_LOST'))
    await fleet.until(client.create('/worker', undefined, ephemeral))
    await fleet.advance(500)
    const found = onNext(client, 'connected', () => client.exists('/worker'))
    for (const outageMs of [15_000, 100]) {
      for (const machine of fleet.machines) fleet.crash(machine)
      await fleet.advance(outageMs)
      await fleet.until(Promise.all(fleet.machines.map((machine) => fleet.startMember(machine))))
      assert.notEqual(await fleet.until(client.exists('/worker')), undefined)
    }
    stop.abort()
    assert.equal(await fleet.until(found, 3000), undefined)
  })

  for (const seed of [1, 2, 3, 4])
    it(`has ended when the client connects, although the leader crashes meanwhile (seed ${seed})`, async () => {
      await using fleet = await VirtualFleet.start({ seed, durable: true, delayMs: { min: 5, max: 40 } })
      const { client } = fleet.connect()
      await fleet.until(client.create('/worker', undefined, ephemeral))
      for (const machine of fleet.machines) fleet.crash(machine)
      await fleet.advance(15_000)
      const found = onNext(client, 'connected', () => client.exists('/worker'))
      const coords = await fleet.until(Promise.all(fleet.machines.map((machine) => fleet.startMember(machine))))
      const leader = fleet.machines[coords.findIndex(({ member }) => member.role === 'leader')] ?? assert.fail()
      while (client.session.id === 0n) await fleet.advance(5)
      await fleet.advance(seed * 30)
      fleet.crash(leader)
      assert.equal(await fleet.until(found, 5000), undefined)
    })
})
