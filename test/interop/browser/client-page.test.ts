/** Runs the browser example in Chromium against real processes, and kills the process that serves the page's client. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { freePorts } from '../../support/free-ports.ts'
import { installExample } from '../../support/install.ts'
import { Chromium, hasChromium, type Page } from './chromium.ts'

const start = async (folder: string, port: number, ports: readonly number[]): Promise<ChildProcess> => {
  const env = { ...process.env, PORT: `${port}`, PORTS: ports.join() }
  const child = spawn(process.execPath, ['server.mjs'], { cwd: folder, env, stdio: ['ignore', 'pipe', 'inherit'] })
  const ended = once(child, 'exit').then(() => assert.fail('the example has ended'))
  await Promise.race([once(child.stdout, 'data'), ended])
  ended.catch(() => {})
  return child
}

const visitors = "document.querySelectorAll('#online li').length"

describe('the browser example in Chromium', () => {
  let folder: string
  let browser: Chromium
  let ports: readonly number[]
  let servers: ChildProcess[]
  let first: Page
  let second: Page

  before(async () => {
    assert.ok(hasChromium(), 'these tests need the Debian package chromium, or the program that CHROMIUM names')
    folder = installExample('../browser')
    ports = await freePorts(3)
    ;[browser, ...servers] = await Promise.all([Chromium.start(), ...ports.map((port) => start(folder, port, ports))])
    const url = `http://localhost:${ports[0]}`
    first = await browser.open(url)
    second = await browser.open(url)
  })

  after(async () => {
    await browser?.[Symbol.asyncDispose]()
    for (const server of servers ?? []) server.kill('SIGKILL')
    rmSync(folder, { recursive: true, force: true })
  })

  const change = (text: string): Promise<void> =>
    first.evaluate(`{
      const form = document.getElementById('change')
      form.elements.text.value = ${JSON.stringify(text)}
      form.requestSubmit()
    }`)

  it('keeps a shared heading and the visitor count in sync across two windows', async () => {
    await first.until(`${visitors} === 2`)
    await second.until(`${visitors} === 2`)
    await change('Sale')
    await second.until("document.querySelector('h1').innerText === 'Sale'")
    assert.deepEqual([...first.problems, ...second.problems], [])
  })

  it('fails over when the member that serves the page is killed', async () => {
    await second.evaluate(`{
      window.fewest = ${visitors}
      const count = () => { window.fewest = Math.min(window.fewest, ${visitors}) }
      new MutationObserver(count).observe(document.getElementById('online'), { childList: true })
    }`)
    const address = new URL(second.webSockets.at(-1) as string)
    const index = ports.indexOf(Number(address.port))
    servers[index]?.kill('SIGKILL')
    await change('The show goes on')
    await second.until("document.querySelector('h1').innerText === 'The show goes on'")
    await second.until("document.getElementById('state').innerText === 'connected'")
    assert.notEqual(second.webSockets.at(-1), address.href)
    servers[index] = await start(folder, ports[index] as number, ports)
    assert.equal(await second.evaluate('window.fewest'), 2)
  })

  it('does not count a visitor twice after a reload', async () => {
    await second.evaluate(`{
      window.most = 0
      const count = () => { window.most = Math.max(window.most, ${visitors}) }
      new MutationObserver(count).observe(document.getElementById('online'), { childList: true })
    }`)
    await first.evaluate('location.reload()')
    await second.until('window.most === 2')
    await first.until(`${visitors} === 2`)
    assert.equal(await second.evaluate('window.most'), 2)
  })

  it('resumes after the page is restored from the back/forward cache', async () => {
    await first.evaluate("window.isSame = true; location.href = '/members'")
    await first.until("location.pathname === '/members'")
    await first.evaluate('history.back()')
    await first.until("window.isSame && document.getElementById('state').innerText === 'connected'")
    await change('back')
    await second.until("document.querySelector('h1').innerText === 'back'")
  })

  it('supports jobs, schedules and queues, and reports the holder of a lock', async () => {
    const use = `import('/embedded-coord/client.js').then(async ({ connect }) => {
      const client = await connect(location.origin, { valueEncoding: 'json' })
      const jobs = client.jobs('mails')
      await jobs.work((to) => 'sent to ' + to)
      const result = await (await jobs.submit('ann')).result()
      await new Promise((fired) => client.schedule('soon', { everyMs: 1000 }, fired))
      await client.queue('/orders').put(17)
      const { value } = await client.queue('/orders').take()
      await client.lock('/till')
      const code = await client.lock('/till', { timeoutMs: 100 }).catch((error) => error.code)
      const { holders } = await client.lockStatus('/till')
      await client.close()
      return [result, value, code, holders.length].join()
    })`
    assert.equal(await first.evaluate(use), 'sent to ann,17,COORD_TIMEOUT,1')
  })

  it('reports a lock as lost when a frozen page resumes', async () => {
    const lock = `import('/embedded-coord/client.js').then(async ({ connect }) => {
      const client = await connect(location.origin, { sessionTimeoutMs: 1500 })
      window.lock = await client.lock('/lock')
      return window.lock.held
    })`
    assert.equal(await first.evaluate(lock), true)
    await first.evaluate("document.addEventListener('resume', () => { window.firstRead = window.lock.held })")
    await first.freeze(true)
    // The lock is released when the frozen page's session expires.
    assert.equal(await second.evaluate(lock), true)
    await first.freeze(false)
    await first.until('window.firstRead !== undefined')
    assert.equal(await first.evaluate('window.firstRead'), false)
  })
})
