/**
 * Interoperability scenarios for each recipe between two processes, which may run different releases. `one` starts an
 * exchange and `other` continues it.
 */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { sessionStore } from '../../adapters/session-store/index.ts'
import type { Client } from '../../lib/index.ts'
import type { Held, Schedule, Worker } from '../../lib/recipes/index.ts'
import { until } from '../integration/sockets/fixture.ts'

type Exchange = (one: Client<unknown>, other: Client<unknown>) => Promise<void>

/** The exchanges, keyed by the feature that they exercise. */
export const exchanges: Readonly<Record<string, Exchange>> = {
  values: async (one, other) => {
    const changes: string[] = []
    await other.create('/node', { max: 1 }, { parents: true })
    await one.sync()
    await one.addWatch('/node', 'persistent-recursive', ({ type, path }) => changes.push(`${type} ${path}`))
    await other.setData('/node', { max: 2 }, { version: 0 })
    const path = await other.create('/node/n-', 'x', { mode: 'ephemeral-sequential' })
    await assert.rejects(other.create('/node'), { code: 'COORD_NODE_EXISTS' })
    await until('the watch tells both changes', () => changes.length === 2)
    assert.deepEqual(changes, ['changed /node', `created ${path}`])
    assert.deepEqual((await one.getData('/node')).data, { max: 2 })
    const stats = await Promise.all([one, other].map((client) => client.exists(path)))
    assert.equal(JSON.stringify(stats[0]), JSON.stringify(stats[1]))
  },

  locks: async (one, other) => {
    const held = await one.lock('/locks/a')
    assert.equal(await other.tryLock('/locks/a'), undefined)
    const waiting = other.lock('/locks/a')
    await other.sync()
    await held.release()
    const next = await waiting
    assert.ok(next.held && next.token > held.token)
    await other.multi([{ type: 'create', path: '/guarded' }], { ifHeld: next })
    await next.release()
    await using reader = await one.lock('/locks/a', { shared: true })
    await using second = await other.lock('/locks/a', { shared: true })
    assert.ok(reader.held && second.held)
    assert.equal(await other.tryLock('/locks/a'), undefined)
    await using both = await one.lockAll(['/locks/b', '/locks/c'])
    assert.ok(both.held)
    assert.equal(await other.tryLock('/locks/c'), undefined)
  },

  'requests to release a lock': async (one, other) => {
    const held = await one.lock('/locks/a')
    const waiting = other.lock('/locks/a')
    await until('the other one waits', async () => (await one.lockStatus('/locks/a')).waiting.length === 1)
    const { holders } = await other.lockStatus('/locks/a')
    assert.deepEqual(
      holders.map(({ token }) => token),
      [held.token],
    )
    held.onReleaseRequested(() => void held.release())
    await other.requestRelease('/locks/a', { reason: 'a test' })
    const next = await waiting
    assert.ok(!held.held && next.held)
    await next.release()
  },

  semaphores: async (one, other) => {
    const first = await one.semaphore('/permits', 2).acquire()
    await using second = await other.semaphore('/permits', 2).acquire()
    assert.equal(await one.semaphore('/permits', 2).tryAcquire(), undefined)
    const waiting = other.semaphore('/permits', 2).acquire()
    await first.release()
    await using third = await waiting
    assert.ok(second.held && third.held)
  },

  elections: async (one, other) => {
    const terms: [string, Held][] = []
    const candidate = (name: string) => ({
      data: name,
      onElected: (term: Held) => void terms.push([name, term]),
      onLeader: () => {},
    })
    await using first = one.elect('/election', candidate('one'))
    await until('one leads', () => first.isLeader)
    await using second = other.elect('/election', candidate('other'))
    await until('the other one knows the leader', () => second.leader?.data === 'one')
    await first.close()
    await until('the other one leads', () => second.isLeader)
    assert.deepEqual(
      terms.map(([name]) => name),
      ['one', 'other'],
    )
    assert.ok((terms[0]?.[1].token ?? 0n) < (terms[1]?.[1].token ?? 0n))
    let running = 0
    const only = async ({ signal }: Held): Promise<void> => {
      running += 1
      assert.equal(running, 1)
      await once(signal, 'abort')
      running -= 1
    }
    const singletons = [one.singleton('mailer', only), other.singleton('mailer', only)]
    await until('one runs', () => running === 1)
    for (const each of singletons) await each.close()
  },

  schedules: async (one, other) => {
    const fired: number[] = []
    const note = ({ scheduledAt }: { scheduledAt: Date }): void => void fired.push(scheduledAt.getTime())
    const start = (client: Client<unknown>): Schedule =>
      client.schedule('tick', { everyMs: 50 }, note).on('missed', () => {})
    await using first = start(one)
    await until('one fires', () => fired.length > 1)
    await using second = start(other)
    await first.close()
    const count = fired.length
    await until('the other one goes on', () => fired.length > count + 1)
    assert.equal(new Set(fired).size, fired.length, 'no time fires twice')
    assert.ok((await second.history()).length > 1)
    assert.equal(await one.claim('nightly'), true)
    assert.equal(await other.claim('nightly'), false)
  },

  queues: async (one, other) => {
    for (const value of ['first', 'second']) await one.queue('/mails').put(value)
    const item = await other.queue('/mails').take()
    assert.deepEqual([item.value, item.attempt], ['first', 1])
    await item.release()
    await one.sync()
    const again = await one.queue('/mails').take()
    assert.deepEqual([again.value, again.attempt], ['first', 2])
    await again.done()
    await one.queue('/mails').put('late', { delayMs: 50 })
    await other.queue('/mails').put('third')
    const taken: unknown[] = []
    for (const client of [other, one, other]) {
      const next = await client.queue('/mails').take()
      taken.push(next.value)
      await next.done()
    }
    assert.deepEqual(new Set(taken), new Set(['late', 'second', 'third']))
    assert.equal(await other.queue('/mails').size(), 0)

    await one.priorityQueue('/urgent').put('low', { priority: 9 })
    await other.priorityQueue('/urgent').put('high', { priority: 1 })
    await one.sync()
    assert.equal((await one.priorityQueue('/urgent').take()).value, 'high')
    assert.equal((await other.priorityQueue('/urgent').take()).value, 'low')

    const [value] = await Promise.all([
      other.synchronousQueue('/hands').take(),
      one.synchronousQueue('/hands').put('x'),
    ])
    assert.equal(value, 'x')
  },

  'items that are removed': async (one, other) => {
    const id = await one.queue('/mails').put('wrong')
    assert.equal(await other.queue('/mails').remove(id), true)
    assert.equal(await one.queue('/mails').remove(id), false)
  },

  barriers: async (one, other) => {
    await one.barrier('/gate').set()
    let isOpen = false
    const waiting = other
      .barrier('/gate')
      .wait()
      .then(() => assert.ok(isOpen))
    await other.sync()
    isOpen = true
    await one.barrier('/gate').remove()
    await waiting
    const [first, second] = [one.doubleBarrier('/stage', 2), other.doubleBarrier('/stage', 2)]
    await Promise.all([first.enter(), second.enter()])
    await Promise.all([first.leave(), second.leave()])
  },

  numbers: async (one, other) => {
    await Promise.all([one, other, one, other].map((client) => client.counter('/visits').add(2)))
    assert.equal(await one.counter('/visits').get({ consistency: 'linearizable' }), 8)
    assert.equal(await other.counter('/visits').compareAndSet(8, 1), true)
    const ids = [one.names('/names').ids({ block: 2 }), other.names('/names').ids({ block: 2 })]
    const given = []
    for (let round = 0; round < 3; round++) for (const each of ids) given.push(await each.next())
    assert.equal(new Set(given).size, 6)
    await one.names('/names').bind('orders', 'ws://10.0.0.5:7400')
    await other.names('/names').rebind('orders', 'ws://10.0.0.6:7400', { from: 'ws://10.0.0.5:7400' })
    assert.equal(await one.names('/names').resolve('orders', { consistency: 'linearizable' }), 'ws://10.0.0.6:7400')
  },

  configuration: async (one, other) => {
    const mine = await one.treeCache('/config', { member: 'one' })
    const theirs = await other.treeCache('/config', { member: 'other' })
    const first = await mine.publish({ limit: 1, mode: 'safe' })
    await until('the other one has both', () => theirs.get('limit') === 1 && theirs.get('mode') === 'safe')
    await theirs.publish({ limit: 2, mode: undefined })
    await until('one has them', () => mine.get('limit') === 2 && !mine.has('mode'))
    await mine.rollOut({ limit: 3 }, { members: ['other'] })
    await until('the other one has it first', () => theirs.get('limit') === 3)
    assert.equal(mine.get('limit'), 2)
    await theirs.completeRollOut()
    await until('one has it, too', () => mine.get('limit') === 3)
    await theirs.rollback(first)
    await until('all is as it was', () => mine.get('limit') === 1 && mine.get('mode') === 'safe')
    assert.deepEqual(
      (await mine.revisions()).map(({ number }) => number),
      (await theirs.revisions()).map(({ number }) => number),
    )
    for (const each of [mine, theirs]) await each.close()
  },

  presence: async (one, other) => {
    const membership = await one.group('/group').join('a', { name: 'one' })
    await using view = await other.group('/group').watch()
    assert.deepEqual(
      view.members.map(({ name, data }) => [name, data]),
      [['one', 'a']],
    )
    await membership.update('b')
    await until('the update is seen', () => view.members[0]?.data === 'b')
    await membership.leave()
    await until('the member is gone', () => view.size === 0)

    const registration = await one.services.register('orders', { address: '10.0.0.5', port: 80, meta: { zone: 'a' } })
    await using service = await other.services.watch('orders')
    using picked = await service.pick()
    assert.deepEqual([picked.address, picked.port, picked.meta], ['10.0.0.5', 80, { zone: 'a' }])
    await registration.drain()
    await until('it drains', () => service.instances[0]?.draining === true)
    await registration.close()
  },

  workers: async (one, other) => {
    const done: unknown[] = []
    const first = await one.workers('/tasks').work((value) => done.push(['one', value]))
    const task = await other.workers('/tasks').submit('resize')
    assert.equal(await task.finished(), 'done')
    const second = await other.workers('/tasks').work((value) => done.push(['other', value]))
    await until('both are known', async () => (await one.workers('/tasks').status()).workers.length === 2)
    await first.close()
    assert.equal(await (await one.workers('/tasks').submit('crop')).finished(), 'done')
    assert.deepEqual(done, [
      ['one', 'resize'],
      ['other', 'crop'],
    ])
    await second.close()
  },

  'tasks that fail, and those of a partition': async (one, other) => {
    const attempts: number[] = []
    const held = new Map<unknown, string>()
    const start = async (client: Client<unknown>, name: string) => {
      const worker = await client.workers('/sources', { attempts: 4 }).work(
        async (value, run) => {
          if (value === 'mail') {
            attempts.push(run.attempt)
            if (run.attempt < 4) throw new Error('busy')
            return
          }
          held.set(value, name)
          await once(run.signal, 'abort')
        },
        { capacity: 10 },
      )
      return worker.on('failed', () => {})
    }
    const first = await start(one, 'one')
    const task = await other.workers('/sources').submit('mail')
    await until('it has failed', () => attempts.length > 0)
    const second = await start(other, 'other')
    assert.equal(await task.finished(), 'done')
    assert.deepEqual(attempts, [1, 2, 3, 4])
    await one.workers('/sources').partition({ a: 'a', b: 'b' })
    await until('each has a source', () => new Set(held.values()).size === 2)
    await first.close()
    await until('the other one has both', () => held.size === 2 && [...held.values()].every((name) => name === 'other'))
    await other.workers('/sources').partition({})
    await until('nobody has one', () => second.tasks.length === 0)
    await second.close()
  },

  jobs: async (one, other) => {
    const runs: string[] = []
    const start = (client: Client<unknown>, name: string) =>
      client.jobs('mails').work((value, { attempt }) => {
        runs.push(`${name}: ${String(value)}`)
        if (value === 'busy' && attempt === 1) throw new Error('busy')
        return [value, attempt]
      })
    const first = (await start(one, 'one')).on('failed', () => {})
    assert.deepEqual(await (await other.jobs('mails').submit('busy', { group: 'a' })).result(), ['busy', 2])
    const second = await start(other, 'other')
    await first.close()
    const job = await one.jobs('mails').submit('next', { id: 'next', idKeptMs: 60_000 })
    assert.deepEqual(await job.result(), ['next', 1])
    assert.deepEqual(await other.jobs('mails').job('next').result(), ['next', 1])
    assert.deepEqual(runs, ['one: busy', 'one: busy', 'other: next'])
    await other.jobs('mails').pause()
    await one.jobs('mails').submit('later')
    const { waiting, running } = await one.jobs('mails').counts()
    assert.deepEqual([waiting, running], [1, 0])
    await one.jobs('mails').resume()
    await until('it runs', () => runs.length === 4)
    // Enough concurrent calls to open an outcome stream, which members of 0.2.0 and earlier do not filter.
    const awaitResult = async (client: Client<unknown>, value: number): Promise<void> =>
      assert.deepEqual(await (await client.jobs('mails').submit(value)).result(), [value, 1])
    await Promise.all(Array.from({ length: 30 }, (_, value) => awaitResult(value % 2 === 0 ? one : other, value)))
    await second.close()
  },

  'rate limits': async (one, other) => {
    const limits = [one, other].map((client) => client.rateLimit('logins', { limit: 3, perMs: 3_600_000 }))
    const taken: boolean[] = []
    for (let round = 0; round < 3; round++) for (const each of limits) taken.push(await each.tryTake('ann'))
    assert.ok(taken.filter(Boolean).length <= 3 && taken[0] === true, `${taken.join()}`)
    await limits[1]?.reset('ann')
    await one.sync()
    // A current process briefly caches a denial locally, and a legacy process does not wait for that cache to expire.
    await until('the key is free', () => limits[0]?.tryTake('ann'))
  },

  'sessions of visitors': async (one, other) => {
    const [mine, theirs] = [sessionStore(one), sessionStore(other)]
    const read = promisify((id: string, told: (error: unknown, session?: unknown) => void) => theirs.get(id, told))
    await new Promise((resolve) => mine.set('id', { cookie: {}, user: 'ann' }, resolve))
    assert.deepEqual(await read('id'), { cookie: {}, user: 'ann' })
    await new Promise((resolve) => mine.destroy('id', resolve))
    assert.equal(await read('id'), undefined)
  },

  topics: async (one, other) => {
    const seen: unknown[] = []
    await using _one = await one.topic('/prices').subscribe((message) => seen.push(['one', message]))
    await using _other = await other.topic('/prices').subscribe((message) => seen.push(['other', message]))
    await one.topic('/prices').publish(1)
    await other.topic('/prices').publish(2)
    await until('both have both', () => seen.length === 4)
    for (const name of ['one', 'other'])
      assert.deepEqual(
        seen.filter((each) => (each as string[])[0] === name),
        [1, 2].map((message) => [name, message]),
      )
    // A quiet subscription must not hold back messages, whether or not the member reports progress.
    await using _quiet = await one.topic('/quiet').subscribe((message) => seen.push(['quiet', message]))
    await using _idle = await other.topic('/quiet').subscribe((message) => seen.push(['idle', message]))
    // Long enough for a periodic progress notification, which clients of earlier releases must ignore.
    await new Promise((resolve) => setTimeout(resolve, 250))
    await one.topic('/prices').publish(3)
    await until('both have the third message', () => seen.length === 6)
  },

  'work that is done once': async (one, other) => {
    let count = 0
    const migrate = async (): Promise<void> => {
      await one.sync()
      count += 1
    }
    const did = await Promise.all([one, other].map((client) => client.runOnce('migration', migrate)))
    assert.deepEqual([did.filter(Boolean).length, count], [1, 1])
  },

  'key-value stores': async (one, other) => {
    const [ours, theirs] = [one.keyValue('codes'), other.keyValue('codes')]
    await ours.set('ann', 1234, { ttlMs: 3_600_000 })
    assert.equal(await theirs.set('ann', 0, { ifAbsent: true }), false)
    assert.equal(await theirs.delete('ann', { ifEquals: 1234 }), 1234)
    assert.equal(await ours.get('ann'), undefined)
    await ours.add('visits')
    assert.equal((await theirs.add('visits')).value, 2)
  },

  'durable steps': async (one, other) => {
    let charges = 0
    const work = (client: Client<unknown>): Promise<Worker<unknown>> =>
      client.jobs('orders').work(async (_, run) => {
        const charge = await run.step('charge', () => ++charges)
        return [charge, await run.waitFor('approval', { timeoutMs: 3_600_000 })]
      })
    const first = await work(one)
    const job = await other.jobs('orders').submit(1)
    await until('the job waits', async () => (await job.steps()).length === 2)
    await first.close()
    await using _second = await work(other)
    assert.equal(await job.send('approval', 'yes'), true)
    assert.deepEqual(await job.result(), [1, 'yes'])
  },
}
