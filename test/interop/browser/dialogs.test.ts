/** The dashboard's dialogs act only on what they have shown. `PICTURES=folder` saves a screenshot of each dialog. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { pathToFileURL } from 'node:url'
import { closeServer } from '../../../adapters/http-shared/port-servers.ts'
import { operatorPage } from '../../../adapters/operator/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { installed, lastRelease, released } from '../../released/build.ts'
import { listenOn } from '../../support/loopback.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { Chromium } from './chromium.ts'

describe("the dashboard's dialogs", () => {
  let browser: Chromium
  before(async () => {
    browser = await Chromium.start()
  })
  after(() => browser?.[Symbol.asyncDispose]())

  /**
   * With `hostRelease`, the dashboard's process shares a member that runs that release. With
   * `isBalanced`, that release's dashboard answers the page's changes, as it can behind a load balancer.
   */
  async function start(hostRelease?: string, isBalanced = false) {
    const folder = new TempFolder()
    const options = { valueEncoding: 'utf8', ...(hostRelease !== undefined && { share: folder.at('share') }) } as const
    const host = hostRelease === undefined ? undefined : await (await released(hostRelease)).joinEnsemble(options)
    const coord: Coord<string> = await joinEnsemble(options)
    const access = { authorize: () => 'change' as const }
    const own = operatorPage(coord, access)
    const file = isBalanced && pathToFileURL(`${installed(`${hostRelease}`)}/dist/adapters/operator/index.js`)
    const earlier = file ? (await import(file.href)).operatorPage(host, access) : own
    const server = createServer(
      (request, response) => void (request.method === 'POST' ? earlier : own)(request, response),
    )
    const url = `http://127.0.0.1:${await listenOn(server)}/`
    return {
      coord,
      async visit(view: string) {
        const page = await browser.open(`${url}#${view}`)
        const rowWith = (text: string): string =>
          `[...document.querySelectorAll('tr')].find((row) => row.innerText.includes(${JSON.stringify(text)}))`
        const buttonsOf = async (element: string): Promise<string[]> => {
          await page.until(element)
          return page.evaluate(`[...${element}.querySelectorAll('button')].map((button) => button.innerText.trim())`)
        }
        return {
          buttonsOfRow: (text: string) => buttonsOf(rowWith(text)),
          /** Presses the last button of the row with this text, and returns the buttons of the dialog. */
          async openDialog(text: string): Promise<string[]> {
            await page.until(rowWith(text))
            await page.evaluate(`[...${rowWith(text)}.querySelectorAll('button')].at(-1).click()`)
            return buttonsOf("document.querySelector('dialog .buttons')")
          },
          /** Confirms the dialog, and returns its answer. */
          async confirm(picture: string): Promise<string> {
            await page.evaluate("document.querySelector('dialog .danger').click()")
            await page.until("document.querySelector('dialog [role=status] p')")
            const pictures = process.env['PICTURES']
            if (pictures !== undefined) await page.screenshot(`${pictures}/${picture}-${hostRelease ?? 'current'}.png`)
            return page.text('dialog [role=status]')
          },
        }
      },
      async [Symbol.asyncDispose](): Promise<void> {
        await closeServer(server)
        await coord.close({ timeoutMs: 0 })
        await host?.close()
        folder[Symbol.dispose]()
      },
    }
  }

  async function failJob(coord: Coord<string>): Promise<void> {
    const jobs = coord.jobs('renewals')
    const worker = await jobs.work(() => assert.fail('the card was declined'), { attempts: 1 })
    worker.on('failed', () => {})
    await jobs.submit('january', { id: 'ann' })
    await until('the job has failed', async () => (await jobs.job('ann').status())?.state === 'failed')
  }

  for (const release of [undefined, lastRelease])
    describe(`on a ${release ?? 'current'} member`, () => {
      it('do not free a successor that has acquired the lock since the dialog was opened', async () => {
        await using stage = await start(release)
        const first = await stage.coord.lock('/ledger')
        const page = await stage.visit('locks')
        await page.openDialog('/ledger')
        await first.release()
        const successor = await stage.coord.lock('/ledger')
        assert.match(await page.confirm('successor'), /Nothing was freed/)
        assert.equal(successor.held, true)
      })

      for (const isReplaced of [false, true])
        it(`free twelve holders${isReplaced ? ', but not the successor of one' : ''}`, async () => {
          await using stage = await start(release)
          const semaphore = stage.coord.semaphore('/slots', 12)
          const leases = []
          while (leases.length < 12) leases.push(await semaphore.acquire())
          const page = await stage.visit('locks')
          await page.openDialog('/slots')
          if (isReplaced) await leases.shift()?.release()
          const successor = isReplaced ? await semaphore.acquire() : undefined
          await page.confirm(`twelve-${isReplaced}`)
          assert.deepEqual([leases.filter(({ held }) => held).length, successor?.held ?? false], [0, isReplaced])
        })

      for (const hasNewer of [false, true])
        it(`cancel a failed job${hasNewer ? ', and spare a newer job with its id' : ''}`, async () => {
          await using stage = await start(release)
          const jobs = stage.coord.jobs('renewals')
          await failJob(stage.coord)
          const page = await stage.visit('jobs/renewals')
          assert.deepEqual(await page.openDialog('RetryCancel'), ['Keep job', 'Cancel job'])
          if (hasNewer) await jobs.submit('february', { id: 'ann', delayMs: 3_600_000 })
          assert.match(await page.confirm(`failed-${hasNewer}`), /1 job cancelled/)
          const { failed, waiting } = await jobs.counts()
          assert.deepEqual([failed, waiting], [0, Number(hasNewer)])
        })
    })

  for (const isReplaced of [false, true])
    it(`free ${isReplaced ? 'no successor' : 'the holder'} if the request reaches a dashboard of the last release`, async () => {
      await using stage = await start(lastRelease, true)
      let lock = await stage.coord.lock('/ledger')
      const page = await stage.visit('locks')
      await page.openDialog('/ledger')
      if (isReplaced) lock = await lock.release().then(() => stage.coord.lock('/ledger'))
      await page.confirm('earlier-dashboard')
      assert.equal(lock.held, isReplaced)
    })

  it('offer Cancel for a running task, but not for a cancelled one, whose id may be in use again', async () => {
    await using stage = await start()
    const tasks = stage.coord.workers('/exports')
    let started = 0
    await tasks.work(() => new Promise(() => void started++), { capacity: 2 })
    const [cancelled] = [await tasks.submit('', { id: 'march' }), await tasks.submit('', { id: 'april' })]
    await until('both tasks run', () => started === 2)
    await cancelled.cancel()
    const page = await stage.visit('workers/%2Fexports')
    assert.deepEqual(await page.buttonsOfRow('its handler is still running'), [])
    assert.deepEqual(await page.openDialog('april'), ['Keep task', 'Cancel task'])
  })
})
