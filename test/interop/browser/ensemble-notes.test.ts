/** The dashboard's notes on placement and on other ensembles, in Chromium. */
import { serveOperatorPage } from 'embedded-coord/adapters/operator'
import { joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Chromium } from './chromium.ts'

describe("the dashboard's headline in Chromium", () => {
  it('says whether the ensemble survives the loss of a machine, and names another ensemble', async () => {
    const [first = 0, second = 0] = await freePorts(2)
    await using coord = await joinEnsemble({ listen: { port: first }, storage: 'memory' })
    await (await joinEnsemble({ listen: { port: second }, storage: 'memory', peers: [coord.member.address] })).close()
    await using stray = await joinEnsemble({ listen: { port: second }, storage: 'memory' })
    await using server = await serveOperatorPage(coord, { port: 0, authorize: () => 'change' })
    await using browser = await Chromium.start()
    const page = await browser.open(server.url, { width: 1280, height: 900 })
    for (const text of ['Does not survive the loss of 127.0.0.1', `another ensemble, ${stray.member.clusterId}`])
      await page.until(`document.querySelector('.notes')?.innerText.includes('${text}')`)
  })
})
