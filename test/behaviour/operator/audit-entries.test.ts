/** Every entry of the audit log has a verb, a target and an outcome, and its lists say where they are cut. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'
import { Operator } from '../../../lib/operator/index.ts'
import { revisionRecord } from '../../../lib/recipes/config/past-revisions.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

describe('the entries of the audit log', () => {
  async function start() {
    const ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [coord] = ensemble.coords
    const operator = new Operator(coord)
    const entries = async () =>
      (await operator.recentChanges()).map(({ action, target, outcome }) => `${action} ${target}: ${outcome}`).reverse()
    return { ensemble, coord, operator, entries }
  }
  const scenario = (title: string, run: (stage: Awaited<ReturnType<typeof start>>) => Promise<void>): void => {
    it(title, async () => {
      const stage = await start()
      await using ensemble = stage.ensemble
      await ensemble.until(run(stage))
    })
  }

  for (const path of ['/plain', '/config/key'])
    scenario(`name each change of ${path}`, async ({ coord, operator, entries }) => {
      await (await coord.treeCache('/config')).publish({ other: '1' })
      await operator.create(path, bytes('1'))
      await operator.setData(path, bytes('2'))
      await operator.delete(path)
      const undone = (await operator.history(path)).changes[0]?.number
      await operator.revert(path, { asOf: operator.overview().lastZxid })
      assert.deepEqual(await entries(), [
        'publish /config/other: published revision 1',
        `create ${path}: created the node`,
        `set ${path}: changed the value`,
        `rm ${path}: deleted the node`,
        `revert ${path}: created the node to undo change ${undone}`,
      ])
      assert.deepEqual(
        (await operator.history(path)).changes.map(({ action }) => action),
        ['revert', 'rm', 'set', 'create'],
      )
    })

  scenario('revert no node that was deleted after it was shown', async ({ coord, operator }) => {
    for (const remove of [(path: string) => coord.delete(path), (path: string) => operator.delete(path)]) {
      await coord.create('/limit', '1')
      await operator.setData('/limit', bytes('2'))
      const asOf = operator.overview().lastZxid
      await remove('/limit')
      await assert.rejects(operator.revert('/limit', { number: 1, asOf }), { code: 'COORD_BAD_VERSION' })
    }
  })

  scenario("keep an operator's edit and rollback among many revisions", async ({ coord, operator, entries }) => {
    const limit = await coord.cache('/limit')
    await limit.set('1')
    await operator.setData('/limit', bytes('2'))
    await operator.workAction('/limit', 'rollBack', { id: '1' })
    assert.deepEqual(
      (await operator.history('/limit')).changes.map(({ action }) => action),
      ['rollback', 'set', 'publish'],
    )
    for (let count = 0; count < 20; count++) await (await coord.cache(`/other-${count}`)).set('1')
    assert.deepEqual((await entries()).slice(0, 2), [
      'set /limit: changed the value',
      'rollback /limit 1: restored revision 1',
    ])
    const cuts = (await operator.recentChanges()).flatMap(({ path, cut }) => (cut ? `${path}: ${cut}` : []))
    assert.deepEqual(cuts, ['/other-0: older revisions by applications are not listed'])
  })

  scenario("say that a node's older changes are gone", async ({ operator }) => {
    await operator.create('/limit')
    for (let count = 0; count < 20; count++) await operator.setData('/limit', bytes(`${count}`))
    const cut = 'the changes of /limit before change 2 are no longer kept'
    assert.deepEqual([(await operator.history('/limit')).cut, (await operator.recentChanges()).at(-1)?.cut], [cut, cut])
  })

  scenario('tell an ignored request to free a lock from an ended session', async ({ coord, operator, entries }) => {
    await coord.lock('/stock')
    await new Promise((held) => void coord.withLock('/ledger', () => new Promise(() => held(0))).catch(() => {}))
    await operator.free('/ledger')
    await operator.free('/ledger', { session: true })
    const holder = `${coord.member.name} pid 1`
    assert.deepEqual(await entries(), [
      `free /ledger: ${holder} has not stopped yet and keeps it`,
      `free /ledger: the session of ${holder} has ended, but its work may still be running; the other locks of the session end with it: /stock`,
    ])
  })

  scenario('name a drained instance without its password, and what follows', async ({ coord, operator, entries }) => {
    await coord.services.register('api', { url: 'http://ann:secret@10.0.1.17/' })
    const [id] = (await coord.getChildren('/services/api')).children
    await operator.workAction('/services/api', 'drainInstance', { id })
    await coord.jobs('mails').submit('', { id: 'first', orderKey: 'ann' })
    await operator.jobAction('mails', 'cancel', { id: 'first' })
    const [drain = '', cancel] = await entries()
    assert.match(drain, /^drain \/services\/api \S*10\.0\.1\.17\S*: .* so the service takes no requests$/)
    assert.doesNotMatch(drain, /secret/)
    assert.equal(
      cancel,
      'cancel /jobs/mails first: cancelled: 1; the later jobs with the order key ann run without this job',
    )
  })

  scenario('name a drained owner of entities without its password', async ({ coord, operator, entries }) => {
    await coord.entities('/rooms', { address: 'http://ann:secret@10.0.1.17/?key=secret', load: String, unload: String })
    const [id] = (await coord.getChildren('/rooms/workers')).children
    const report = await operator.workAction('/rooms', 'drainWorker', { id })
    assert.match((await entries()).join(), /^drain \/rooms http:\/\/10\.0\.1\.17\//)
    assert.doesNotMatch(JSON.stringify([report, await operator.recentChanges(), await operator.work()]), /secret/)
  })

  scenario(
    'promise no start of a repeating job while the previous one sleeps',
    async ({ coord, operator, entries }) => {
      const jobs = coord.jobs('reports')
      jobs.schedule('daily', { everyMs: 5000 }, '').on('missed', () => {})
      await new Promise(
        (started) =>
          void jobs.work((_, run) => {
            started(0)
            return run.sleep('night', 3_600_000)
          }),
      )
      const { path = '' } = (await operator.work()).schedules[0] ?? {}
      await operator.workAction(path, 'runSchedule')
      assert.match((await entries()).join(), /the run waits until that job has ended, even while it sleeps$/)
      assert.equal((await operator.work()).schedules[0]?.isRequested, true)
    },
  )

  scenario('include those that release 0.14.0 has stored', async ({ operator, entries }) => {
    await operator.create('/zookeeper/journal')
    await operator.create('/zookeeper/journal/actions')
    const key = JSON.stringify({ action: 'free', path: '/ledger' })
    await operator.create(
      '/zookeeper/journal/actions/r-0000000000',
      revisionRecord({ before: new Map([[key, undefined]]) }),
    )
    assert.deepEqual(await entries(), ['free /ledger: not recorded'])
  })
})
