/** Every example that serves requests goes through an outage, shuts down behind a proxy, and gets Ctrl-C twice. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { build, type Plugin } from 'esbuild'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { memoryStorage } from '../../../lib/testing/index.ts'
import { relocate } from '../../repo/docs/page-project.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { isRunning, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installPacked } from '../../support/install.ts'
import { rawSocket } from '../../support/loopback.ts'
import { until } from '../../support/until.ts'
import { stopBehindProxy } from './keep-alive.ts'
import { type ExampleRequest, servingExamples } from './serving-examples.ts'

const loopback = "process.env.PORT, '127.0.0.1'"

/** The manual's shutdown samples that are not listings of an example, with the code that they leave to the reader. */
const manualSamples: Readonly<Record<string, { readonly code: string; readonly request?: ExampleRequest }>> = {
  'web server': {
    code: `import { joinEnsemble } from 'embedded-coord'
      const coord = await joinEnsemble({})
      const handler = (request, response) => response.end()
      ${relocate(snippetOf('docs/guides/shutdown.md', 'Deploying without a failed request'), { 'listen(8080)': `listen(${loopback})` })}`,
  },
  'Express server': {
    code: `import { createServer } from 'node:http'
      import { joinEnsemble } from 'embedded-coord'
      import express from 'express'
      const app = express().get('/', (request, response) => response.end())
      let peers, secret, storage
      ${relocate(snippetOf('docs/guides/frameworks.md', 'Express'), { 'listen(port)': `listen(${loopback})` })}`,
  },
  'Socket.IO server': {
    code: relocate(snippetOf('docs/guides/topics.md', 'Socket.IO', 1), { 'Number(process.env.PORT)': loopback }),
    request: ['GET', '/socket.io/?EIO=4&transport=polling'],
  },
}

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

  /** `edit` changes the bundle's source. */
  async function bundle(file: string, edit: (code: string) => string): Promise<string> {
    const filter = /^embedded-coord(\/adapters\/bootstrap-kubernetes)?$/
    const setup: Plugin['setup'] = (hooks) =>
      hooks.onResolve({ filter }, () => ({ path: join(folder, 'test-member.mjs'), external: true }))
    const outfile = join(folder, `${file}.bundle.mjs`)
    const options = { bundle: true, packages: 'external', platform: 'node', format: 'esm', target: 'node20' } as const
    await build({ ...options, entryPoints: [join(folder, file)], outfile, plugins: [{ name: 'test-member', setup }] })
    const code = readFileSync(outfile, 'utf8').replace('server.listen(0,', 'server.listen(process.env.PORT,')
    writeFileSync(outfile, edit(code))
    return outfile
  }

  async function start(file: string, voter: Coord, edit = (code: string) => code) {
    const [port = 0] = await freePorts(1)
    const env = Object.fromEntries([
      ...['PORT', 'WEB_PORTS'].map((name) => [name, `${port}`]),
      ...['HOST', 'COORD_HOST', 'POD_IP'].map((name) => [name, '127.0.0.1']),
      ...['PEERS', 'COORD_PEERS'].map((name) => [name, voter.member.address]),
      ...['NAME', 'HOSTNAME', 'COORD_SECRET', 'COORD_DIR'].map((name) => [name, 'orders']),
      // The test member uses no lease or archive, so nothing connects to this database.
      ['DATABASE_URL', 'postgres://127.0.0.1/unused'],
    ])
    const program = await bundle(file, edit)
    const child = spawn(process.execPath, [program, 'orders'], { cwd: dirname(program), env, detached: true })
    const signalGroup = (signal: string): void => void (isRunning(child) && process.kill(-child.pid!, signal))
    const output = outputOf(child)

    async function expectStatus(request: ExampleRequest | undefined, hundreds: number): Promise<void> {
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

    async function stop(): Promise<void> {
      signalGroup('SIGINT')
      await until('the process ends', () => !isRunning(child) && child.stdout.closed)
      assert.match(output(), new RegExp(`${child.pid} has closed`))
      assert.doesNotMatch(output(), /closes during a request/)
      assert.equal(child.exitCode ?? child.signalCode, servingExamples[file]?.endsBySignal ? 'SIGINT' : 0, output())
    }
    return { port, pid: child.pid, expectStatus, prints, stop, [Symbol.dispose]: () => signalGroup('SIGKILL') }
  }

  async function checkShutdown(file: string, request: ExampleRequest = ['GET', '/']): Promise<void> {
    await using voter = await joinEnsemble({ listen: { port: 0 }, storage: memoryStorage() })
    // An example's own time limit would hide a connection that stays open, and cut a request on a slow machine.
    using example = await start(file, voter, (code) =>
      code.replace(/(?<=closeAllConnections\(\), )\w+|\w+(?=, void 0, \{ ref: false)/, '3_600_000'),
    )
    await Promise.all([example.prints('handles signals'), example.expectStatus(request, 2)])
    await stopBehindProxy(example.port, request, example)
  }

  for (const [file, { request, closesNoServer, limitsItsWait }] of Object.entries(servingExamples)) {
    it(`survives an outage and a repeated signal: ${file}`, async () => {
      const [voterPort = 0] = await freePorts(1)
      const storage = memoryStorage()
      const startVoter = () => joinEnsemble({ name: 'voter', listen: { port: voterPort }, storage })
      await using voter = await startVoter()
      using example = await start(file, voter)
      await Promise.all([example.prints('handles signals'), example.expectStatus(request, 2)])
      await voter.close()
      await Promise.all([example.prints('COORD_WARN_NO_QUORUM'), example.expectStatus(request, 5)])
      await using _restarted = await startVoter()
      await Promise.all([example.prints('COORD_WARN_QUORUM_RESTORED'), example.expectStatus(request, 2)])
      await example.stop()
    })

    if (!closesNoServer)
      it(`finishes its requests, and ends its keep-alive connections: ${file}`, () => checkShutdown(file, request))

    if (limitsItsWait)
      it(`closes its coord beside a connection that has never sent a request: ${file}`, async () => {
        await using voter = await joinEnsemble({ listen: { port: 0 }, storage: memoryStorage() })
        using example = await start(file, voter)
        await Promise.all([example.prints('handles signals'), example.expectStatus(request, 2)])
        const unused = await rawSocket(example.port)
        unused.resume()
        await example.expectStatus(request, 2) // the server accepts connections in order
        await Promise.all([example.stop(), example.prints(`${example.pid} has closed`).then(() => unused.destroy())])
      })
  }

  for (const [name, { code, request }] of Object.entries(manualSamples))
    it(`finishes its requests, and ends its keep-alive connections: the manual's ${name}`, async () => {
      writeFileSync(join(folder, 'sample.mjs'), code)
      await checkShutdown('sample.mjs', request)
    })
})
