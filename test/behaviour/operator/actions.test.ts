/** The audit log of operator actions, and how processes are identified to operators. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { processText } from '../../../adapters/cli/text.ts'
import { Operator, operatorCallOf } from '../../../lib/operator/index.ts'
import { processName } from '../../../lib/operator/process-name.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('the audit log of operator actions @slow', () => {
  it('keeps each action with its author and reason, even after the member that performed it shuts down', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [a, b, c] = ensemble.coords
    const wait = ensemble.until.bind(ensemble)
    const operator = new Operator(a)
    operator.introduce('ann on laptop')
    const jobs = b.jobs<string>('mails')
    const job = await wait(jobs.submit('to Ann', { delayMs: 60_000 }))
    await wait(b.lock('/locks/ledger'))
    const worker = await wait(b.workers('/pictures').work(() => {}))

    const steps = [
      () => operator.free('/locks/ledger', { reason: 'the import hangs' }),
      () => operator.jobAction('mails', 'pause', { reason: 'spam' }),
      () => operator.jobAction('mails', 'cancel', { id: job.id }),
      () => operator.workAction('/pictures', 'drainWorker', { id: worker.id, reason: 'its disk is full' }),
      () => operator.setData('/locks/ledger', undefined, undefined, 'by mistake'),
      () => operator.reconfigure({ voters: 3 }, 'the others move'),
      () => operator.transferLeadership(undefined, 'a new disk'),
    ]
    for (const step of steps) {
      await wait<unknown>(step())
      await ensemble.advance(1000)
    }
    await wait(a.close())
    const list = await wait(new Operator(c).recentChanges())
    const by = 'operator ann on laptop'
    assert.deepEqual(
      list.map((one) => [one.action, one.path, one.id, one.by, one.reason]),
      [
        ['transfer', '', undefined, by, 'a new disk'],
        ['voters', '', '3', by, 'the others move'],
        ['set', '/locks/ledger', undefined, by, 'by mistake'],
        ['drain', '/pictures', worker.id, by, 'its disk is full'],
        ['cancel', '/jobs/mails', job.id, by, undefined],
        ['pause', '/jobs/mails', undefined, by, 'spam'],
        ['free', '/locks/ledger', undefined, by, 'the import hangs'],
      ],
    )
    const { changes, actions } = await wait(new Operator(c).history('/locks/ledger'))
    assert.deepEqual([changes.length, actions?.map(({ action }) => action)], [1, ['free']])
    assert.ok(list.every(({ at }, index) => index === 0 || at < (list[index - 1]?.at ?? 0)))
  })

  it("closes each operator's session when it is idle, although other operators keep making changes", async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const operator = new Operator(ensemble.coords[0])
    await ensemble.until(ensemble.coords[0].create('/limit'))
    const before = operator.overview().sessions
    for (let ticket = 0; ticket < 20; ticket += 1) {
      operator.introduce(`ann, ticket ${ticket}`)
      await ensemble.until(operator.setData('/limit', undefined))
      await ensemble.advance(6000)
    }
    assert.equal(operator.overview().sessions - before, 1)
  })

  it('retains only the last 100 actions @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const operator = new Operator(ensemble.coords[0])
    for (let count = 0; count < 103; count += 1) {
      await ensemble.until(ensemble.coords[0].lock(`/locks/${count}`))
      await ensemble.until(operator.free(`/locks/${count}`))
    }
    const list = await ensemble.until(operator.recentChanges())
    assert.deepEqual([list.length, list[0]?.path, list.at(-1)?.path], [100, '/locks/102', '/locks/3'])
  })
})

describe('Operator.free()', () => {
  it("reports that it ended the lock holder's session only if the holder was stalled and did not release the lock", async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    await ensemble.until(b.lock('/own'))
    const own = await ensemble.until(new Operator(a).free('/own'))
    assert.deepEqual([own.freed.length, own.ended], [1, []])
    const { path } = await ensemble.until(b.lock('/stopped'))
    ensemble.pause(b, 60_000)
    const { freed, ended = [], silent } = await ensemble.until(new Operator(a).free('/stopped', { session: true }))
    assert.deepEqual(
      [freed, ended, silent].map((all) => all.map((one) => one.path)),
      [[path], [path], []],
    )
  })

  it('reports a release on a member that keeps no log', async () => {
    await using coord = await joinEnsemble()
    await coord.lock('/ledger')
    const operator = new Operator(coord)
    const { freed, ended } = await operator.free('/ledger')
    await operator.close()
    assert.deepEqual([freed.length, ended], [1, []])
  })

  for (const [cause, endedCount] of [
    ['another operator ends', 1],
    ['the holder closes', 0],
  ] as const)
    it(`reports ${endedCount === 0 ? 'a release' : 'no release'} if ${cause} the session @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, seed: 1 })
      const [a, b, c] = ensemble.coords
      await ensemble.until(
        new Promise((held) => void b.withLock('/ledger', () => new Promise(() => held(0))).catch(() => {})),
      )
      const waiting = new Operator(a).free('/ledger')
      await ensemble.advance(500)
      if (endedCount === 0) await ensemble.until(b.close({ timeoutMs: 0 }))
      else await ensemble.until(new Operator(c).free('/ledger', { session: true, timeoutMs: 100 }))
      const { freed, ended = [] } = await ensemble.until(waiting)
      assert.deepEqual([freed.length, ended.length], [1, endedCount])
    })
})

describe('Operator.history() for a configuration tree', () => {
  it('includes changes to individual keys, with their previous values', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [a] = ensemble.coords
    const flags = await ensemble.until(a.treeCache('/config/flags'))
    await ensemble.until(flags.publish({ 'new-checkout': false, 'dark/mode': true }))
    await ensemble.until(flags.publish({ 'new-checkout': true }, { reason: 'release 2.4' }))
    const operator = new Operator(a)
    const storyOf = async (path: string) => {
      const { changes, keys = [] } = await ensemble.until(operator.history(path))
      const before = keys.map((one) => [
        one.path,
        one.before && Buffer.from(one.before, 'base64').toString(),
        one.reason,
      ])
      return { own: changes.length, before }
    }
    const dark = ['/config/flags/dark/mode', undefined, undefined]
    assert.deepEqual(await storyOf('/config/flags'), {
      own: 0,
      before: [
        ['/config/flags/new-checkout', 'false', 'release 2.4'],
        ['/config/flags/new-checkout', undefined, undefined],
        dark,
      ],
    })
    assert.deepEqual(await storyOf('/config/flags/dark'), { own: 0, before: [dark] })
    assert.deepEqual(await storyOf('/config/flags/new-checkout'), { own: 2, before: [] })
  })
})

describe('a client on the same machine as its member', () => {
  it("is listed as a lock holder under its process id instead of the member's name", async () => {
    await using coord = await joinEnsemble({ name: 'orders-1' })
    const { address } = await serveClients(coord, { port: 0 })
    await using client = await connect(address)
    await client.lock('/locks/ledger')
    const [holder] = (await new Operator(coord).lock('/locks/ledger')).holders
    assert.equal(holder && processText(holder), `process ${process.pid}, through orders-1`)
    assert.equal(processName(holder), `process ${process.pid} through orders-1`)
    await coord.lock('/locks/own')
    const [own] = (await new Operator(coord).lock('/locks/own')).holders
    assert.equal(own && processText(own), `orders-1 (pid ${process.pid})`)
  })
})

describe('a member shared by several processes @slow', () => {
  it('is reported as unsafe to stop if there is no standby process to fail over to', async () => {
    using folder = new TempFolder()
    await using coord = await joinEnsemble({ share: folder.at('coord'), valueEncoding: 'json' })
    const call = operatorCallOf(coord)
    assert.equal((await call('mayStop')).mayStop, false)
    // A second join in the host process stops together with the host.
    await using _ = await joinEnsemble({ share: folder.at('coord') })
    const { mayStop, reason } = await call('mayStop')
    assert.deepEqual([mayStop, /no other process/.test(reason)], [false, true])
  })

  it('records which process wrote a value', async () => {
    using folder = new TempFolder()
    await using coord = await joinEnsemble({ share: folder.at('coord'), valueEncoding: 'json' })
    await coord.create('/limit', 5)
    const ask = operatorCallOf(coord)
    assert.equal((await ask('node', '/limit')).changedBy?.address, `process ${process.pid}`)
    await coord.workers('/pictures').work(() => {})
    const [{ workers } = { workers: [] }] = (await ask('work')).workers
    assert.equal(workers[0]?.address, `process ${process.pid}`)
    await coord.jobs('reports').work(async (_, run) => {
      await run.report('begun')
      await once(run.signal, 'abort')
    })
    const { id } = await coord.jobs('reports').submit('may')
    await until('it runs', async () => (await ask('job', 'reports', id, { values: 100 })).report === '"begun"')
    const [run] = (await ask('jobsNamed', 'reports')).runs
    assert.equal(run?.address, `process ${process.pid}`)
  })
})
