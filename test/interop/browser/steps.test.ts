/** Durable steps in Chromium, which has no async context. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { basename } from 'node:path'
import { bundleClient } from '../../../adapters/clients/browser/bundle.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { listenOn } from '../../support/loopback.ts'
import { Chromium } from './chromium.ts'

const program = `(async () => {
  const { connect } = await import('/client.js')
  const client = await connect([address], { valueEncoding: 'json' })
  const jobs = client.jobs('orders')
  const pause = () => new Promise((resolve) => setTimeout(resolve, 5))
  const effects = []
  const fulfil = async (round, run) => {
    if (round === 'child') return 'child'
    const renew = () => jobs.submit(round + 1, { id: 'x', replace: true }).then(() => {})
    if (round === 2) return run.step('invoice', pause).then(renew)
    if (round === 3)
      return run.step('renew', async () => {
        await jobs.job('x').send('tick', 'read twice')
        await run.waitFor('tick')
        await renew()
      })
    if (round === 4) return (await run.waitFor('tick', { timeoutMs: 1 })) ?? run.waitFor('cancel', { timeoutMs: 1 })
    await run.step('outer', async () => {
      effects.push('outer')
      worker.close().then(() => jobs.work(fulfil))
      await pause()
      await run.step('inner', () => effects.push('inner'))
    })
    const child = await run.step('parent', () => pause().then(() => run.child('child', jobs, 'child')))
    await run.step('renew', async ({ signal }) => {
      effects.push(child)
      await jobs.job('x').send('cancel', 'carried over')
      await jobs.submit(2, { id: 'x', replace: true, signal })
    })
  }
  const worker = await jobs.work(fulfil, { graceMs: 60_000 })
  effects.push(await (await jobs.submit(1, { id: 'x' })).result())
  await client.close()
  return effects
})()`

describe('a workflow in Chromium', () => {
  it('nests a step in a closing worker, frees its slot for a nested child, and replaces itself', async () => {
    const { outputFiles = [] } = await bundleClient({ outdir: 'dist/browser', write: false })
    await using server = createServer(({ url }, response) => {
      const file = outputFiles.find(({ path }) => `/${basename(path)}` === url)
      response.setHeader('content-type', file === undefined ? 'text/html' : 'text/javascript').end(file?.contents)
    })
    const origin = `http://127.0.0.1:${await listenOn(server)}`
    await using coord = await joinEnsemble()
    await using clients = await serveClients(coord, {
      port: 0,
      origins: [origin],
      authenticate: () => ({ root: '/', access: 'write' }),
    })
    await using browser = await Chromium.start()
    const page = await browser.open(origin)
    await page.until(`location.origin === '${origin}'`)
    const effects = await page.evaluate(`const address = '${clients.address}'; ${program}`)
    assert.deepEqual([effects, page.problems], [['outer', 'inner', 'child', 'carried over'], []])
  })
})
