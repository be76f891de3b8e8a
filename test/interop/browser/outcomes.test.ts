/** The dashboard shows what has really happened. `PICTURES=folder` saves screenshots. */
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { Operator, operatorCallOf } from '../../../lib/operator/index.ts'
import { Chromium } from './chromium.ts'
import { createTargets, Stage } from './stage.ts'

describe('the outcomes on the dashboard', () => {
  let browser: Chromium
  let stage: Stage
  before(async () => {
    browser = await Chromium.start()
    stage = await Stage.start(browser)
    await createTargets(stage.coord)
  })
  afterEach(() => mock.restoreAll())
  after(async () => {
    await browser?.[Symbol.asyncDispose]()
    await stage?.[Symbol.asyncDispose]()
  })

  const shows = (selector: string, pattern: RegExp): Promise<void> =>
    stage.page.until(`${pattern}.test(document.querySelector(${JSON.stringify(selector)})?.innerText)`)

  it('warn of the jobs that a cancellation starts, and of draining the last instance', async () => {
    for (const [view, label, warning] of [
      ['#jobs/hooks', 'Cancel failed job third', /later jobs with the order key third run without/],
      ['#services//services/search', 'Drain', /No other instance is in use, so the service takes no requests/],
      ['#workers//exports', 'Drain', /No other worker is in use/],
    ] as const) {
      await stage.openDialog(view, label)
      assert.match(await stage.page.text('dialog .warn'), warning)
      await stage.picture(`warning${view}`)
    }
  })

  it('link to all holders and waiters of a semaphore, and free one holder', async () => {
    await stage.open('#locks?search=slots')
    await stage.picture('locks')
    await stage.click('[data-label=Waiting] a')
    await shows('[data-title=Waiting]', /^Waiting\s+5/)
    await stage.picture('lock')
    await stage.openDialog('#locks//slots', 'Free /slots')
    assert.match(await stage.confirm(), /^shop-1 pid \d+ has released it/)
    await stage.picture('freed')
    await shows('[data-title=Waiting]', /^Waiting\s+4/)
  })

  it('name the process of a remote holder, and not its member', async () => {
    const server = await serveClients(stage.coord, { port: 0, authenticate: () => ({ root: '/', access: 'write' }) })
    try {
      await using client = await connect([server.address])
      await client.lock('/remote')
      await stage.openDialog('#locks?search=remote', 'Free')
      assert.match(await stage.page.text('dialog p'), /^127\.0\.0\.1\S* .*through shop-1 will be asked/)
    } finally {
      await server.close()
    }
  })

  it('pause a group that has no jobs', async () => {
    await stage.openDialog('#jobs/letters', 'Pause a group')
    assert.match(await stage.confirm(), /Paused the group initech of letters, which has no jobs/)
    await stage.openDialog('#jobs/letters?group=hooli', 'Pause')
    assert.match(await stage.confirm(), /Paused the group hooli/)
  })

  it('scroll to the failed jobs, and leave room for the state beside a long name', async () => {
    await stage.coord.jobs('hooks').group('a-long-name-'.repeat(15)).pause({ reason: 'their endpoint is down' })
    await stage.open('#jobs/hooks')
    await stage.picture('queue')
    const width = "document.querySelector('[data-title=Groups] [data-label=State]').offsetWidth"
    assert.ok((await stage.page.evaluate<number>(width)) >= 140)
    await stage.page.show({ width: 1024, height: 600 })
    assert.ok((await stage.page.evaluate<number>('document.documentElement.scrollWidth')) <= 1024)
    await stage.page.show({ width: 390, height: 600 })
    await stage.click('.contents button:last-child')
    await stage.page.until("document.querySelector('[data-title=Failed]').getBoundingClientRect().top < 300")
    await stage.page.show({ width: 1280, height: 900 })
  })

  it('move to the last page of a list that has shrunk', async () => {
    for (const view of ['#locks?from=500', '#queues//parcels?from=500']) {
      await stage.open(view)
      await shows('.pages', /101–12\d of/)
    }
  })

  it('show the history of a deleted node, and revert its deletion', async () => {
    const operate = operatorCallOf(stage.coord)
    await stage.coord.create('/motto', 'plain')
    await operate('delete', '/motto', { reason: 'unused' })
    await stage.open('#/motto')
    await shows('[data-title=History]', /rm.*unused/s)
    await stage.picture('deleted')
    await stage.openDialog('#/motto', 'Revert')
    assert.equal(await stage.confirm(), '')
    await shows('.value', /plain/)
  })

  it('refresh the history of a configuration, and mark where the list of changes is cut', async () => {
    const flags = await stage.coord.treeCache('/flags')
    await flags.publish({ dark: 0 })
    await stage.open('#/flags')
    for (let count = 1; count <= 21; count++) await flags.publish({ dark: count }, { reason: `release ${count}` })
    await shows('[data-title=History]', /release 21.*before change 3 are no longer kept/s)
    await stage.open('#events')
    await shows(
      '[data-title=Changes]',
      /Older revisions by applications are not listed.*revert\s+.motto.*drain\s+.services.checkout 127.0.0.1:8080/s,
    )
    await stage.picture('changes', "document.querySelector('tr.note')")
  })

  it('show the events of a member that has restarted unnoticed', async () => {
    await stage.open('#events')
    const event = { number: 1, at: Date.now(), kind: 'role', type: 'leader', text: 'the first event after the restart' }
    mock.method(Operator.prototype, 'events', ({ after = 0 }) => (after === 0 ? [event] : []))
    await shows('.incidents', /^[\d:\s]+the first event after the restart$/)
  })

  it('withdraw the verdicts on stopping as soon as the voters change, and call no one a follower without a leader', async () => {
    await stage.open('')
    await shows('[data-title=Members]', /yes/)
    mock.method(Operator.prototype, 'mayStop', () => new Promise(() => {}))
    const overview = new Operator(stage.coord).overview()
    const members = overview.members.map((member, at) => ({
      ...member,
      role: ['looking', 'follower', 'unreachable'][at],
    }))
    const failed = { serving: false, leader: undefined, role: 'looking', reason: 'its store has failed', members }
    mock.method(Operator.prototype, 'overview', () => ({ ...overview, ...failed }))
    await shows('h1', /Its store has failed/)
    assert.doesNotMatch(await stage.page.text('[data-title=Members]'), /yes|follower|up to date/)
    await stage.picture('failed-store')
  })

  // This comes last.
  it('are grey and without actions once the coord has closed', async () => {
    await stage.coord.close({ timeoutMs: 0 })
    assert.equal(stage.coord.explain().serving, false)
    for (const view of ['#locks', '#jobs/hooks', '']) {
      await stage.open(view)
      await shows('main.stale', /has stopped/)
      assert.equal(await stage.page.evaluate("document.querySelector('.dot.good, main button[aria-label]')"), null)
      await stage.picture(`closed${view}`)
    }
    assert.doesNotMatch(await stage.page.text('main'), /\d of \d|up to date/)
  })
})
