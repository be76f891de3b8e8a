/** An ensemble with every kind of work, its leader's dashboard, and a crawler that finds the dashboard's views and actions. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { closeServer } from '../../../adapters/http-shared/port-servers.ts'
import { type OperatorPage, operatorPage } from '../../../adapters/operator/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { operatorCallOf } from '../../../lib/operator/index.ts'
import { listenOn } from '../../support/loopback.ts'
import { until } from '../../support/until.ts'
import type { Chromium, Page } from './chromium.ts'

const hour = 3_600_000
const hang = ({ signal }: { readonly signal: AbortSignal }): Promise<unknown> => once(signal, 'abort')
const range = (length: number): number[] => Array.from({ length }, (_, index) => length - index)

/** Creates the targets whose names can be reused. Resolves with a function that removes them. */
export async function createTargets(coord: Coord<unknown>): Promise<() => Promise<void>> {
  const hooks = coord.jobs('hooks')
  const deliver: Parameters<typeof hooks.work>[0] = (value, run) => {
    if (value === 'approve') return run.waitFor('approval')
    return value === 'hang' ? hang(run) : Promise.reject(new Error(String(value)))
  }
  const worker = await hooks.work(deliver, { attempts: 1, capacity: 4, graceMs: 0 })
  worker.on('failed', () => {})
  for (const id of ['-Nx3k', "it's 2", 'third'])
    await (await hooks.submit('timeout', { id, group: 'acme', ...(id === 'third' && { orderKey: id }) }))
      .result()
      .catch(() => {})
  await hooks.submit('hang', { id: 'second', group: 'acme', orderKey: 'third' })
  await hooks.submit('hang', { id: 'slow', group: 'acme' })
  await hooks.group('globex').pause({ reason: 'their endpoint is down' })
  await hooks.submit('hang', { id: 'held', group: 'globex' })
  const order = await hooks.submit('approve', { id: 'approval' })
  const orders = coord.jobs('orders')
  await orders.setLimits({ ratePerGroup: { limit: 10, perMs: 1000 } })
  await Promise.all(
    range(250).map((number) => orders.submit(number, { id: `order-${number}`, group: `shop-${number % 30}` })),
  )
  await coord.jobs('letters').pause()
  const operate = operatorCallOf(coord)
  await operate('workAction', '/schedule/backup', 'pauseSchedule')
  const [id] = (await coord.getChildren('/services/checkout')).children
  await operate('workAction', '/services/checkout', 'drainInstance', { id })
  const tasks = coord.workers('/exports', { attempts: 1 })
  const exporter = await tasks.work((value, run) => (value === 'hang' ? hang(run) : assert.fail('no disk')), {
    capacity: 2,
  })
  exporter.on('failed', () => {})
  await (await tasks.submit('fail', { id: 'march' })).finished()
  await tasks.submit('hang', { id: 'april' })
  await coord.setData('/', 'shop')
  const limits = await coord.cache('/limits')
  for (const max of [1, 2, 3]) await limits.set({ max })
  await until(
    'the job is suspended',
    async () => (await order.status())?.waitingFor !== undefined && (await hooks.counts()).running === 1,
  )
  return async () => {
    for (const group of ['acme', 'globex']) await hooks.group(group).cancel()
    for (const { name } of await orders.groups()) await orders.group(name).cancel()
    await order.cancel()
    await Promise.all([hooks.group('globex').resume(), coord.jobs('letters').resume()])
    await operate('workAction', '/schedule/backup', 'resumeSchedule')
    await operate('workAction', '/services/checkout', 'resumeInstance', { id })
    for (const id of ['k-march', 'k-april']) await operate('workAction', '/exports', 'cancelTask', { id })
    await Promise.all([worker.close(), exporter.close()])
  }
}

/** Creates the other kinds of work. */
async function createOthers(coord: Coord<unknown>): Promise<void> {
  await Promise.all(range(120).map((number) => coord.queue('/parcels').put(number)))
  await Promise.all(range(120).map((number) => coord.lock(`/locks/${number}`)))
  for (let lease = 0; lease < 5; lease++) await coord.semaphore('/slots', 5).acquire()
  for (let waiter = 0; waiter < 5; waiter++)
    coord
      .semaphore('/slots', 5)
      .acquire()
      .catch(() => {})
  await coord.services.register('checkout', { address: '127.0.0.1', port: 8080 })
  await coord.services.register('search', { address: '127.0.0.1', port: 8081, meta: { key: 'sesame' } })
  for (const name of ['report', 'backup']) {
    coord.schedule(name, { everyMs: 24 * hour }, () => {})
    await until('the schedule exists', () => coord.exists(`/schedule/${name}/record`))
  }
}

/** How the server answers: as the dashboard, with or without values, as a proxy without it, or as a login. */
export type Mode = 'up' | 'hidden' | 'down' | 'denied' | 'throwing' | 'redirected' | 'login'

/** Returns the first group of each match in the page's source files. */
export const inSources = (pattern: RegExp): readonly string[] =>
  readdirSync(sources).flatMap((file) =>
    [...readFileSync(new URL(file, sources), 'utf8').matchAll(pattern)].map(([, found]) => found as string),
  )

const sources = new URL('../../../adapters/operator/browser/', import.meta.url)

export interface Offer {
  readonly view: string
  /** The accessible name of the action's button. */
  readonly label: string
  readonly verb: string
}

export class Stage implements AsyncDisposable {
  mode: Mode = 'up'
  readonly coord: Coord<unknown>
  url = ''
  page!: Page
  readonly #followers: Coord<unknown>[] = []
  readonly #server = createServer()
  /** The dashboards by their option `values`. Each has a cache of answers. */
  readonly #dashboards = new Map<boolean, OperatorPage>()

  private constructor(coord: Coord<unknown>) {
    this.coord = coord
    const html = { 'content-type': 'text/html' }
    this.#server.on('request', (request, response) => {
      if (this.mode === 'down') response.writeHead(502, html).end('<h1>Bad Gateway</h1>')
      else if (this.mode === 'redirected') response.writeHead(302, { location: '/login' }).end()
      else if (this.mode === 'login') response.writeHead(200, html).end('<h1>Sign in</h1>')
      else void this.#dashboard(this.mode !== 'hidden')(request, response)
    })
  }

  #dashboard(values: boolean): OperatorPage {
    const authorize = () => {
      if (this.mode === 'throwing') throw new Error('the token has expired')
      return this.mode === 'denied' ? undefined : 'change'
    }
    const dashboard = this.#dashboards.get(values) ?? operatorPage(this.coord, { authorize, values })
    this.#dashboards.set(values, dashboard)
    return dashboard
  }

  static async start(browser: Chromium): Promise<Stage> {
    const options = {
      name: 'shop-1',
      listen: { port: 0 },
      storage: 'memory',
      valueEncoding: 'cbor',
      sessionTimeoutMs: 60_000,
    } as const
    const stage = new Stage(await joinEnsemble(options))
    const { member } = stage.coord
    for (const name of ['shop-2', 'shop-3'])
      stage.#followers.push(await joinEnsemble({ ...options, name, peers: [member.address] }))
    await until('all members vote', () => member.members.filter(({ role }) => role === 'follower').length === 2)
    await createOthers(stage.coord)
    stage.url = `http://127.0.0.1:${await listenOn(stage.#server)}/`
    stage.page = await browser.open(stage.url)
    await stage.page.until("document.querySelector('.facts')")
    return stage
  }

  /** Changes the mode, and makes the page poll at once, as it does when its tab is shown. */
  async switchTo(mode: Mode): Promise<void> {
    this.mode = mode
    await this.page.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
  }

  /** Shows a view with new data, and waits until it has no request left. */
  async open(view: string): Promise<void> {
    this.#dashboards.clear()
    await this.page.evaluate(`(async () => {
      window.pending ??= ((fetch) => {
        const all = new Set()
        window.fetch = (...args) => {
          const response = fetch(...args)
          const body = response.then((own) => own.clone().blob()).catch(() => {}).finally(() => all.delete(body))
          all.add(body)
          return response
        }
        return all
      })(window.fetch)
      const frame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))
      for (const hash of [${JSON.stringify(view)} === '#sessions' ? '#events' : '#sessions', ${JSON.stringify(view || '#')}]) {
        const changed = new Promise((resolve) => addEventListener('hashchange', resolve, { once: true }))
        if (location.hash !== hash) await ((location.hash = hash), changed)
      }
      for (let quiet = 0; quiet < 3; await frame()) quiet = pending.size === 0 ? quiet + 1 : 0
    })()`)
    await this.page.until("!document.querySelector('main').innerText.includes('Loading…')")
  }

  /** Finds the views by following links. Of a long table it follows only the first row, and it stays out of the tree. */
  async crawl(): Promise<{ readonly views: readonly string[]; readonly offers: readonly Offer[] }> {
    const views = new Set(['', '#/limits'])
    const offers = new Map<string, Offer>()
    for (const view of views) {
      await this.open(view)
      const [links, buttons] = await this.page.evaluate<[string[], [string, string][]]>(`((all) => [
        all('a').map((link) => link.hash).filter((hash) => !hash.startsWith('#/')),
        all('main button[aria-label]').map((button) => [button.ariaLabel, button.innerText]),
      ])((selector) => [...document.querySelectorAll(selector)].filter((element) => {
        const row = element.closest('tr')
        return !(row?.parentNode.children.length > 6 && row.sectionRowIndex > 0)
      }))`)
      for (const link of links) views.add(link)
      for (const [label, verb] of buttons) offers.set(label, offers.get(label) ?? { view, label, verb })
    }
    return { views: [...views], offers: [...offers.values()] }
  }

  async click(selector: string): Promise<void> {
    const element = `document.querySelector(${JSON.stringify(selector)})`
    await this.page.until(`${element} && !${element}.disabled`)
    await this.page.evaluate(`${element}.click()`)
  }

  async fill(selector: string, text: string): Promise<void> {
    const element = `document.querySelector(${JSON.stringify(selector)})`
    await this.page.until(element)
    await this.page.evaluate(
      `Object.assign(${element}, { value: ${JSON.stringify(text)} }).dispatchEvent(new Event('input'))`,
    )
  }

  async openDialog(view: string, label: string): Promise<void> {
    await this.open(view)
    await this.click(`main button[aria-label^=${JSON.stringify(label)}]`)
    await this.page.until("document.querySelector('dialog[open]')")
    if (await this.page.evaluate("Boolean(document.querySelector('dialog [required]'))"))
      await this.fill('dialog [required]', 'initech')
  }

  /** Confirms the dialog. Resolves with its answer, which is empty if the dialog has closed. */
  async confirm(): Promise<string> {
    await this.click('dialog .buttons button:not([type])')
    await this.page.until("!document.querySelector('dialog')?.innerText.match(/Working…|resubmitted…/)")
    return this.page.text('dialog [role=status]')
  }

  /** With `PICTURES=folder`, saves a wide and a narrow screenshot, which show the element that `focus` evaluates to. */
  async picture(name: string, focus?: string): Promise<void> {
    const folder = process.env['PICTURES']
    if (folder === undefined) return
    for (const width of [390, 1280]) {
      await this.page.show({ width, height: 900 })
      if (focus !== undefined)
        await this.page.evaluate(`${focus}.scrollIntoView({ block: 'center', behavior: 'instant' })`)
      await this.page.screenshot(`${folder}/${name.replace(/\W+/g, '-')}-${width}.png`)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await closeServer(this.#server)
    await Promise.all([this.coord, ...this.#followers].map((coord) => coord.close({ timeoutMs: 0 })))
  }
}
