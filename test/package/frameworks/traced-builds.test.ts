/** Builds applications with tools that copy only the files they can trace, and runs the output away from node_modules. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { serveClients } from '../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { snippetOf, textOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installPacked } from '../../support/install.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { newestBinary } from '../runtimes/runtimes.ts'

const esm = textOf('test/package/frameworks/deployed-parts.mjs')
const cjs = esm.replaceAll(/^import (.*) from (.*)$/gm, 'const $1 = require($2)')
const page = 'docs/guides/frameworks.md'

async function run(runtime: string, cwd: string, args: readonly string[], extra: object = {}): Promise<string> {
  const env = { ...process.env, NUXT_TELEMETRY_DISABLED: '1', DO_NOT_TRACK: '1', ...extra }
  return (await promisify(execFile)(newestBinary(runtime), args, { cwd, env, timeout: 400_000 })).stdout
}

describe('a deployed build', function () {
  this.timeout(900_000)
  let folder: string

  function useTools(...tools: string[]): void {
    before(() => {
      folder = installPacked(...tools)
    })
    afterEach(() => rmSync(join(folder, '.output'), { recursive: true, force: true }))
    after(() => rmSync(folder, { recursive: true }))
  }

  function write(file: string, text: string): void {
    mkdirSync(dirname(join(folder, file)), { recursive: true })
    writeFileSync(join(folder, file), text)
  }

  const evaluate = (runtime: string, code: string): Promise<string> =>
    run(runtime, folder, ['--input-type=module', '--eval', code])

  /** Runs a copy of `.output`. Some tools compile in the path of the build, so the project is hidden meanwhile. */
  async function deploy(runtime: string, args: readonly string[], env: object = {}): Promise<void> {
    using deployed = new TempFolder()
    cpSync(join(folder, '.output'), deployed.path, { recursive: true, verbatimSymlinks: true })
    const [port] = await freePorts(1)
    renameSync(folder, `${folder}-hidden`)
    try {
      assert.match(
        await run(runtime, deployed.path, args, { HOST: '127.0.0.1', PORT: port, ...env }),
        /^every part works$/m,
      )
    } finally {
      renameSync(`${folder}-hidden`, folder)
    }
  }

  describe('from @vercel/nft', () => {
    useTools('@vercel/nft@1.10')
    // Vercel's builder uses these options, and its functions run without require(esm).
    const vercel = {
      options: { mixedModules: true, moduleSyncCatchall: true },
      flags: ['--no-experimental-require-module'],
    }
    const defaults = { options: {}, flags: [] }
    for (const [runtime, entry, settings] of [
      ['node-20', 'app.mjs', defaults],
      ['node-24', 'app.mjs', defaults],
      ['node-22', 'app.cjs', defaults],
      ['node-24', 'app.mjs', vercel],
      ['node-24', 'app.cjs', vercel],
      ['node-20', 'app.cjs', vercel],
    ] as const)
      it(`runs ${entry} on ${runtime} with ${settings === vercel ? 'Vercel’s' : 'default'} settings`, async () => {
        write(entry, entry === 'app.mjs' ? esm : cjs)
        await evaluate(
          runtime,
          `import { cpSync } from 'node:fs'
          import { nodeFileTrace } from '@vercel/nft'
          const { fileList } = await nodeFileTrace(['${entry}'], ${JSON.stringify(settings.options)})
          for (const file of fileList) cpSync(file, '.output/' + file)`,
        )
        await deploy(runtime, [...settings.flags, entry])
      })
  })

  describe('from Netlify’s packer', () => {
    useTools('@netlify/zip-it-and-ship-it@16')
    const functions = {
      'visit.mjs': `${esm}export default () => new Response('')`,
      'visit.cjs': `${cjs}exports.handler = () => {}`,
    }
    for (const [name, source] of Object.entries(functions))
      it(`runs ${name}`, async () => {
        write(`functions/${name}`, source)
        await evaluate(
          'node-24',
          `import { zipFunction } from '@netlify/zip-it-and-ship-it'
          await zipFunction(process.cwd() + '/functions/${name}', process.cwd() + '/.output', { archiveFormat: 'none', basePath: process.cwd() })`,
        )
        const files = readdirSync(join(folder, '.output'), { recursive: true, encoding: 'utf8' })
        await deploy('node-24', [files.findLast((file) => /\/visit\.[cm]?js$/.test(file)) ?? assert.fail('no entry')])
      })
  })

  for (const { tool, command, plugins, runtimes } of [
    { tool: 'nitropack@2', command: 'nitro', plugins: 'plugins', runtimes: ['node-20', 'node-24'] },
    { tool: 'nuxt@4', command: 'nuxt', plugins: 'server/plugins', runtimes: ['node-24'] },
  ])
    describe(`from ${tool}`, () => {
      useTools(tool)
      for (const runtime of runtimes)
        it(`runs with the manual’s plugin on ${runtime}`, async () => {
          write(`${plugins}/coord.js`, snippetOf(page, 'Development servers', 1))
          const parts = esm.replace('void useEveryPart()', 'export default () => joined.then(useEveryPart)')
          write(`${plugins}/parts.js`, `import { joined } from './coord.js'\n${parts}`)
          await run(runtime, folder, [`node_modules/.bin/${command}`, 'build'])
          await deploy(runtime, ['server/index.mjs'])
        })
    })

  describe('from a bundler', () => {
    useTools('edge-runtime@4', 'esbuild@0.28')

    it('runs on Node.js after the manual’s bun build', async () => {
      const [, command = '', flag = ''] = /`bun (build --target=node)`\S* needs `(.*?)`/.exec(textOf(page)) ?? []
      write('app.mjs', esm)
      await run('bun', folder, [...command.split(' '), flag, 'app.mjs', '--outfile=.output/app.mjs'])
      await deploy('node-24', ['app.mjs'], { IS_BUNDLE: '1' })
    })

    it('connects from Vercel’s edge runtime, which has no MessageChannel', async () => {
      await using coord = await joinEnsemble()
      const { address } = await serveClients(coord, { port: 0, authenticate: () => ({ access: 'write' }) })
      write('edge.js', snippetOf('docs/guides/remote-clients.md', 'Cloudflare Workers'))
      const output = await evaluate(
        'node-24',
        `import { EdgeRuntime } from 'edge-runtime'
        import { build } from 'esbuild'
        const options = { bundle: true, write: false, globalName: 'edge', conditions: ['edge-light'] }
        const { outputFiles } = await build({ entryPoints: ['edge.js'], ...options })
        const runtime = new EdgeRuntime({ initialCode: outputFiles[0].text })
        const response = await runtime.evaluate("edge.default.fetch(undefined, { COORD_URLS: '${address}' })")
        console.log(await response.text())
        process.exit()`,
      )
      assert.deepEqual(JSON.parse(output), { visits: 1 })
    })
  })
})
