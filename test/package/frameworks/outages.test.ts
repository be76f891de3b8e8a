/** Every example that serves requests goes through an outage, and then gets Ctrl-C twice. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cpSync, existsSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build, type Plugin } from 'esbuild'
import { joinEnsemble } from '../../../lib/index.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'
import { isRunning, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installPacked } from '../../support/install.ts'
import { until } from '../../support/until.ts'
import { servingExamples } from './serving-examples.ts'

function dependenciesOf(file: string): [string, string][] {
  const manifest = join('examples', dirname(file).replace(/\/src$/, ''), 'package.json')
  return existsSync(manifest) ? Object.entries(JSON.parse(readFileSync(manifest, 'utf8')).dependencies) : []
}

describe('an example that serves requests', () => {
  let folder = ''
  before(() => {
    const packages = new Map(Object.keys(servingExamples).flatMap(dependenciesOf))
    packages.delete('embedded-coord')
    folder = installPacked(...Array.from(packages, (entry) => entry.join('@')))
    cpSync('examples', folder, { recursive: true })
    cpSync(join(import.meta.dirname, 'test-member.mjs'), join(folder, 'test-member.mjs'))
  })
  after(() => rmSync(folder, { recursive: true, force: true }))

  async function bundle(file: string): Promise<string> {
    const filter = /^embedded-coord(\/adapters\/bootstrap-kubernetes)?$/
    const setup: Plugin['setup'] = (hooks) =>
      hooks.onResolve({ filter }, () => ({ path: join(folder, 'test-member.mjs'), external: true }))
    const outfile = join(folder, `${file}.bundle.mjs`)
    const options = { bundle: true, packages: 'external', platform: 'node', format: 'esm', target: 'node20' } as const
    await build({ ...options, entryPoints: [join(folder, file)], outfile, plugins: [{ name: 'test-member', setup }] })
    return outfile
  }

  for (const [file, { request, endsBySignal }] of Object.entries(servingExamples))
    it(`survives an outage and a repeated signal: ${file}`, async () => {
      const [port, voterPort = 0] = await freePorts(2)
      const storage = memoryStorage()
      const startVoter = () => joinEnsemble({ name: 'voter', listen: { port: voterPort }, storage })
      await using voter = await startVoter()
      const env = Object.fromEntries([
        ...['PORT', 'WEB_PORTS'].map((name) => [name, `${port}`]),
        ...['HOST', 'COORD_HOST', 'POD_IP'].map((name) => [name, '127.0.0.1']),
        ...['PEERS', 'COORD_PEERS'].map((name) => [name, voter.member.address]),
        ...['NAME', 'HOSTNAME', 'COORD_SECRET', 'COORD_DIR', 'SHOP_DIR'].map((name) => [name, 'orders']),
      ])
      const program = await bundle(file)
      const child = spawn(process.execPath, [program], { cwd: dirname(program), env, detached: true })
      const signalGroup = (signal: string): void => void (isRunning(child) && process.kill(-child.pid!, signal))
      using _group = { [Symbol.dispose]: () => signalGroup('SIGKILL') }
      const output = outputOf(child)

      async function expectStatus(hundreds: number): Promise<void> {
        if (request === undefined) return
        const [method, path, body] = request
        await until(`a response has the status ${hundreds}xx`, async () => {
          assert.ok(isRunning(child), output())
          const init = { method, body: JSON.stringify(body), headers: { connection: 'close' } }
          const response = await fetch(`http://127.0.0.1:${port}${path}`, init).catch(() => undefined)
          await response?.text()
          return Math.floor((response?.status ?? 0) / 100) === hundreds
        })
      }
      const prints = (text: string) =>
        until(text, () => output().includes(text) || (!isRunning(child) && assert.fail(output())))

      await Promise.all([prints('handles signals'), expectStatus(2)])
      await voter.close()
      await Promise.all([prints('COORD_WARN_NO_QUORUM'), expectStatus(5)])
      await using _restarted = await startVoter()
      await Promise.all([prints('COORD_WARN_QUORUM_RESTORED'), expectStatus(2)])
      signalGroup('SIGINT')
      await until('the process ends', () => !isRunning(child) && child.stdout.closed)
      assert.match(output(), new RegExp(`${child.pid} has closed`))
      assert.equal(child.exitCode ?? child.signalCode, endsBySignal ? 'SIGINT' : 0, output())
    })
})
