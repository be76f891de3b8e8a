/** Services with many callers or a name per customer. All timeouts have their defaults, and a case throws if work is lost. */
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from 'embedded-coord'
import { connect } from 'embedded-coord/client'
import { measure, report, times } from './measure.mjs'

const json = { valueEncoding: 'json' }

async function until(condition) {
  while (!(await condition())) await sleep(20)
}

async function startMember(options) {
  const child = fork(new URL('member.mjs', import.meta.url), [JSON.stringify(options)], { execArgv: ['--no-warnings'] })
  const reply = async () => (await once(child, 'message'))[0].result
  const call = (...command) => {
    child.send(command)
    return reply()
  }
  return { child, call, address: await reply() }
}

/** Subscribes to a topic per user. Returns a function that waits for a number of messages. */
async function subscribe(client, count) {
  let received = 0
  const onMessage = () => {
    received += 1
  }
  let hasGap = false
  const onGap = () => {
    hasGap = true
  }
  await measure('subscribe', () =>
    times(count, (user) => client.topic(`/users/${user}`).subscribe(onMessage, { onGap })),
  )
  return async (expected) => {
    await until(() => received >= expected || hasGap)
    assert.deepEqual({ received, hasGap }, { received: expected, hasGap: false })
  }
}

/** Calls arrive one by one, wait a minute behind a holder, and then all succeed. */
const waiters = (acquire) => async (count) => {
  const coord = await joinEnsemble(json)
  const holder = await acquire(coord)
  const calls = []
  await measure('arrive', async () => {
    while (calls.length < count) {
      calls.push(acquire(coord).then((held) => held.release()))
      await coord.sync()
    }
  })
  await measure('wait a minute', () => sleep(60_000))
  await measure('succeed', () => Promise.all([holder.release(), ...calls]))
}

/** A client with a lock moves to another member. It has missed 8,000 writes, and has one of its own pending. */
async function move(count) {
  const listen = { host: '127.0.0.1', port: 0 }
  const first = await startMember({ listen, storage: 'memory' })
  const second = await startMember({ listen, storage: 'memory', peers: [first.address] })
  const address = await first.call('serve', 0)
  const client = await connect(address, json)
  const lock = await client.lock('/client')
  const untilReceived = await subscribe(client, count)
  const messages = Math.min(count, 500)
  await first.call('stopServing')
  await first.call('write', 8000 - messages)
  await second.call('publish', messages)
  await second.call('startMeasuring')
  await measure('move, in the client', async () => {
    const published = client.topic(`/users/${count - 1}`).publish(0)
    await second.call('serve', Number(new URL(address).port))
    await Promise.all([published, untilReceived(messages + 1)])
  })
  const figures = await second.call('stopMeasuring')
  report('move, in the member', figures)
  assert.ok(lock.held && figures['kept its lock'], 'a lock was lost')
}

/** The host of a shared member is killed. The next host has a subscription and a job worker per customer. */
async function takeover(count) {
  const share = mkdtempSync(join(tmpdir(), 'embedded-coord-width-'))
  process.on('exit', () => rmSync(share, { recursive: true, force: true }))
  const host = await startMember({ share })
  const coord = await joinEnsemble({ ...json, share })
  const lock = await coord.lock('/guest')
  const untilReceived = await subscribe(coord, count)
  await measure('start workers', () => times(count, (index) => coord.jobs(`${index}`).work((value) => value)))
  await measure('take over', async () => {
    host.child.kill('SIGKILL')
    await once(host.child, 'exit')
    await coord.topic(`/users/${count - 1}`).publish(0)
    await untilReceived(1)
    assert.equal(await (await coord.jobs(`${count - 1}`).submit(7)).result(), 7)
  })
  assert.ok(lock.held, 'the lock was lost')
}

/** Tree caches of ten keys stay idle through an audit, while the application writes. */
async function views(count) {
  const coord = await joinEnsemble(json)
  await times(10 * count, (index) => coord.create(`/customers/${index % count}/${index}`, 0, { parents: true }))
  await measure('open', () => times(count, (index) => coord.treeCache(`/customers/${index}`)))
  await measure('idle for 35 s', async () => {
    for (let index = 0; index < 350; index += 1) await Promise.all([coord.setData('/customers', index), sleep(100)])
  })
}

/** Each queue runs a job while the data approaches the memory budget. */
async function budget(count) {
  const coord = await joinEnsemble({ ...json, memoryBudget: 30_000 * count })
  await times(count, async (index) => {
    await coord.jobs(`${index}`).work(() => new Promise(() => {}))
    await coord.jobs(`${index}`).submit(0)
  })
  await coord.create('/orders', 0)
  const write = async () => {
    for (let index = 0; index < 1000; index += 1) await coord.setData('/orders', 0)
  }
  await measure('1,000 writes with room', write)
  await assert.rejects(
    async () => {
      for (let index = 0; ; index += 1) await coord.create(`/filler-${index}`, 'x'.repeat(500_000))
    },
    { code: 'COORD_QUOTA_EXCEEDED' },
  )
  await times(4, (index) => coord.delete(`/filler-${index}`))
  await measure('the same near the budget', write)
}

/** Each queue has a result. They all expire during a pause of the process, so the next log entry finds them due. */
async function expiry(count) {
  const coord = await joinEnsemble(json)
  await times(count, (index) => coord.jobs(`${index}`).work((value) => value))
  const expiresAt = Date.now() + 5000 + 4 * count
  await times(count, async (index) =>
    (await coord.jobs(`${index}`).submit(0, { keptMs: expiresAt - Date.now() })).result(),
  )
  const nodes = await coord.getAllChildrenNumber('/')
  await sleep(expiresAt - Date.now() - 500)
  await measure('expire', async () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000)
    await coord.setData('/', 0)
    while ((await coord.getAllChildrenNumber('/')) > nodes - count) await sleep(1000)
  })
}

export const cases = {
  lock: { count: 10_000, heapMiB: 512, run: waiters((coord) => coord.lock('/stock')) },
  semaphore: { count: 10_000, heapMiB: 512, run: waiters((coord) => coord.semaphore('/stock', 1).acquire()) },
  reconnect: { count: 3000, heapMiB: 512, run: move },
  // The lock uses the last of the session's 100,000 watches.
  move: { count: 99_999, heapMiB: 2048, run: move },
  takeover: { count: 3000, heapMiB: 2048, run: takeover },
  views: { count: 10_000, heapMiB: 512, run: views },
  budget: { count: 10_000, heapMiB: 2048, run: budget },
  expiry: { count: 10_000, heapMiB: 2048, run: expiry },
}
