/**
 * Upgrades one example of the last release under load, by the steps of the changelog and of the manual, and rolls back
 * once. Each deploy stores work that the next deploy completes, and work that waits until the end.
 *
 * The arguments are the example's program and the folder of the new package. It needs a network namespace with `subnet`.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { JoinOptions } from 'embedded-coord'
import type { EnsembleStatus } from 'embedded-coord/adapters/cli'
import { featureLevel, oldestCompatibleLevel } from '../../../lib/core/features.ts'
import { installed, lastRelease } from '../../released/build.ts'
import { type Deployment, type Example, examples, shortSecret } from './deployments.ts'
import { type Build, Site } from './site.ts'
import { aclOfTenant, tenantCount } from './tenants.ts'

const nextSecret = 'the next secret of the rehearsed ensemble'
const formerBudget = 32 * 2 ** 20

/** What the changelog allows for the tenants' ACLs, and for a session of each process and of the CLI. */
function allowance(): number {
  const entries = Array.from({ length: tenantCount }, (_, number) => aclOfTenant(number)).flat()
  return 150 * tenantCount + entries.reduce((sum, { id }) => sum + 100 + id.length, 0) + 5 * 2048
}

/** The build with which the example starts, and those of its deploys. */
function buildsOf(example: Example, library: string): Record<'first' | 'prepared' | 'compatible' | 'upgraded', Build> {
  const secretOf = (secret: string | string[]): JoinOptions =>
    example.shortSecret === undefined ? {} : { secret: example.shortSecret === 'kept' ? shortSecret : secret }
  // On a busy machine, the examples' shorter limits would fail calls and end sessions.
  const patient = { requestTimeoutMs: 60_000, sessionTimeoutMs: 10_000 }
  const former = { ...patient, ...secretOf(shortSecret), memoryBudget: formerBudget }
  const raised = { ...former, memoryBudget: formerBudget + allowance() }
  return {
    first: { library: installed(lastRelease), options: former },
    prepared: { library: installed(lastRelease), options: raised },
    compatible: {
      library,
      options: { ...raised, ...secretOf([shortSecret, nextSecret]), compatibleWith: lastRelease },
    },
    upgraded: { library, options: { ...raised, ...secretOf(nextSecret) } },
  }
}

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

/** Runs the CLI of a build, with one of its secrets, and returns the output. */
async function runTool({ library, options }: Build, deployment: Deployment, ...words: string[]): Promise<string> {
  const env = { COORD_SECRET: [options.secret].flat()[0] ?? undefined }
  const args = [join(library, 'dist/adapters/cli/main.js'), ...words, ...deployment.flags()]
  return (await promisify(execFile)(process.execPath, args, { env })).stdout
}

/** Waits until `status` shows the build's version for every member. Returns the memory that their data takes. */
async function untilDeployed(build: Build, site: Site, deployment: Deployment): Promise<number> {
  const { version } = JSON.parse(readFileSync(join(build.library, 'package.json'), 'utf8')) as { version: string }
  let members: EnsembleStatus['members'] = []
  await site.until(`status shows ${version} for every member`, async () => {
    ;({ members } = JSON.parse(await runTool(build, deployment, 'status', '--json')) as EnsembleStatus)
    return members.length > 0 && members.every((member) => member.version === version)
  })
  return Math.max(...members.map(({ memory }) => memory?.usedBytes ?? 0))
}

async function rehearse(example: Example, site: Site, deployment: Deployment, library: string): Promise<void> {
  const { first, prepared, compatible, upgraded } = buildsOf(example, library)
  if (example.shortSecret === 'replaced') {
    site.install({ ...first, library })
    deployment.startAll()
    await site.until('the unchanged program fails', () => site.isDown)
    assert.match(site.output, /TypeError: .*at least 32 characters.*secret: \[current, next\]/)
  }

  site.install(first)
  deployment.startAll()
  await site.untilWorking(3)
  await using users = new Users(deployment)
  const working = async (): Promise<void> => {
    const before = users.answers.length
    await site.untilWorking(3)
    await site.until('users get answers', () => users.answers.length > before + 1)
  }
  const fill = async (stage: number): Promise<void> => {
    for (const stock of [`next-${stage}`, `last-${stage}`]) await site.command(`fill/${stock}`)
  }
  await site.command('addTenants')
  await site.command('fillBudget')
  await fill(0)
  await runTool(first, deployment, 'snapshot', site.folder.at('backup.snapshot'))

  const deploys = [
    ['the larger budget', prepared],
    ['the upgrade', compatible],
    ['the rollback', prepared],
    ['the second upgrade', compatible],
    ['the new feature level', upgraded],
  ] as const
  for (const [index, [name, build]] of deploys.entries()) {
    site.install(build)
    for (let replaced = 1; replaced <= 3; replaced += 1) {
      await deployment.replace()
      await working()
      // Whether the budget rejects a scan depends on the leader's release. All members must agree with its answer.
      for (const pid of site.pids) await site.command('scan', pid)
      // Both builds run at this point.
      if (replaced === 2) await site.command(`empty/next-${index}`)
    }
    if (build !== upgraded) assert.equal(await site.command('level'), oldestCompatibleLevel)
    else {
      for (const pid of site.pids)
        await site.until('the level rises', async () => (await site.command('level', pid)) === featureLevel)
      await working()
    }
    // Only the new release counts the ACLs, with which the data exceeds the former budget and nearly fills the new one.
    const isCounted = build.library === library
    if (isCounted) await site.command('fillBudget')
    const usedBytes = await untilDeployed(build, site, deployment)
    const share = usedBytes / (build.options.memoryBudget as number)
    assert.equal(usedBytes > formerBudget, isCounted, `the data takes ${usedBytes} bytes`)
    assert.ok(share < 0.95, `the data takes ${usedBytes} bytes`)
    assert.deepEqual(await site.command('exposed'), [])
    await fill(index + 1)
    console.log(
      `      ${Math.round(process.uptime())} s: deployed ${name}, at ${(100 * share).toFixed(1)}% of the budget`,
    )
  }

  if (example.losesDataInFullStop !== true) {
    await Promise.all(site.pids.map((pid) => site.command('stopWorkload', pid)))
    await Promise.all(site.pids.map((pid) => site.stop(pid)))
    deployment.startAll()
  }
  await working()
  assert.deepEqual(await site.command('exposed'), [])

  await site.command(`empty/next-${deploys.length}`)
  for (let stage = 0; stage <= deploys.length; stage += 1) await site.command(`empty/last-${stage}`)
  await users[Symbol.asyncDispose]()
  await Promise.all(site.pids.map((pid) => site.command('stopLoad', pid)))
  await site.untilViewsAreCurrent()
  await site.command('audit')
  await site
    .until('every promised effect happens', () => site.ledger.outstanding().length === 0)
    .finally(() => assert.deepEqual(site.ledger.outstanding(), []))
  await deployment.verify(users.answers)
  site.ledger.assertSafe()
  console.log(`      ${users.answers.length} requests, ${site.ledger.all('promised').length} effects`)
}

const [program, library = ''] = process.argv.slice(2)
const example = examples.find((one) => one.program === program) ?? assert.fail(`no example has the program ${program}`)
await using site = new Site(example.program)
try {
  await rehearse(example, site, await example.deploy(site), library)
} catch (error) {
  console.error(site.output)
  throw error
}
