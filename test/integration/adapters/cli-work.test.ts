/** The CLI commands for recipes and for the audit log. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { runCli } from './run-cli.ts'

describe('the CLI', () => {
  let coord: Coord<unknown>

  beforeEach(async () => {
    coord = await joinEnsemble({
      name: 'one',
      listen: { port: 0 },
      storage: 'memory',
      secret: 's',
      valueEncoding: 'json',
    })
  })

  afterEach(() => {
    mock.restoreAll()
    return coord.close()
  })

  async function cli(...words: readonly string[]) {
    const environment = { COORD_PEERS: coord.member.address, COORD_SECRET: 's' }
    return runCli(words, environment)
  }

  it('shows who changed a value, and reverts the change', async () => {
    await coord.create('/limit', 100)
    assert.match((await cli('history', '/limit')).error, /no operator changes .* for this node/)
    assert.equal((await cli('set', '/limit', '0', '--reason', 'too many mails')).code, 0)
    const { out } = await cli('history', '/limit')
    assert.match(out, /^now: 0\nCHANGE .*\n1 +20\S+ \S+Z +set +operator .+ \(pid \d+\) +100 +too many mails\n$/)
    assert.match((await cli('get', '/limit', '-s')).error, /by operator .*: "too many mails"/)
    assert.equal((await cli('revert', '/limit', '--reason', 'a mistake')).out, 'now: 100\n')
    assert.equal((await coord.getData('/limit')).data, 100)
    await coord.setData('/limit', 50)
    assert.match((await cli('history', '/limit')).error, /the application has changed the node since/)
    assert.equal((await cli('revert', '/limit')).code, 4)
    assert.equal((await cli('revert', '/limit', 'x')).code, 64)
    assert.equal((await cli('revert', '/limit', '1')).out, 'now: 100\n')
    assert.equal((await cli('revert', '/other')).code, 3)
  })

  it('shows in the audit log who force-released a lock, and why', async () => {
    await coord.lock('/locks/ledger')
    assert.match((await cli('free', '/locks/ledger', '--reason', 'the import hangs')).out, /has released it/)
    const { out } = await cli('history', '/locks/ledger')
    assert.match(
      out,
      /\nWHEN .*\n20\S+ \S+Z +free +\/locks\/ledger +operator .+ \(pid \d+\) +one pid \d+ has released it +the import hangs\n$/,
    )
  })

  it('lists and modifies queues, schedules, workers, services and configuration', async () => {
    for (const command of ['queues', 'schedules', 'workers', 'entities', 'services', 'config'])
      assert.match((await cli(command)).error, /^there is no /)
    const mails = coord.queue('/mails')
    const id = await mails.put('ann')
    await mails.put('bob')
    const item = await mails.take()
    const list = await cli('queues')
    assert.match(list.out, /^QUEUE .*\n\/mails +1 +1 +0 +0 +\S+ m?s\n$/)
    const { out } = await cli('queues', '/mails')
    assert.match(out, /i-0000000000@\w+ +taken +\S+ m?s +1 +one \(pid \d+\)\n.* +waiting .* 0\n$/)
    assert.equal((await cli('queues', '/mails', 'remove', id)).code, 1)
    await item.done()
    assert.match((await cli('queues')).error, /\/mails: \d+ items? (is|are) waiting, but there are no consumers/)

    const schedule = coord.schedule('report', { everyMs: 3_600_000 }, () => {})
    while (!schedule.isLeader) await new Promise((resolve) => setTimeout(resolve, 10))
    while (!(await cli('schedules')).out.includes('report')) await new Promise((resolve) => setTimeout(resolve, 10))
    assert.match((await cli('schedules')).out, /\/schedule\/report +every 3600000 ms +none +20.*Z +one \(pid \d+\)\n$/)
    assert.equal((await cli('schedules', 'report', 'pause', '--reason', 'no paper')).code, 0)
    assert.match((await cli('schedules', 'report')).error, /paused by operator .*: no paper/)
    assert.equal((await cli('schedules', 'report', 'stop')).code, 64)

    const reports = coord.workers('/reports', { attempts: 1 })
    await using worker = await reports.work(() => Promise.reject(new Error('no such month')), { name: 'printer' })
    worker.on('failed', () => {})
    await (await reports.submit('may')).finished()
    const tasks = await cli('workers', '/reports')
    assert.match(
      tasks.out,
      /\/reports +0 +0 +1 +1\n[\s\S]*printer: one \(pid \d+\) +0 +1[\s\S]* failed +\S+ m?s +1 +Error: no such month\n$/,
    )

    await using _ = await coord.services.register('billing', { url: 'http://10.0.0.5:8080' })
    assert.match((await cli('services', 'billing')).out, /http:\/\/10.0.0.5:8080 +\S+ m?s +one \(pid \d+\)\n$/)

    await using limit = await coord.cache('/limit', { default: 1 })
    await limit.set(2, { reason: 'a test' })
    await limit.set(3)
    assert.match((await cli('config', '/limit')).out, /\n1 +20.* one \(pid \d+\) +\(itself\) +a test\n$/)
    assert.equal((await cli('config', '/limit', 'rollback', '1', '--reason', 'too many')).code, 0)
    assert.equal((await coord.getData('/limit')).data, 2)
    assert.equal((await cli('config', '/other')).code, 3)
  })

  it('identifies a remote client by its name or, without a name, by its address', async () => {
    const server = await serveClients(coord, { port: 0, authenticate: () => ({ root: '/', access: 'write' }) })
    const [named, other] = [await connect(server.address, { name: 'web-3' }), await connect(server.address)]
    await named.lock('/locks/a')
    await other.lock('/locks/b')
    assert.match((await cli('who', '/locks/a')).out, /holds +web-3 \(pid \d+\) /)
    assert.match((await cli('who', '/locks/b')).out, /holds +a client at \S+ \(pid \d+\), through one /)
    await Promise.all([named.close(), other.close()])
    await server.close()
  })
})
