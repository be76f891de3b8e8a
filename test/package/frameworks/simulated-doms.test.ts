/** Test runners with a simulated DOM replace globals such as `AbortController` and `setTimeout`. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installPacked } from '../../support/install.ts'

const tests = `
  // Like a service's module, this file never closes its first coord. The runner must exit all the same.
  const joined = joinEnsemble({ valueEncoding: 'json' })

  test('a lock has a signal', async () => {
    expect(await (await joined).withLock('/ledger', ({ signal }) => signal.aborted)).toBe(false)
  })

  test('a job and its step have signals', async () => {
    const jobs = (await joined).jobs('mails')
    await jobs.work((_, run) => run.step('send', (step) => run.signal.aborted || step.signal.aborted), { attempts: 1 })
    expect(await (await jobs.submit('ann')).result()).toBe(false)
  })

  // A member that closes sets a timer of 0 ms in about a third of the rounds.
  test('three members close', async () => {
    const peers = ['a', 'b', 'c']
    for (let round = 0; round < 30; round += 1) {
      const network = new MemoryNetwork()
      const coords = await Promise.all(peers.map((name) => joinEnsemble({ name, peers, transport: network.transport(name) })))
      await coords[0].counter('/visits').add()
      await Promise.all(coords.map((coord) => coord.close()))
    }
  })`

const limitMs = 300_000
const jest = ['jest', 'jest.test.cjs', '--transform={}', `--testTimeout=${limitMs}`]
const vitest = ['vitest', 'run', 'vitest.test.mjs', '--globals', `--testTimeout=${limitMs}`]

describe('locks, jobs and close() in a simulated DOM', () => {
  let folder = ''
  before(() => {
    const environments = ['@happy-dom/jest-environment@21', 'jest-environment-jsdom@30', 'happy-dom@21', 'jsdom@26']
    folder = installPacked('jest@30', 'vitest@4', ...environments)
    writeFileSync(
      join(folder, 'jest.test.cjs'),
      `const { joinEnsemble } = require('embedded-coord')
      const { MemoryNetwork } = require('embedded-coord/adapters/transport-memory')
      ${tests}`,
    )
    writeFileSync(
      join(folder, 'vitest.test.mjs'),
      `import { joinEnsemble } from 'embedded-coord'
      import { MemoryNetwork } from 'embedded-coord/adapters/transport-memory'
      ${tests}`,
    )
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  for (const [name, [command = '', ...args]] of Object.entries({
    'Jest with happy-dom': [...jest, '--env=@happy-dom/jest-environment'],
    // jsdom cannot cancel the timers of a coord that stays open.
    'Jest with jsdom': [...jest, '--env=jsdom', '--forceExit'],
    'Vitest with happy-dom': [...vitest, '--environment=happy-dom'],
    'Vitest with jsdom': [...vitest, '--environment=jsdom'],
  }))
    it(`work in ${name}`, () => {
      const options = {
        cwd: folder,
        env: { ...process.env, NO_COLOR: '1' },
        timeout: limitMs,
        encoding: 'utf8',
      } as const
      const { status, stdout, stderr } = spawnSync(join(folder, 'node_modules/.bin', command), args, options)
      assert.equal(status, 0, `${stdout}${stderr}`)
      assert.match(`${stdout}${stderr}`, /Tests:? +3 passed/)
    })
})
