/**
 * Tests the dashboard in Chromium against three real processes, of which one is stalled and one is killed. It also
 * covers 100,000 nodes, values that contain HTML, a phone viewport, keyboard navigation and dark mode.
 */

import assert from 'node:assert/strict'
import { version } from '../../../lib/base/version.ts'
import { until } from '../../support/until.ts'
import { Chromium, hasChromium, type Page, type Screen } from './chromium.ts'
import { type PageProcess, startFleet } from './page-fleet.ts'

const markup = '<img src=x onerror="alert(1)"><script>alert(2)</script>'
const desktop: Screen = { width: 1280, height: 900 }
const phone: Screen = { width: 390, height: 844, mobile: true }

/** Builds an expression for the single-line text of the table row that starts with `start`. */
const row = (start: string): string =>
  `([...document.querySelectorAll('tr')].map((row) => row.innerText.replace(/\\s+/g, ' ').trim()).find((text) => text.startsWith(${JSON.stringify(start)})) ?? '')`

const includes = (selector: string, text: string): string =>
  `document.querySelector(${JSON.stringify(selector)})?.innerText.includes(${JSON.stringify(text)})`

describe('the dashboard in Chromium', () => {
  let browser: Chromium
  let fleet: [PageProcess, PageProcess, PageProcess]
  let page: Page

  before(async () => {
    assert.ok(hasChromium(), 'these tests need the Debian package chromium, or the program that CHROMIUM names')
    ;[browser, fleet] = await Promise.all([Chromium.start(), startFleet()])
    const [first, second, third] = fleet
    await first.run({ type: 'create', path: '/config/app', text: '{"limit":5,"budget":12345678901234567890}' })
    await first.run({ type: 'create', path: '/config/html', text: markup })
    await first.run({ type: 'create', path: '/orders', count: 100_000 })
    await first.run({ type: 'lock', path: '/locks/ledger' })
    await second.run({ type: 'lock', path: '/locks/ledger' })
    await third.run({ type: 'singleton', path: 'mailer' })
    page = await browser.open(first.url, desktop)
    await page.until("document.querySelector('.facts')")
  })

  after(async () => {
    await browser?.[Symbol.asyncDispose]()
    await Promise.all((fleet ?? []).map((process) => process.kill()))
  })

  const hasQuorum = "document.querySelector('h1')?.innerText === 'A quorum serves this member.'"
  const untilMatches = (pattern: RegExp, text: string): Promise<void> => page.until(`${pattern}.test(${text})`)
  /** Navigates to a znode path or a named view. */
  const open = (address: string): Promise<void> =>
    page.evaluate(`location.hash = ${JSON.stringify(address)}; undefined`)
  const press = (button: string): string =>
    `[...document.querySelectorAll('button')].find((one) => one.innerText === ${JSON.stringify(button)}).click()`

  it('shows the quorum, the leader, and lock holders and waiters', async () => {
    await page.until(hasQuorum)
    await untilMatches(/3 of 3[\s\S]*orders-\d[\s\S]*100,0\d\d/, "document.querySelector('.facts').innerText")
    await untilMatches(/Memory\s+[\d.]+ MiB of [\d.,]+ [MGT]iB/i, "document.querySelector('.facts').innerText")
    const [first, second, third] = fleet
    await open('locks')
    await untilMatches(new RegExp(`orders-1 pid ${first.pid} .* orders-2 pid ${second.pid}`), row('/locks/ledger'))
    await untilMatches(new RegExp(`orders-3 pid ${third.pid}`), row('/singleton/mailer'))
    await open('sessions')
    await page.until(`${row('orders-3 pid')}.endsWith(' s') || ${row('orders-3 pid')}.endsWith(' min')`)
    await page.evaluate(
      `[...document.querySelectorAll('td a')].find((link) => link.innerText.startsWith('orders-3')).click()`,
    )
    await page.until(`${row('0x')}.includes('/singleton/mailer')`)
  })

  it('measures the subtrees of a node on request, largest first', async () => {
    await open('/')
    await page.until(includes('.sizes', 'Measure subtrees'))
    assert.equal(await page.evaluate("document.querySelectorAll('.sizes tr').length"), 0)
    await page.evaluate(press('Measure subtrees'))
    await untilMatches(/^\/orders\s+[\d.]+ [KM]iB\s+100,001/, "document.querySelector('.sizes tbody tr')?.innerText")
    await page.evaluate(`document.querySelector('.sizes a[href="#/config"]').click()`)
    await page.until("document.querySelector('.sizes')?.innerText.trim() === 'Measure subtrees'")
    await page.evaluate(press('Measure subtrees'))
    await page.until(`${row('/config/html')} === '/config/html ${'html'.length + markup.length} bytes 1'`)
  })

  it('has one h1 heading and uniquely named buttons in each view', async () => {
    for (const view of ['', 'locks', 'sessions', 'tree', 'events']) {
      await open(view)
      await page.until(`document.querySelector('nav [aria-current]')?.hash.slice(1) === ${JSON.stringify(view)}`)
      await page.until("!document.querySelector('main').innerText.includes('Loading…')")
      assert.equal(await page.evaluate("document.querySelectorAll('h1').length"), 1, view)
      const names = await page.evaluate<string[]>(
        "[...document.querySelectorAll('button')].map((one) => one.ariaLabel ?? one.innerText)",
      )
      assert.deepEqual(names, [...new Set(names)], view)
    }
  })

  it('paginates a list of over 1,000 locks, and filters it by path or process', async () => {
    const [, second] = fleet
    await second.run({ type: 'locks', path: '/shops', count: 1100 })
    await open('locks')
    const find = async (text: string): Promise<void> => {
      await page.evaluate("document.querySelector('input[type=search]').select()")
      await page.type(text)
    }
    await page.until(includes('.pages', '1–100 of 1,102'))
    for (let step = 0; step < 11; step += 1) {
      await page.until(includes('.pages', `${(100 * step + 1).toLocaleString('en')}–`))
      await page.evaluate(press('Next'))
    }
    await page.until(
      `${includes('.pages', '1,101–1,102 of 1,102')} && document.querySelectorAll('tbody tr').length === 2`,
    )
    await find('/shops/1034')
    await page.until(`!document.querySelector('.pages') && ${row('/shops/1034')}.includes('orders-2')`)
    await find('orders-3 pid')
    await page.until(`document.querySelectorAll('tbody tr').length === 1 && ${row('/singleton/mailer')}`)
    await open('sessions')
    await page.until(`/ 1 1,101 1,101 /.test(${row('orders-2')})`)
  })

  it('shows failed jobs with their escaped error messages, and retries them', async () => {
    const [name, text] = ['<b>mails', `no mailbox:\n\u202e${markup}`]
    await fleet[0].run({ type: 'fail', name, text })
    await open('')
    await page.until(includes('.trouble', '1 job failed'))
    await page.evaluate("document.querySelector('.trouble a').click()")
    await page.until(includes('td[data-label=Why]', String.raw`no mailbox:\n\u202e${markup}`))
    assert.equal(await page.text('h1'), name)
    assert.equal(await page.evaluate("document.querySelectorAll('img, b, main script').length"), 0)
    await page.evaluate(press('Retry'))
    await page.until("document.querySelector('dialog')")
    await page.evaluate(press('Retry').replace('document', "document.querySelector('dialog')"))
    await page.until(includes('dialog', '1 job resubmitted.'))
    await page.press('Escape')
  })

  it('shows the steps of a job that is waiting for an event, and lets the operator send the event', async () => {
    await fleet[0].run({ type: 'suspend', name: 'approvals' })
    await open('jobs/approvals')
    await page.until(`${row('order')}.includes('it is suspended, waiting for approval')`)
    await page.evaluate("document.querySelector('td a').click()")
    await page.until(`${row('charge step')}.includes('done') && ${row('approval event')}.includes('waiting')`)
    await page.evaluate(press('Send'))
    await page.until("document.querySelector('dialog input')")
    await page.evaluate(
      "Object.assign(document.querySelector('dialog input'), { value: 'granted' }).dispatchEvent(new Event('input'))",
    )
    await page.until(includes('dialog', 'send order approval granted'))
    await page.evaluate(press('Send').replace('document', "document.querySelector('dialog')"))
    await page.until(includes('dialog', 'Sent approval to job order.'))
    await page.press('Escape')
    await page.until(`${includes('.facts', 'done')} && ${includes('main', 'granted')}`)
  })

  let clicks = 0
  const click = async (selector: string, text: string): Promise<void> => {
    const found = `[...document.querySelectorAll(${JSON.stringify(selector)})].find((one) => one.innerText.startsWith(${JSON.stringify(text)}))`
    await page.until(`${found} !== undefined`)
    await page.evaluate(`${found}.click()`)
    clicks += 1
  }
  /** Defines a test that answers a common support question, starting from the overview. */
  const asked = (question: string, answer: () => Promise<void>): void => {
    it(`needs at most two clicks to answer ${question}`, async () => {
      await open('')
      await page.until(includes('h1', 'A quorum serves'))
      clicks = 0
      await answer()
      assert.ok(clicks <= 2, `${clicks} clicks`)
    })
  }

  asked('which of 10,000 jobs belongs to a customer, and when, why and with what data it failed', async () => {
    await fleet[0].run({ type: 'fail', name: 'invoices', text: 'no printer', count: 10_000 })
    await click('.trouble a', 'invoices')
    await page.until(includes('.pages', '1–100 of 10,000'))
    await page.evaluate("document.querySelector('input[type=search]').select()")
    await page.type('customer 1234')
    await page.until("document.querySelector('td[data-label=Value]')?.innerText === 'customer 1234'")
    await click('td a', '')
    await page.until(includes('.value', 'customer 1234'))
    assert.match(await page.text('main'), /failed[\s\S]*Ended\s+\d\d:\d\d[\s\S]*no printer/)
  })

  asked('which jobs failed with the same error at the same time, and how to retry only those', async () => {
    await click('.trouble a', 'invoices')
    await page.until(row('Error: no printer 10,000'))
    await click('td button', 'Retry these')
    await page.until(includes('dialog code', "jobs invoices retry --exact-error 'Error: no printer' --since 20"))
    await page.press('Escape')
  })

  asked('why a job does not start', async () => {
    await fleet[1].run({ type: 'submit', name: 'letters' })
    await click('nav a', 'Jobs')
    await click('td a', 'letters')
    await page.until(includes('td[data-label="Waiting because"]', 'the queue has no workers'))
  })

  asked('which jobs are running, where, and for how long', async () => {
    await fleet[1].run({ type: 'perform', name: 'reports' })
    await click('nav a', 'Jobs')
    // The job's id starts with a timestamp.
    await page.until(`/ \\d+ m?s 1 orders-2 pid ${fleet[1].pid} /.test(${row('reports 01')})`)
  })

  asked('who force-released a lock, and why', async () => {
    await fleet[1].run({ type: 'free', path: '/locks/none', text: 'the import hangs' })
    await click('nav a', 'Events')
    await page.until(`${row('free /locks/none')}.endsWith('the import hangs')`)
  })

  asked('which version runs where', () => page.until(`${row('orders-3')}.includes(${JSON.stringify(version)})`))

  it('stops retrying jobs when a bulk retry is cancelled', async () => {
    await open('jobs/invoices')
    await page.until(includes('.pages', '10,000'))
    const inDialog = (button: string): string => press(button).replace('document', "document.querySelector('dialog')")
    await page.evaluate(press('Retry all'))
    await page.until("document.querySelector('dialog')")
    // The page clicks Cancel by itself, because the retry could finish before a stalled test process reacts.
    await page.evaluate(`new MutationObserver((_, observer) => {
      if (!${includes('dialog', 'of 10,000 resubmitted')}) return
      observer.disconnect()
      ;${inDialog('Cancel')}
    }).observe(document.body, { subtree: true, childList: true, characterData: true })`)
    await page.evaluate(inDialog('Retry all'))
    await page.until(includes('dialog', 'Stopped.'))
    const [, count = ''] = /Stopped. ([\d,]+) jobs/.exec(await page.text('dialog')) ?? []
    await page.press('Escape')
    await page.until(includes('.facts', `Waiting\n${count}\n`))
    const left = 10_000 - Number(count.replace(',', ''))
    assert.ok(left > 0)
    await page.until(includes('section .pages', `of ${left.toLocaleString('en')}`))
  })

  it('keeps the focus in a list when the focused row is removed', async () => {
    await open('jobs/invoices')
    await page.until(includes('.pages', '1–100 of'))
    const buttons = "[...document.querySelectorAll('td.do button')].filter((one) => one.innerText === 'Cancel')"
    await page.evaluate(`${buttons}[1].focus()`)
    const name = await page.evaluate<string>('document.activeElement.ariaLabel')
    await page.press('Enter')
    await page.until("document.querySelector('dialog .danger')")
    await page.evaluate("document.querySelector('dialog .danger').click()")
    await page.until(includes('dialog', '1 job cancelled.'))
    await page.press('Escape')
    await page.until(`!document.querySelector('[aria-label="${name}"]')`)
    await page.until("document.activeElement.matches('td.do button')")
  })

  it('shows JSON without rounding large numbers, and shows HTML as plain text', async () => {
    await open('/config/app')
    await page.until(includes('.value pre', '"budget": 12345678901234567890'))
    assert.match(await page.text('.stat'), new RegExp(`by\\s*orders-1 pid ${fleet[0].pid}`))
    await open('/config/html')
    await page.until(includes('.value pre', markup))
    assert.equal(await page.evaluate('document.querySelectorAll("img, body script").length'), 0)
    await page.evaluate(press('Hex'))
    await page.until(includes('.value pre.hex', '3c 69 6d 67'))
  })

  it('paginates 100,000 child nodes, and can jump to a child by name', async () => {
    const names = "[...document.querySelectorAll('.children a')].map((link) => link.innerText)"
    await open('/orders')
    await page.until(`${names}.length === 200`)
    await page.evaluate(press('Next'))
    await page.until(`${names}.length === 200 && ${names}[199] === 'order-000399'`)
    // Open a node far beyond the first page.
    await open('/orders/order-054321')
    await page.until(includes('.children a[aria-current]', 'order-054321'))
    await page.evaluate(`document.querySelector('input[type=search]').select()`)
    await page.type('order-0999')
    await page.until(`${names}[0] === 'order-099900'`)
  })

  it('supports editing a value with only the keyboard, and does not overwrite a newer version', async () => {
    const [first] = fleet
    const focus = async (text: string): Promise<void> => {
      for (let step = 0; step < 100; step++) {
        if ((await page.evaluate('document.activeElement.innerText')) === text) return
        await page.press('Tab')
      }
      assert.fail(`${text} cannot be reached with the key Tab`)
    }
    await open('/config/html')
    await page.until(includes('.value pre', markup))
    await focus('Edit')
    await page.press('Enter')
    await page.until("document.activeElement.matches('dialog textarea')")
    await page.evaluate('document.activeElement.select()')
    await page.type('plain')
    assert.match(
      await page.text('dialog code'),
      /^npx --no embedded-coord set \/config\/html plain --version 0 --as-of \d+$/,
    )
    await focus('Write value')
    await page.press('Enter')
    await page.until(`!document.querySelector('dialog') && ${includes('.value pre', 'plain')}`)

    await page.press('Enter')
    await page.until("document.activeElement.matches('dialog textarea')")
    await first.run({ type: 'write', path: '/config/html', text: 'newer' })
    await focus('Write value')
    await page.press('Enter')
    await page.until(includes('dialog .bad', 'nothing was written'))
    await page.press('Escape')
    await page.until(`!document.querySelector('dialog') && ${includes('.value pre', 'newer')}`)
  })

  it('shows who changed a value and why, and can revert the change', async () => {
    await open('/config/html')
    await page.until(includes('.value pre', 'newer'))
    await page.until(includes('main', 'operator on the page'))
    await page.evaluate(press('Revert'))
    await page.until("document.querySelector('dialog[open] input')")
    await page.evaluate("document.querySelector('dialog input').select()")
    await page.type('a wrong text')
    await page.until(includes('dialog code', "--reason 'a wrong text'"))
    await page.evaluate(press('Revert').replace('document', "document.querySelector('dialog')"))
    await page.until(`${includes('.value pre', markup)} && ${includes('main', 'a wrong text')}`)
  })

  it('fits a phone screen', async () => {
    await page.show(phone)
    await open('/config/app')
    await page.until(includes('.value pre', 'budget'))
    assert.equal(await page.evaluate('document.documentElement.scrollWidth'), phone.width)
    await page.show(desktop)
  })

  it('has sufficient contrast in light and dark mode', async () => {
    for (const dark of [false, true]) {
      await page.show({ ...desktop, dark })
      const { paper, weakest } = await page.evaluate<{ paper: number; weakest: [number, string] }>(contrasts)
      assert.equal(paper < 0.1, dark, `the paper has a luminance of ${paper}`)
      assert.ok(weakest[0] >= 4.5, `${dark ? 'dark' : 'light'}: "${weakest[1]}" has a contrast of ${weakest[0]}`)
    }
    await page.show(desktop)
  })

  it('shows a warning after the event loop of a member has been blocked', async () => {
    const [, second] = fleet
    await second.run({ type: 'block', ms: 4500 })
    const other = await browser.open(second.url, desktop)
    // The measured stall can be up to a second short, because it counts from the member's first overdue timer.
    await other.until("/stalled for (\\d+) s/.exec(document.querySelector('.notes')?.innerText)?.[1] >= 3")
    // The consequences of the stall are grouped under one entry.
    await other.until(includes('summary', 'the event loop was blocked'))
    assert.deepEqual(other.problems, [])
  })

  it('names a busy leader', async () => {
    await open('')
    let isBusy = true
    const blocking = fleet.map(async (member) => {
      while (isBusy) await member.run({ type: 'block', ms: 100 })
    })
    try {
      const isNamed = () =>
        page.evaluate<boolean>("/The leader, orders-., is busy/.test(document.querySelector('.notes')?.innerText)")
      await until('the page names the leader', isNamed, 120_000)
    } finally {
      isBusy = false
      await Promise.all(blocking)
    }
  })

  it('force-releases a lock, which passes to the next waiter', async () => {
    await open('locks')
    await page.until(row('/locks/ledger'))
    await page.evaluate(
      `[...document.querySelectorAll('tr')].find((row) => row.innerText.includes('/locks/ledger')).querySelector('button').click()`,
    )
    await page.until(includes('dialog', 'npx --no embedded-coord free /locks/ledger'))
    await page.evaluate(press('Free').replace('document', "document.querySelector('dialog')"))
    await page.until(includes('dialog', `orders-1 pid ${fleet[0].pid} has released it.`))
    await page.press('Escape')
    await page.until(`/^.locks.ledger orders-2/.test(${row('/locks/ledger')})`)
  })

  it('shows which member was killed, and explains the loss of quorum when a second member is killed', async () => {
    const [first, second, third] = fleet
    await open('')
    await third.kill()
    await page.until(includes('.notes', 'Voter orders-3 is not reachable'))
    await page.until(includes('.notes', 'If one more voter stops, writes stop.'))
    await page.until(`${row('orders-3')}.includes('not reachable') && ${row('orders-1')}.includes(' no')`)
    await page.until(hasQuorum)

    await second.kill()
    await page.until(includes('h1', 'Too few voters are reachable.'))
    await page.until(includes('.notes', 'Writes and locks wait until 2 of 3 voters are reachable.'))
    await open('locks')
    await page.until(
      `${includes('.banner', 'Too few voters are reachable.')} && ${row('/locks/ledger')}.includes('orders-2')`,
    )
    assert.match(await page.text('.banner'), /Showing the member's last known state from \d+ m?s ago, at \d\d:/)
    assert.deepEqual(
      page.problems.filter((problem) => !problem.includes('409')),
      [],
    )

    await first.kill()
    await page.until(includes('.pulse', 'No response since'))
  })
})

/** An expression for the background's luminance and the text with the lowest contrast, using WCAG's formulas. */
const contrasts = `(() => {
  const luminance = (color) => {
    const parts = color.match(/[\\d.]+/g).slice(0, 3).map((part) => part / 255)
    const [r, g, b] = parts.map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4))
    return 0.2126 * r + 0.7152 * g + 0.0722 * b
  }
  const paper = luminance(getComputedStyle(document.body).backgroundColor)
  const texts = [...document.querySelectorAll('body *')].filter((one) =>
    [...one.childNodes].some((node) => node.nodeType === 3 && node.data.trim() !== ''))
  const found = texts.map((one) => {
    const ink = luminance(getComputedStyle(one).color)
    return [(Math.max(ink, paper) + 0.05) / (Math.min(ink, paper) + 0.05), one.innerText]
  })
  return { paper, weakest: found.sort(([a], [b]) => a - b)[0] }
})()`
