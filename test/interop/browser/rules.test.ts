/**
 * Checks the dashboard's rules on every view and action that a crawler finds, so that a new one is covered as soon as
 * stage.ts has data for it. `PICTURES=folder` saves screenshots.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mock } from 'node:test'
import { Operator } from '../../../lib/operator/index.ts'
import { runCli } from '../../integration/adapters/run-cli.ts'
import { Chromium } from './chromium.ts'
import { createTargets, type Offer, Stage } from './stage.ts'

const changeMethods = ['setData', 'revert', 'freeHolders', 'workAction', 'jobAction', 'sendEvent', 'retryJobs'] as const

/** The actions that need no condition: they lose nothing, or their target's id is never reused. */
const unconditional = /^(?:Pause|Run now|Drain|Remove item|Free|Resume 127\.)/

const shows = (selector: string, text: string): string =>
  `document.querySelector(${JSON.stringify(selector)})?.innerText.includes(${JSON.stringify(text)})`

describe('every view and action of the dashboard', () => {
  let browser: Chromium
  let stage: Stage
  let removeTargets: () => Promise<void>
  let views: readonly string[]
  let offers: readonly Offer[]

  const crawl = async (): Promise<void> => {
    ;({ views, offers } = await stage.crawl())
    // The download changes nothing, and the root's Edit is like that of any other node.
    offers = offers.filter(({ view, verb }) => view !== '#tree' && verb !== 'Download a snapshot')
  }
  before(async () => {
    browser = await Chromium.start()
    stage = await Stage.start(browser)
    removeTargets = await createTargets(stage.coord)
    await crawl()
  })
  afterEach(async () => {
    mock.restoreAll()
    await stage.switchTo('up')
    await stage.page.until("document.querySelector('main:not(.stale, .alone)')")
  })
  after(async () => {
    await browser?.[Symbol.asyncDispose]()
    await stage?.[Symbol.asyncDispose]()
  })

  /** Records the changes that reach the member, instead of making them. */
  function interceptChanges(): unknown[][] {
    const calls: unknown[][] = []
    for (const method of changeMethods)
      mock.method(Operator.prototype, method, (...args: unknown[]) => {
        calls.push([method, ...args.map((arg) => (arg instanceof Uint8Array ? [...arg] : arg))])
        return Promise.reject(new Error('intercepted'))
      })
    return calls
  }

  /** Lets a shell split the dialog's command, and runs it. */
  function runCommand(line: string) {
    const script = line.replace(/^npx --no embedded-coord /, "printf '%s\\0' ")
    const words = execFileSync('sh', ['-c', script], { encoding: 'utf8' }).split('\0').slice(0, -1)
    return runCli(words, { COORD_PEERS: stage.coord.member.address })
  }

  it('is found by the crawler', async () => {
    const verbs = ['Cancel', 'Cancel all', 'Drain', 'Edit', 'Free', 'Pause', 'Remove', 'Resume', 'Retry', 'Retry all']
    verbs.push('Retry failed', 'Retry these', 'Revert', 'Roll back', 'Run now', 'Send')
    for (const view of process.env['PICTURES'] === undefined ? [] : views) {
      await stage.open(view)
      await stage.picture(`view${view}`)
    }
    assert.deepEqual(stage.page.problems, [])
    assert.deepEqual([...new Set(offers.map(({ verb }) => verb))].sort(), verbs)
  })

  it('sends the same request with its button as with its command, and spares targets that are newer', async () => {
    const calls = interceptChanges()
    const defaults = new Set(['false', '[]', 'null'])
    const normalized = (call: unknown): unknown =>
      JSON.parse(JSON.stringify(call, (_, value) => (defaults.has(JSON.stringify(value)) ? undefined : value)))
    const conditional: string[] = []
    for (const { view, label } of offers) {
      await stage.openDialog(view, label)
      await stage.fill('dialog input[placeholder]', "-> Ann's ticket")
      if (label.startsWith('Edit')) await stage.fill('dialog textarea', JSON.stringify(["it's", 'x'.repeat(700)]))
      const buttons = (await stage.page.text('dialog .buttons')).split('\n')
      assert.ok(buttons.length === 2 && buttons[1] !== 'Cancel', `${label}: ${buttons.join()}`)
      const line = await stage.page.text('dialog code')
      assert.match(await stage.confirm(), /Intercepted/, label)
      await runCommand(line)
      const [ofButton, ofCommand] = calls.splice(0).map(normalized)
      assert.deepEqual(ofCommand, ofButton, line)
      assert.equal(line.includes('--as-of'), !unconditional.test(label), line)
      if (line.includes('--as-of')) conditional.push(line)
    }
    mock.restoreAll()

    await removeTargets()
    removeTargets = await createTargets(stage.coord)
    const operator = new Operator(stage.coord)
    const state = async (): Promise<unknown> => {
      await stage.coord.sync()
      const { jobs, workers, configurations } = await operator.work()
      return [jobs, workers, configurations, await operator.jobGroups('hooks'), await operator.recentChanges()]
    }
    const before = await state()
    for (const line of conditional) {
      const { text } = await runCommand(line)
      assert.match(text, /has changed since it was shown|: 0\b|has version/, line)
      assert.deepEqual(await state(), before, line)
    }
    await crawl()
  })

  it('shows each problem of the overview on its own page too', async () => {
    await stage.open('')
    assert.match(await stage.page.text('main'), /checkout takes no requests: all instances are draining/)
    const links = await stage.page.evaluate<string[]>("[...document.querySelectorAll('.trouble a')].map((a) => a.hash)")
    assert.ok(links.length >= 4, links.join())
    for (const link of links) {
      await stage.open(link)
      await stage.page.until("document.querySelector('.facts .bad, .facts .warn')")
    }
  })

  it('marks its data as old during an outage, removes it after a denial, and recovers', async () => {
    const { page } = stage
    const rows = "document.querySelectorAll('tr, .facts, .value').length"
    const denials = ['denied', 'redirected', 'login'] as const
    for (const [index, view] of views.entries()) {
      await stage.open(view)
      const before = await page.evaluate<number>(rows)
      await stage.switchTo('down')
      await page.until(`${shows('main.stale', 'does not respond')} && document.title.startsWith('⚠')`)
      assert.match(await page.text('[role=alert]'), /: the server responded with status 502$/)
      assert.doesNotMatch(await page.text('main'), /quorum serves|up to date|Bad Gateway/, view)
      assert.deepEqual(
        await page.evaluate(`[${rows}, document.querySelector('main button[aria-label]')]`),
        [before, null],
        view,
      )
      if (view === '' || view === '#jobs/hooks') await stage.picture(`outage${view}`)
      await stage.switchTo(denials[index % denials.length] as 'denied')
      await page.until('/^(?:Access denied|You are no longer signed in)[^\\n]*$/.test(document.body.innerText)')
      await stage.switchTo('up')
      await page.until("document.querySelector('main:not(.stale, .alone)')")
    }
  })

  it('offers only actions that reach the member if values are hidden', async () => {
    await stage.switchTo('hidden')
    const hidden = (await stage.crawl()).offers
    const missing = offers.filter(({ label }) => !hidden.some((offer) => offer.label === label))
    assert.deepEqual([...new Set(missing.map(({ verb }) => verb))].sort(), ['Edit', 'Revert', 'Roll back'])
    interceptChanges()
    for (const { view, label } of new Map(hidden.map((offer) => [offer.verb, offer])).values()) {
      await stage.openDialog(view, label)
      assert.equal(await stage.page.evaluate("document.querySelectorAll('dialog input').length"), 1, label)
      assert.match(await stage.confirm(), /Intercepted/, label)
    }
  })

  it('keeps its search and its page in the address, and has a pager for a list that is cut off', async () => {
    const { page } = stage
    const address = (): Promise<string> => page.evaluate('location.hash')
    const paged: string[] = []
    for (const view of views) {
      await stage.open(view)
      const fields = await page.evaluate<string[]>("[...document.querySelectorAll('.search')].map((f) => f.ariaLabel)")
      const longest = "Math.max(0, ...[...document.querySelectorAll('tbody')].map(({ rows }) => rows.length))"
      const hasNext = await page.evaluate<boolean>(
        "Boolean(document.querySelector('.pages button:last-child:enabled'))",
      )
      assert.ok(hasNext || (await page.evaluate<number>(longest)) < 100, view)
      const pagers = await page.evaluate<number>("document.querySelectorAll('.pages').length")
      for (let pager = 0; pager < pagers; pager++) {
        await stage.open(view)
        const firsts =
          "[...document.querySelectorAll('tbody tr:first-child td:first-child')].map((cell) => cell.innerText).join()"
        const before = await page.evaluate<string>(firsts)
        await page.evaluate(`document.querySelectorAll('.pages')[${pager}].lastElementChild.click()`)
        await stage.open(await address())
        assert.notEqual(await page.evaluate(firsts), before, view)
        paged.push(view)
      }
      for (const field of fields.map((label) => `[aria-label="${label}"]`)) {
        await stage.open(view)
        await stage.fill(field, 'zz & ?')
        await stage.open(await address())
        assert.equal(await page.evaluate(`document.querySelector('${field}').value`), 'zz & ?', view)
      }
    }
    for (const view of ['#jobs/orders', '#queues//parcels', '#locks']) assert.ok(paged.includes(view), view)
  })

  describe('in particular', () => {
    it('lists the job with the searched id first, whatever spaces surround it', async () => {
      await stage.open('#jobs/orders?search=+order-1+')
      assert.equal(await stage.page.text('td:has(~ [data-label=Due])'), 'order-1')
    })

    it('closes a dialog when the visitor goes back', async () => {
      await stage.openDialog('#jobs/letters', 'Resume')
      await stage.page.evaluate('history.back()')
      await stage.page.until("!document.querySelector('dialog')")
    })

    it("shows the member's answer", async () => {
      await stage.openDialog('#schedules//schedule/report', 'Run now')
      assert.match(await stage.confirm(), /the run will start within ten seconds/)
    })

    it('asks before it replaces JSON or CBOR with other data, and names a rollout that the change cancels', async () => {
      const db = await stage.coord.treeCache('/db')
      await db.publish({ host: 'db-1', pool: { max: 10 } })
      await stage.openDialog('#/db/pool', 'Edit')
      await db.rollOut({ host: 'db-2', pool: { max: 20 } }, { percent: 100 })
      assert.match(await stage.confirm(), /or its rollout, so nothing was written/)
      await stage.openDialog('#/db/pool', 'Edit')
      assert.match(await stage.page.text('dialog'), /cancels the open rollout of \/db/)
      await stage.fill('dialog textarea', '{"max":15,}')
      assert.match(await stage.confirm(), /holds JSON or CBOR/)
      await stage.picture('question')
      assert.deepEqual((await stage.coord.getData('/db/pool')).data, { max: 10 })
      await stage.click('dialog [type=checkbox]')
      assert.equal(await stage.confirm(), '')
      await stage.page.until(
        `${shows('.value', '{"max":15,}')} && ${shows('[data-label="Value before"]', '{"max":10}')}`,
      )
    })

    it('edits CBOR as bytes if JSON cannot represent it', async () => {
      await stage.coord.create('/launch', { at: new Date(0) })
      await stage.openDialog('#/launch', 'Edit')
      assert.match(await stage.page.text('.value pre'), /1970-01-01/)
      assert.equal(await stage.page.evaluate("document.querySelector('textarea').ariaLabel"), 'Value as Hex')
    })

    it('follows the children of a node', async () => {
      await stage.coord.create('/shelf/a', 1, { parents: true })
      await stage.open('#/shelf')
      await stage.coord.multi([
        { type: 'create', path: '/shelf/b' },
        { type: 'delete', path: '/shelf/a' },
      ])
      await stage.page.until("document.querySelector('.children').innerText.trim() === 'b'")
    })

    it('shows a failed job although its id is in use again, and then that it is gone', async () => {
      await stage.coord.jobs('hooks').submit('hang', { id: '-Nx3k', delayMs: 3_600_000 })
      await stage.open('#jobs/hooks?search=Nx3k')
      const link = await stage.page.evaluate<string>("document.querySelector('td:has(~ [data-label=Why]) a').hash")
      await stage.openDialog(link, 'Cancel failed job')
      assert.equal(await stage.confirm(), '1 job cancelled.')
      await stage.page.until(`${shows('main', 'There is no job')} && !document.querySelector('.facts')`)
      assert.equal((await stage.coord.jobs('hooks').job('-Nx3k').status())?.state, 'waiting')
    })

    it('offers no action on the page of a failed job whose id now belongs to another job', async () => {
      const bills = stage.coord.jobs<string>('bills')
      const worker = await bills.work((month) => Promise.reject(new Error(month)), { attempts: 1 })
      worker.on('failed', () => {})
      const fail = async (month: string, replace: boolean): Promise<string> => {
        await assert.rejects((await bills.submit(month, { id: 'ann', replace })).result())
        await stage.open('#jobs/bills')
        return stage.page.evaluate("document.querySelector('td:has(~ [data-label=Why]) a').hash")
      }
      const expectNoAction = async (link: string, text: RegExp): Promise<void> => {
        await stage.open(link)
        assert.deepEqual(await stage.page.text('main .buttons'), '')
        assert.match(await stage.page.text('main'), text)
      }
      const [january, february] = [await fail('january', true), await fail('february', true)]
      await expectNoAction(january, /ended.*january/s)
      await fail('march', false)
      await expectNoAction(february, /its id has changed/)
      await worker.close()
      await bills.submit('april', { id: 'ann', idKeptMs: 3_600_000 })
      await expectNoAction(february, /ended/)
    })

    it("says that it has spared some of a group's jobs", async () => {
      await stage.openDialog('#jobs/orders?group=shop-0', 'Cancel all')
      await stage.coord.jobs('orders').submit(0, { id: 'order-30', group: 'shop-0', replace: true })
      assert.match(await stage.confirm(), /^7 jobs cancelled. The others have changed since this dialog opened/)
    })

    it('says what holds a job back, and pauses, resumes, retries and cancels a group', async () => {
      const hooks = stage.coord.jobs('hooks')
      await stage.open('#jobs/hooks')
      assert.match(await stage.page.text('main'), /waits for job third, which has the same orderKey Show that job/)
      assert.match(await stage.page.text('main'), /its group globex is paused Show the group/)
      const act = async (label: string): Promise<string> => {
        await stage.openDialog('#jobs/hooks?group=acme', label)
        await stage.picture(label)
        return stage.confirm()
      }
      assert.equal(await act('Pause'), 'Paused the group acme of hooks.')
      assert.equal(await act('Retry failed'), '2 jobs resubmitted.')
      await stage.openDialog('#jobs/hooks', 'Cancel all group acme')
      await hooks.submit('hang', { id: 'late', group: 'acme' })
      assert.equal(await stage.confirm(), '4 jobs cancelled.')
      assert.deepEqual(
        (await hooks.group('acme').list('waiting')).map(({ id }) => id),
        ['late'],
      )
      assert.equal(await act('Resume'), 'Resumed the group acme of hooks.')
      assert.equal((await hooks.group('globex').status()).waiting, 1)
    })

    // This comes last, because the other work ends with the session.
    it('ends the session of a holder that does not release its lock', async () => {
      await new Promise<void>(
        (entered) => void stage.coord.withLock('/ledger', () => new Promise(() => entered())).catch(() => {}),
      )
      await stage.openDialog('#locks?search=ledger', 'Free')
      assert.match(await stage.confirm(), /has not stopped yet/)
      assert.match(await stage.page.text('dialog code'), /--session --holder/)
      await stage.picture('force')
      await stage.click('dialog [type=checkbox]')
      assert.match(await stage.confirm(), /has ended/)
    })
  })
})
