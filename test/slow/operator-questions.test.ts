/** An operator's questions at 3 a.m. One command answers each, while one of three processes is dead and one hangs. */
import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import type { Said } from '../adapters/run-cli.ts'
import { runCli } from '../adapters/run-cli.ts'
import { built } from '../bundle.ts'
import { ask } from '../children.ts'
import { freePorts } from '../free-ports.ts'
import { folderFor } from '../temp-folder.ts'

const app = await built('test/slow/operated-app.ts')

describe('an operator at 3 a.m.', () => {
  const processes: ChildProcess[] = []

  let environment: NodeJS.ProcessEnv = {}

  before(async function () {
    this.timeout(300_000)
    const ports = await freePorts(3)
    const PEERS = ports.map((port) => `ws://127.0.0.1:${port}`).join()
    environment = { ...process.env, PEERS, COORD_SECRET: 'of the test' }
    const joined = ports.map(async (port, index) => {
      const env = { ...environment, NAME: `orders-${index + 1}`, PORT: `${port}` }
      const child = fork(app, { env, execArgv: [] })
      processes.push(child)
      await once(child, 'message')
    })
    await Promise.all(joined)
  })

  after(() => {
    for (const child of processes) child.kill('SIGKILL')
  })
  const folder = folderFor('all')

  const cli = (...words: readonly string[]): Promise<Said> => runCli(words, environment)

  /** Sends a process a command, and waits until it is done. */
  const tell = (index: number, what: string): Promise<void> => ask(processes[index] as ChildProcess, what)

  async function eventually(look: () => Promise<boolean>): Promise<void> {
    while (!(await look())) await new Promise((resolve) => setTimeout(resolve, 100))
  }

  async function saved(): Promise<string> {
    const file = folder.at('tree')
    assert.equal((await cli('snapshot', file)).code, 0)
    return file
  }

  it('has each question answered by one command while all is well', async () => {
    // Is there a quorum, and who leads?
    const status = await cli('status')
    assert.deepEqual([status.code, /a quorum serves: orders-\d leads/.test(status.out)], [0, true], status.error)
    // Which process holds the lock, who waits, and whose is that session?
    await tell(0, 'lock')
    const held = JSON.parse((await cli('who', '/locks/ledger', '--json')).out)
    assert.deepEqual([held.holders[0].member, held.holders[0].pid], ['orders-1', processes[0]?.pid])
    assert.match((await cli('sessions', held.holders[0].session)).out, /orders-1 .*\/locks\/ledger\//)
    // May this member be stopped?
    assert.equal((await cli('can-stop', 'orders-2')).code, 0)
    // How is a stuck lock freed?
    assert.match((await cli('free', '/locks/ledger')).out, /orders-1 .* has released it/)
  }).timeout(300_000)

  it('has them answered while one process hangs', async () => {
    await tell(0, 'lock')
    processes[0]?.send('block')
    // Why did orders-1 lose its lock, although it cannot answer?
    await eventually(async () =>
      /of orders-1 expired, and its nodes were deleted: \/locks\/ledger/.test((await cli('why', 'orders-1')).out),
    )
    // Why is nothing written, which member is down?
    const status = await cli('status')
    assert.equal(status.code, 0)
    assert.match(status.out, /orders-1 +unreachable .*did not answer/)
    assert.match((await cli('who', '/locks/ledger')).out, /nothing holds/)
    assert.equal((await cli('can-stop', 'orders-1')).code, 0)
    assert.equal((await cli('can-stop', 'orders-2')).code, 1)
    assert.equal((await cli('set', '/config', '2')).code, 0)
    // Who changed it? Can the data be saved first?
    assert.match(
      (await cli('get', '/config', '-s')).error,
      /by operator .* \(pid \d+\), through orders-[23], session 0x/,
    )
    assert.match((await cli('verify', await saved())).out, /^sound: /)
  }).timeout(300_000)

  it('has them answered when there is no quorum left', async () => {
    processes[1]?.kill('SIGKILL')
    await eventually(async () => (await cli('status')).code === 2)
    const why = await cli('why', 'orders-3')
    assert.deepEqual([why.code, /missing: orders-2/.test(why.out)], [2, true])
    assert.equal((await cli('get', '/config')).code, 2)
    assert.equal((await cli('get', '/config', '--stale')).out, '2\n')
    for (const command of ['ls', 'who', 'sessions', 'jobs', 'queues'])
      assert.match((await cli(command)).error, /it shows what it last knew \d.* ago, at 20/, command)
    assert.equal((await cli('set', '/config', '3')).code, 2)
  }).timeout(300_000)
})
