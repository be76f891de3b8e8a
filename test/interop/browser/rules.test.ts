/**
 * Checks the dashboard's rules on every view and action that a crawler finds, so that a new one is covered as soon as
 * stage.ts has data for it. `PICTURES=folder` saves screenshots.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { Readable } from 'node:stream'
import { mock } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { withParams } from '../../../adapters/operator/browser/address.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { runCli } from '../../integration/adapters/run-cli.ts'
import { until } from '../../support/until.ts'
import { Chromium } from './chromium.ts'
import { createTargets, inSources, type Offer, Stage } from './stage.ts'

const changeMethods = [
  'setData',
  'revert',
  'freeHolders',
  'workAction',
  'jobAction',
  'sendEvent',
  'retryJobs',
  'transferLeadership',
] as const

/** The actions that need no condition: they lose nothing, or their target's id is never reused. */
const unconditional = /^(?:Pause|Run now|Drain|Remove item|Free|Make leader)/

/** The only action that changes nothing. Its button and its command send different requests for the same file. */
const download = 'Download a snapshot'

const shows = (selector: string, text: string): string =>
  `document.querySelector(${JSON.stringify(selector)})?.innerText.includes(${JSON.stringify(text)})`

const defaults = new Set(['false', '[]', 'null'])
const normalized = (call: unknown): unknown =>
  JSON.parse(JSON.stringify(call, (_, value) => (defaults.has(JSON.stringify(value)) ? undefined : value)))

describe('every view and action of the dashboard', () => {
  let browser: Chromium
  let stage: Stage
  let removeTargets: () => Promise<void>
  let views: readonly string[]
  let offers: readonly Offer[]

  const crawl = async (): Promise<void> => {
    ;({ views, offers } = await stage.crawl())
  }
  before(async () => {
    browser = await Chromium.start()
    stage = await Stage.start(browser)
    removeTargets = await createTargets(stage.coord)
    await crawl()
  })
  afterEach(async () => {
    mock.restoreAll()
    await stage.page.evaluate('window.isLosing = false')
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
    const runAs = (body: string): Buffer =>
      execFileSync('sh', ['-c', `npx() { shift 2; ${body}; }; ${line}`], { input: '' })
    const words = runAs(`printf '%s\\0' "$@"`).toString().split('\0').slice(0, -1)
    if (words.includes('-')) mock.getter(process, 'stdin', () => Readable.from([runAs('cat')]))
    return runCli(words, { COORD_PEERS: stage.coord.member.address })
  }

  it('is found by the crawler', async () => {
    const verbs = inSources(/\bverb: ([^\n]*)/g).flatMap(
      (code) => code.split(', of:')[0]?.match(/(?<=')[A-Z][\w ]+(?=')/g) ?? [],
    )
    assert.ok(verbs.length > 20)
    for (const view of process.env['PICTURES'] === undefined ? [] : views) {
      await stage.open(view)
      await stage.picture(`view${view}`)
    }
    assert.deepEqual(stage.page.problems, [])
    assert.deepEqual(new Set([...offers.map(({ verb }) => verb), 'End session']), new Set(verbs))
    assert.ok(offers.some(({ label }) => label === 'Edit /'))
  })

  it('sends the same request with its button as with its command, and spares targets that are newer', async () => {
    const calls = interceptChanges()
    const conditional: string[] = []
    for (const { view, label } of offers.filter(({ verb }) => verb !== download)) {
      await stage.openDialog(view, label)
      await stage.picture(`dialog ${label}`)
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
      return [await operator.work(), await operator.jobGroups('hooks'), await operator.recentChanges()]
    }
    const before = await state()
    for (const line of conditional) {
      const { text } = await runCommand(line)
      assert.match(text, /has changed since it was shown|: 0\b|has version/, line)
      assert.deepEqual(await state(), before, line)
    }
    await crawl()
  })

  it('acts once, however often Enter is pressed', async () => {
    const { page } = stage
    let calls = 0
    const success = { changed: 1, message: 'done', freed: [], silent: [] }
    const count = async (): Promise<object> => {
      calls += 1
      return success
    }
    for (const method of changeMethods) mock.method(Operator.prototype, method, count)
    await page.evaluate(`window.changes = 0; window.fetch = ((fetch) => (url, init) => {
      if (init?.method === 'POST') changes += 1
      return window.isLosing && init?.method === 'POST' ? Promise.reject(new Error('lost')) : fetch(url, init)
    })(window.fetch)`)
    const enter = async (): Promise<void> => {
      if (
        await page.evaluate(
          "document.querySelector('dialog input')?.focus() ?? Boolean(document.querySelector('dialog'))",
        )
      )
        await page.press('Enter')
    }
    const changing = offers.filter(({ verb }) => verb !== download)
    for (const [index, { view, label, verb }] of changing.entries()) {
      await stage.openDialog(view, label)
      // A request without an answer may have acted too. A transfer would wait for a leader that never comes.
      const isLosing = index % 5 === 4 || verb === 'Make leader'
      await page.evaluate(`changes = 0; isLosing = ${isLosing}`)
      calls = 0
      await enter()
      await page.until("changes > 0 && !document.querySelector('dialog')?.innerText.includes('Working…')")
      const answer = await page.text('dialog [role=status]')
      await enter()
      assert.deepEqual([await page.evaluate('changes'), calls], [1, isLosing ? 0 : 1], label)
      assert.equal(await page.text('dialog [role=status]'), answer, label)
    }
  })

  it('finds each text of a table, apart from counts and times, and nothing else', async () => {
    const { page } = stage
    type Row = { readonly table: string; readonly isSearched: boolean; readonly cells: readonly string[] }
    const rows = (): Promise<Row[]> =>
      page.evaluate(`[...document.querySelectorAll('tbody tr:not(.note)')].map((row) => ({
        table: location.hash.slice(1).replace(/[/?].*/s, (rest) => (rest.startsWith('/') ? '/' : '')) + (row.closest('section')?.dataset.title ?? ''),
        isSearched: row.closest('table').hasAttribute('data-searched'),
        cells: [...row.querySelectorAll('td:not(.do, .number)')].map((cell) => cell.innerText),
      }))`)
    const unsearched =
      /\n|(?:,? (?:since|until) )?(?:\d\d:\d\d:\d\d|(?:in )?\b\d+ (?:ms|s|min|h|d)\b(?: ago)?|\bnow\b)|\(show [a-z ]+\)|and \d+ more/
    const [tried, ofMember, missed] = [new Set<string>(), new Set<string>(), [] as string[]]
    for (const view of views) {
      await stage.open(view)
      const all = await rows()
      const search = (text: string): Promise<void> => stage.open(withParams(view, { search: text }))
      for (const { table, isSearched, cells } of all.filter((row, at) => all[at + 3]?.table !== row.table)) {
        if (isSearched) ofMember.add(table)
        for (const [column, cell] of cells.entries())
          for (const text of cell.split(unsearched).map((part) => part.trim())) {
            // Texts that differ only in their digits are alike.
            const kind = `${table} ${column} ${text.replace(/[\da-f]{12,}|\d+/g, '0')}`
            if (!/[a-z]{2}|\d\.\d|^0x/i.test(text) || tried.size === tried.add(kind).size) continue
            await search(text.toUpperCase())
            const isThere = (row: Row): boolean => row.table === table && row.cells.some((own) => own.includes(text))
            if (!(await rows()).some(isThere)) missed.push(`${view} ${table}: ${text}`)
          }
      }
      if (all.length === 0 || tried.size === tried.add(all.map(({ table }) => table).join()).size) continue
      await search('no such text')
      assert.deepEqual(await rows(), [], view)
    }
    assert.deepEqual(missed, [])
    // Any other table searches its own cells, so it cannot miss a column.
    assert.equal(ofMember.size, inSources(/(isSearched: true)/g).length, [...ofMember].join())
  })

  it('finds a row by the texts of its page, but not by a value that the visitor may not see', async () => {
    const searches = [
      '#services?search=sesame',
      '#services//services/search?search=sesame',
      '#jobs/hooks?search=approve',
    ]
    for (const mode of ['up', 'hidden'] as const) {
      await stage.switchTo(mode)
      for (const view of searches) {
        await stage.open(view)
        const found = await stage.page.evaluate("document.querySelectorAll('tbody tr').length")
        assert.equal(found, mode === 'up' ? 1 : 0, `${mode} ${view}`)
      }
    }
  })

  it('shows each problem of the overview on its own page too', async () => {
    await stage.open('')
    assert.match(await stage.page.text('main'), /checkout takes no requests: all instances are draining/)
    await stage.click('details.more summary')
    assert.match(await stage.page.text('main'), /hooks 1 group is paused/)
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
    const denials = ['denied', 'throwing', 'redirected', 'login'] as const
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
      await page.until(
        '/^(?:Access denied|The authorize callback failed|You are no longer signed in)[^\\n]*$/.test(document.body.innerText)',
      )
      await stage.switchTo('up')
      await page.until("document.querySelector('main:not(.stale, .alone)')")
    }
  })

  it('offers only actions that reach the member if values are hidden', async () => {
    await stage.switchTo('hidden')
    const hidden = (await stage.crawl()).offers
    const missing = offers.filter(({ label }) => !hidden.some((offer) => offer.label === label))
    assert.deepEqual([...new Set(missing.map(({ verb }) => verb))].sort(), [download, 'Edit', 'Revert', 'Roll back'])
    interceptChanges()
    for (const { view, label } of new Map(hidden.map((offer) => [offer.verb, offer])).values()) {
      await stage.openDialog(view, label)
      assert.equal(
        await stage.page.evaluate("document.querySelectorAll('dialog input:not([required])').length"),
        1,
        label,
      )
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

    it('downloads the same snapshot as its command saves', async () => {
      const folder = await mkdtemp(`${tmpdir()}/snapshots-`)
      try {
        await stage.openDialog('#tree', download)
        await stage.page.evaluate('URL.createObjectURL = (blob) => ((window.saved = blob), "#tree")')
        await stage.page.evaluate('HTMLAnchorElement.prototype.click = () => {}')
        await runCommand((await stage.page.text('dialog code')).replace('coord.snapshot', `${folder}/command`))
        assert.match(await stage.confirm(), /^Downloaded coord-/)
        const bytes = await stage.page.evaluate<number[]>('saved.arrayBuffer().then((all) => [...new Uint8Array(all)])')
        await writeFile(`${folder}/button`, Buffer.from(bytes))
        const nodesIn = async (name: string): Promise<number> =>
          JSON.parse((await runCli(['verify', `${folder}/${name}`, '--json'], {})).out).nodes
        assert.ok((await nodesIn('button')) > 500)
        assert.equal(await nodesIn('button'), await nodesIn('command'))
      } finally {
        await stage.page.evaluate('delete HTMLAnchorElement.prototype.click')
        await rm(folder, { recursive: true })
      }
    })

    it('has a command for any bytes, and for a search within a group', async () => {
      await stage.coord.namespace('/', { valueEncoding: 'view' }).create('/blob', new Uint8Array([255, 254]))
      await stage.coord.namespace('/', { valueEncoding: 'utf8' }).create('/motto', 'plain')
      const everyByte = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).toString('hex')
      const dialogs = [
        ['#/blob', 'Edit', everyByte],
        ['#/motto', 'Edit', '-'],
        ['#/motto', 'Edit', 'a\tb é %s\n'],
        ['#jobs/hooks?group=acme&search=third', 'Retry these'],
      ]
      const calls = interceptChanges()
      for (const [view = '', label = '', text] of dialogs) {
        await stage.openDialog(view, label)
        if (text !== undefined) await stage.fill('dialog textarea', text)
        await stage.confirm()
        await stage.picture(`command${view}`)
        await runCommand(await stage.page.text('dialog code'))
        const [ofButton, ofCommand] = calls.splice(0).map(normalized)
        assert.deepEqual(ofCommand, ofButton, view)
      }
    })

    it('offers no command for a search that the CLI would extend to hidden values', async () => {
      await stage.switchTo('hidden')
      await stage.openDialog('#jobs/hooks?search=third', 'Retry these')
      assert.equal(await stage.page.text('dialog code'), '')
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
      await stage.page.until(`${shows('main', 'This job is gone.')} && !document.querySelector('.facts, main .bad')`)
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

    it('follows a dead letter that was set aside when it is retried', async () => {
      const refunds = stage.coord.jobs<string>('refunds')
      const worker = await refunds.work((month) => Promise.reject(new Error(month)), { attempts: 1 })
      worker.on('failed', () => {})
      for (const month of ['january', 'february'])
        await assert.rejects((await refunds.submit(month, { id: 'ann' })).result())
      await worker.close()
      await stage.open('#jobs/refunds?search=january')
      await stage.openDialog(
        await stage.page.evaluate("document.querySelector('td:has(~ [data-label=Why]) a').hash"),
        'Retry job ann~',
      )
      assert.equal(await stage.confirm(), '1 job resubmitted.')
      await stage.page.until(`${shows('.facts', 'waiting')} && document.querySelector('[aria-label="Cancel job ann"]')`)
    })

    it("says that it has spared some of a group's jobs", async () => {
      await stage.openDialog('#jobs/orders?group=shop-0', 'Cancel all')
      await stage.coord.jobs('orders').submit(0, { id: 'order-30', group: 'shop-0', replace: true })
      assert.match(await stage.confirm(), /^7 jobs cancelled. The others have changed since this dialog opened/)
    })

    it('says what holds a job back, and pauses, resumes, retries and cancels a group', async () => {
      const hooks = stage.coord.jobs('hooks')
      await stage.open('#jobs/hooks')
      assert.match(await stage.page.text('main'), /waits for job third, which has the same orderKey \(show that job\)/)
      assert.match(await stage.page.text('main'), /its group globex is paused \(show the group\)/)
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

    it('has a pager for its rankings, and for more than 1,000 recipes', async () => {
      const { coord, page } = stage
      const numbers = (length: number): string[] => Array.from({ length }, (_, index) => `${1000 + index}`)
      await Promise.all(numbers(1050).map((name) => coord.queue(`/shelves/${name}`).put(1)))
      await Promise.all(numbers(1050).map((name) => coord.jobs(`zone-${name}`).submit(1)))
      const imports = coord.jobs<string>('imports')
      const worker = await imports.work(
        (error, { signal }) => (error === '' ? once(signal, 'abort') : Promise.reject(new Error(error))),
        { attempts: 1, capacity: 30, graceMs: 0 },
      )
      worker.on('failed', () => {})
      await Promise.all(
        numbers(25)
          .flatMap((error) => [error, error, ''])
          .map((error) => imports.submit(error)),
      )
      await until('all have failed or run', async () =>
        isDeepStrictEqual(await imports.counts(), { waiting: 0, running: 25, failed: 50 }),
      )
      const lists = [
        ['#queues?from=900', /^1,001–1,051 of 1,051$/, '/shelves/2049'],
        ['#jobs?from=900', /^1,001–1,05\d of 1,05\d$/, 'zone-2049'],
        ['#/shelves?sizes-from=900', /^1,001–1,050 of 1,050$/, '/shelves/2049'],
        ['#jobs?search=imports', /^21–2\d of 2\d$/, 'imports'],
        ['#jobs/imports', /^21–25 of 25$/, 'Error: 10'],
      ] as const
      for (const [view, range, row] of lists) {
        await stage.open(view)
        await page.evaluate(
          "[...document.querySelectorAll('table + .pages, section + .pages')][0].lastElementChild.click()",
        )
        await stage.open(await page.evaluate('location.hash'))
        const pager = "document.querySelector('table + .pages, section + .pages')"
        assert.match(await page.evaluate(`${pager}.querySelector('span').innerText`), range, view)
        assert.ok((await page.evaluate<string>(`${pager}.previousElementSibling.innerText`)).includes(row), view)
        const colours = `[...${pager}.querySelectorAll('button')].map((button) => getComputedStyle(button).color)`
        assert.equal(new Set(await page.evaluate<string[]>(colours)).size, 2, 'a disabled button looks different')
        await stage.picture(`pager${view}`, pager)
      }
      await worker.close()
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
      assert.match(
        await stage.page.text('dialog'),
        /End the session of shop-1 pid \d+\?.*other locks of the session end with it: \/locks/s,
      )
      assert.match(await stage.confirm(), /has ended/)
    })
  })
})
