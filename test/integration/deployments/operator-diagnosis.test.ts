/**
 * A single CLI command answers each common on-call question, even while one of three processes is dead and another
 * hangs.
 */
import assert from 'node:assert/strict'
import { built } from '../../support/bundle.ts'
import { ask } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import type { Said } from '../adapters/run-cli.ts'
import { until } from '../sockets/fixture.ts'
import { Orders } from './orders.ts'

const app = await built('test/integration/deployments/operated-app.ts')

describe('the operator CLI during an on-call investigation', () => {
  let orders: Orders

  before(async () => {
    orders = new Orders([app], await freePorts(3))
    await Promise.all([1, 2, 3].map((number) => orders.start(number)))
  })

  after(() => orders[Symbol.asyncDispose]())

  const cli = (...words: readonly string[]): Promise<Said> => orders.cli(...words)

  async function saved(): Promise<string> {
    const file = orders.folder.at('tree')
    assert.equal((await cli('snapshot', file)).code, 0)
    return file
  }

  it('shows the leader, lock holders and sessions of a healthy ensemble', async () => {
    // Is there a quorum, and which member is the leader?
    const status = await cli('status')
    assert.deepEqual(
      [status.code, /quorum available: the leader is orders-\d/.test(status.out)],
      [0, true],
      status.error,
    )
    // Which process holds the lock, which processes are waiting, and which process owns the session?
    await ask(orders.process(1), 'lock')
    const held = JSON.parse((await cli('who', '/locks/ledger', '--json')).out)
    assert.deepEqual([held.holders[0].member, held.holders[0].pid], ['orders-1', orders.process(1).pid])
    assert.match((await cli('sessions', held.holders[0].session)).out, /orders-1 .*\/locks\/ledger\//)
    // Is it safe to stop this member?
    assert.equal((await cli('can-stop', 'orders-2')).code, 0)
    // How is a stuck lock freed?
    assert.match((await cli('free', '/locks/ledger')).out, /orders-1 .* has released it/)
  })

  it('reports a hung member as unreachable and explains why it lost its lock', async () => {
    await ask(orders.process(1), 'lock')
    orders.process(1).send('block')
    // Why did orders-1 lose its lock? The answer must not depend on orders-1 responding.
    await orders.until(/of orders-1 expired, and its nodes were deleted: \/locks\/ledger/, 'why', 'orders-1')
    // Why are writes failing, and which member is down?
    const status = await cli('status')
    assert.equal(status.code, 0)
    assert.match(status.out, /orders-1 +unreachable .*did not answer/)
    assert.match((await cli('who', '/locks/ledger')).out, /nothing holds/)
    assert.equal((await cli('can-stop', 'orders-1')).code, 0)
    assert.equal((await cli('can-stop', 'orders-2')).code, 1)
    assert.equal((await cli('set', '/config', '2')).code, 0)
    // Who changed the value? Can the data be backed up first?
    assert.match(
      (await cli('get', '/config', '-s')).error,
      /by operator .* \(pid \d+\), through orders-[23], session 0x/,
    )
    assert.match((await cli('verify', await saved())).out, /^valid: /)
  })

  it('reports the missing member and shows the last known state after the quorum is lost', async () => {
    orders.process(2).kill('SIGKILL')
    await until('there is no quorum', async () => (await cli('status')).code === 2, 240_000)
    const why = await cli('why', 'orders-3')
    assert.deepEqual([why.code, /missing: orders-2/.test(why.out)], [2, true])
    assert.equal((await cli('get', '/config')).code, 2)
    assert.equal((await cli('get', '/config', '--stale')).out, '2\n')
    for (const command of ['ls', 'who', 'sessions', 'jobs', 'queues'])
      assert.match((await cli(command)).error, /showing its last known state from \d.* ago, at 20/, command)
    assert.equal((await cli('set', '/config', '3')).code, 2)
  })
})
