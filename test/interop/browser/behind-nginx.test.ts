/** Uses the dashboard through a real nginx, with HTTPS and a path prefix, while the serving member of three is killed. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { get } from 'node:http'
import { memberTls } from '../../integration/adapters/certificates.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireProgram } from '../../support/requirements.ts'
import { until } from '../../support/until.ts'
import { nginxWith } from '../ecosystem/nginx.ts'
import { Neighbour } from '../ecosystem/program.ts'
import { Chromium, type Page } from './chromium.ts'
import { type PageProcess, startFleet } from './page-fleet.ts'

const shows = (selector: string, text: string): string =>
  `document.querySelector(${JSON.stringify(selector)})?.innerText.includes(${JSON.stringify(text)})`

/** The example's site with TLS. `/one/` leads to the first process, and `/any/` to the first one that is alive. */
function siteOf(port: number, fleet: readonly PageProcess[]): string {
  const example = readFileSync('examples/proxies/nginx-site.conf', 'utf8')
  const [location = ''] = /location \/ \{[^}]*\}/.exec(example) ?? []
  const hosts = fleet.map(({ mountedPort }) => `127.0.0.1:${mountedPort}`)
  const route = (prefix: string, target: string): string =>
    location.replace('location /', `location ${prefix}`).replace('127.0.0.1:3000', target)
  return `upstream fleet { ${hosts.map((host, index) => `server ${host} ${index === 0 ? '' : 'backup'};`).join(' ')} }
    server {
      listen 127.0.0.1:${port} ssl; ssl_certificate FOLDER/site.crt; ssl_certificate_key FOLDER/site.key;
      ${route('/one/', `${hosts[0]}/`)}
      ${route('/any/', 'fleet')}
    }`
}

describe('the dashboard behind nginx', () => {
  let fleet: readonly PageProcess[] = []
  after(() => Promise.all(fleet.map((process) => process.kill())))

  async function press(page: Page, selector: string): Promise<void> {
    await page.until(`document.querySelector('${selector}')`)
    await page.evaluate(`document.querySelector('${selector}').click()`)
  }

  it('makes changes, shows that the serving member has died, and confirms a dialog through another member', async function () {
    requireProgram(this, 'nginx')
    fleet = await startFleet()
    const [first, second] = fleet as [PageProcess, PageProcess]
    await first.run({ type: 'create', path: '/colour', text: 'red' })
    await first.run({ type: 'fail', name: 'mails', text: 'mailbox is full' })
    const [port = 0] = await freePorts(1)
    const certificate = { 'site.crt': memberTls.cert.toString(), 'site.key': memberTls.key.toString() }
    await using _proxy = await Neighbour.start(nginxWith(port, siteOf(port, fleet), certificate))
    await using browser = await Chromium.start()
    // The test's own CA has issued the certificate.
    await browser.send('Security.setIgnoreCertificateErrors', { ignore: true })
    const one = await browser.open(`https://127.0.0.1:${port}/one/#/colour`)
    await press(one, '[aria-label^=Edit]')
    await one.until("document.activeElement.matches('textarea')")
    await one.evaluate('document.activeElement.select()')
    await one.type('blue')
    await press(one, 'dialog .main')
    await one.until(`${shows('.value pre', 'blue')} && ${shows('main', 'Value before')}`)

    const any = await browser.open(`https://127.0.0.1:${port}/any/admin#jobs/mails`)
    await press(any, '[aria-label^="Retry all"]')
    await second.run({ type: 'fail', name: 'mails', text: 'a later failure' })
    await first.kill()
    await one.until(`${shows('main.stale', 'orders-1 does not respond')} && ${shows('.value pre', 'blue')}`)
    assert.match(await one.text('[role=alert]'), /: the server responded with status 502$/)

    await until('the survivors have a leader', async () => {
      const { serving, leader } = (await (await fetch(`${second.url}?ask=overview`)).json()) as Record<string, unknown>
      return serving === true && leader !== undefined && leader !== first.name
    })
    await any.until("/orders-[23]$/.test(document.title) && !document.title.startsWith('⚠')")
    await press(any, 'dialog .main')
    await any.until(shows('dialog', '1 job resubmitted.'))
    await any.until(`!${shows('main', 'mailbox is full')} && ${shows('[data-label=Why]', 'a later failure')}`)

    const advice = await new Promise<string>((resolve) =>
      get(second.url, { headers: { host: 'shop.example' } }, (response) =>
        response.setEncoding('utf8').once('data', resolve),
      ),
    )
    assert.match(advice, /Behind a reverse proxy, mount operatorPage/)
  })
})
