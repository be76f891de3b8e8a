/**
 * Upgrades examples of the last release to the tarball under load, by the steps of the changelog, and rolls back once.
 * Each stage stores work that the next stage completes, and work that waits until the end.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { featureLevel, oldestCompatibleLevel } from '../../../lib/core/features.ts'
import { installed, lastRelease } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installPacked } from '../../support/install.ts'
import { requireProgram } from '../../support/requirements.ts'
import { type Deployment, type Example, examples } from './deployments.ts'
import { Site } from './site.ts'

/** Users of the example. A request may fail while its process is replaced, and then promises nothing. */
class Users implements AsyncDisposable {
  readonly answers: string[] = []
  readonly #sending: Promise<void>
  #isOver = false

  constructor(deployment: Deployment) {
    this.#sending = this.#send(deployment)
  }

  async #send({ request }: Deployment): Promise<void> {
    for (let number = 0; !this.#isOver; number += 1) {
      try {
        const response = await request(number)
        const text = await response.text()
        if (response.ok) this.answers.push(text)
      } catch {
        // No process listens.
      }
      await sleep(300)
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true
    await this.#sending
  }
}

async function runTool(library: string, deployment: Deployment, ...words: string[]): Promise<void> {
  const [flags, env = {}] = deployment.tool()
  await promisify(execFile)(process.execPath, [join(library, 'dist/adapters/cli/main.js'), ...words, ...flags], { env })
}

async function rehearse(example: Example, site: Site, deployment: Deployment, library: string): Promise<void> {
  const old = { library: installed(lastRelease), options: [] }
  const upgraded = { library, options: [] }
  const compatible = { library, options: [`compatibleWith: '${lastRelease}'`] }
  site.install(old)
  deployment.startAll()
  await site.untilWorking(3)
  await using users = new Users(deployment)
  const served = async (): Promise<void> => {
    const before = users.answers.length
    await site.until('users get answers', () => users.answers.length > before + 1)
  }
  const fill = async (stage: number): Promise<void> => {
    for (const stock of [`next-${stage}`, `last-${stage}`]) await site.command(`fill/${stock}`)
  }
  await fill(0)
  await runTool(old.library, deployment, 'snapshot', site.folder.at('backup.snapshot'))

  const builds = [compatible, old, compatible, upgraded]
  for (const [index, build] of builds.entries()) {
    site.install(build)
    for (let replaced = 1; replaced <= 3; replaced += 1) {
      await deployment.replace()
      await site.untilWorking(3)
      await served()
      // Both builds run at this point.
      if (replaced === 2) await site.command(`empty/next-${index}`)
    }
    if (build !== upgraded) assert.equal(await site.command('level'), oldestCompatibleLevel)
    else await site.until('the level rises', async () => (await site.command('level')) === featureLevel)
    await fill(index + 1)
  }

  if (example.losesDataInFullStop !== true) {
    await Promise.all(site.pids.map((pid) => site.command('stopWorkload', pid)))
    await Promise.all(site.pids.map((pid) => site.stop(pid)))
    deployment.startAll()
  }
  await site.untilWorking(3)
  await served()
  assert.deepEqual(await site.command('exposed'), [])

  await site.command(`empty/next-${builds.length}`)
  for (let stage = 0; stage <= builds.length; stage += 1) await site.command(`empty/last-${stage}`)
  await users[Symbol.asyncDispose]()
  await Promise.all(site.pids.map((pid) => site.command('stopLoad', pid)))
  await site.command('audit')
  await site.until('every promised effect happens', () => site.ledger.outstanding().length === 0)
  await deployment.verify(users.answers)
  site.ledger.assertSafe()
  console.log(`      ${users.answers.length} requests, ${site.ledger.all('promised').length} effects`)
}

/** Requires Linux, where all of 127.0.0.0/8 is loopback. */
describe(`an upgrade from ${lastRelease} by the changelog, with a rollback`, () => {
  let project = ''
  before(function () {
    requireProgram(this, 'openssl')
    project = installPacked()
  })
  after(() => project !== '' && rmSync(project, { recursive: true }))

  for (const example of examples)
    it(`loses nothing, repeats nothing and gives each lock one holder: ${example.title}`, async () => {
      const ports = await freePorts(4)
      await using site = new Site(example.program, ports[0] as number)
      try {
        await rehearse(example, site, await example.deploy(site, ports), join(project, 'node_modules/embedded-coord'))
      } catch (error) {
        console.error(site.output, 'Outstanding effects:', site.ledger.outstanding())
        throw error
      }
    })
})
