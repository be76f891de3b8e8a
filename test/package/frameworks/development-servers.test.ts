/**
 * Checks the section "Development servers" of docs/guides/frameworks.md against real hot reloads. It runs only with
 * `CI_FULL=1`, because the servers take minutes to install and compile.
 */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { snippetOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installExample, installPacked } from '../../support/install.ts'
import { until } from '../../support/until.ts'
import { allRuntimes, binaryOf, type Runtime } from '../runtimes/runtimes.ts'
import { Server } from '../tarball/scripts.ts'

const reloadSnippet = snippetOf('docs/guides/frameworks.md', 'Development servers')
const nitroSnippet = snippetOf('docs/guides/frameworks.md', 'Development servers', 1)

/** An application under a development server. */
class Project implements AsyncDisposable {
  readonly #folder: string
  #server: Server | undefined

  constructor(folder: string) {
    this.#folder = folder
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.#folder, file)), { recursive: true })
    writeFileSync(join(this.#folder, file), text)
  }

  edit(file: string, find: string, replace: string): void {
    const text = readFileSync(join(this.#folder, file), 'utf8')
    assert.ok(text.includes(find), `${file} contains ${find}`)
    this.write(file, text.replace(find, replace))
  }

  start(command: string, port: number, env: object = {}): Server {
    const manifest = JSON.parse(readFileSync(join(this.#folder, 'package.json'), 'utf8')) as object
    this.write('package.json', JSON.stringify({ ...manifest, scripts: { start: command } }))
    this.#server = new Server(this.#folder, port, env)
    return this.#server
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // SIGTERM also ends the server's child processes.
    await this.#server?.stop().catch(() => {})
    rmSync(this.#folder, { recursive: true, force: true })
  }
}

const expectOutput = (server: Server, text: string): Promise<unknown> =>
  until(`the server prints ${text}`, () => server.output.includes(text), 150_000).catch(() =>
    assert.fail(`the server does not print ${text}: ${server.output}`),
  )

describe('a development server', () => {
  before(function () {
    if (!process.env['CI_FULL']) this.skip()
  })

  it('bun --hot keeps the member, replaces the worker, and rejects a second member on the port', async () => {
    await using project = new Project(installPacked())
    const [port] = (await freePorts(1)) as [number]
    project.write(
      'app.js',
      `import { joinEnsemble } from 'embedded-coord'
      const version = 1
      const sendMail = () => version
      ${reloadSnippet.replace('7400', `${port}`)}
      globalThis.firstMember ??= coord.member.id
      const jobs = await Promise.all([1, 2, 3, 4].map((to) => coord.jobs('mails').submit(to)))
      const versions = await Promise.all(jobs.map((job) => job.result()))
      const second = await joinEnsemble({ listen: { port: ${port} }, storage: 'memory' }).catch(({ code }) => code)
      console.log(\`ran \${versions} \${coord.member.id === globalThis.firstMember} \${second}\`)`,
    )
    const bun = binaryOf(allRuntimes.find(({ kind }) => kind === 'bun') as Runtime)
    const server = project.start(`${bun} --no-install --hot app.js`, 0)
    for (const version of [1, 2, 3]) {
      if (version > 1) project.edit('app.js', `version = ${version - 1}`, `version = ${version}`)
      await expectOutput(server, `ran ${[version, version, version, version].join()} true COORD_ADDRESS_IN_USE`)
    }
  })

  it('next dev reloads a route and keeps the member, but not a job function of instrumentation.js', async () => {
    await using project = new Project(installExample('next'))
    const [port] = (await freePorts(1)) as [number]
    const server = project.start('next dev -H 127.0.0.1', port, { NEXT_TELEMETRY_DISABLED: 1 })
    const before = JSON.parse(await server.get('/api/coord'))
    project.edit('lib/lifecycle.js', 'sending to', 'edited: sending to')
    project.edit('app/api/coord/route.js', 'member:', 'isEdited: true, member:')
    const after = await until('the route is reloaded', async () => {
      const answer = JSON.parse(await server.get('/api/coord'))
      return answer.isEdited && answer
    })
    assert.deepEqual([after.member, after.visits > before.visits], [before.member, true])
    await fetch(`${server.url}/api/mails`, { method: 'POST', body: '{"to":"ann"}' })
    await expectOutput(server, 'sending to ann')
    assert.doesNotMatch(server.output, /edited/)
  })

  // Nuxt 4 is built on nitropack 2.
  for (const [nitro, sourceOption] of Object.entries({ 'nitro@3': 'serverDir', 'nitropack@2': 'srcDir' }))
    it(`nitro dev (${nitro}) rejects share, and keeps the data of storage across a reload`, async () => {
      await using project = new Project(installPacked(nitro))
      const [port] = (await freePorts(1)) as [number]
      project.write('nitro.config.mjs', `export default { ${sourceOption}: '.', compatibilityDate: 'latest' }`)
      project.write('plugins/coord.js', nitroSnippet)
      project.write(
        'routes/index.js',
        `import { joinEnsemble } from 'embedded-coord'
        import { joined } from '../plugins/coord.js'
        export default async () => {
          const shared = await joinEnsemble({ share: process.cwd() + '/shared' }).catch(({ message }) => message)
          const coord = await joined
          // The callback delays close(), so the next thread starts while this one still has the store.
          coord.withLock('/busy', () => new Promise(() => {})).catch(() => {})
          return { version: 1, shared, visits: await coord.counter('/visits').add(1) }
        }`,
      )
      const server = project.start('nitro dev --host 127.0.0.1', port)
      let last = JSON.parse(await server.get())
      assert.match(last.shared, /not supported in worker threads.*use the storage option/)
      for (const version of [2, 3]) {
        project.edit('routes/index.js', `version: ${version - 1}`, `version: ${version}`)
        const answer = await until('the route is reloaded', async () => {
          const next = JSON.parse(await server.get())
          return next.version === version && next
        })
        assert.ok(answer.visits > last.visits, server.output)
        last = answer
      }
    })
})
