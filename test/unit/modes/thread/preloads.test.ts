/**
 * Checks that a monitoring agent preloaded through `NODE_OPTIONS` runs only once, even if the member has its own
 * thread.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { withoutPreloads } from '../../../../lib/runtime/preloads.ts'
import { Bundle } from '../../../support/bundle.ts'
import { freePorts } from '../../../support/free-ports.ts'
import { TempFolder } from '../../../support/temp-folder.ts'

const source = 'test/integration/processes/threaded-app.ts'

describe('preloaded modules', () => {
  it('are removed from NODE_OPTIONS, while other options are kept', () => {
    const left = (options: string): string | undefined => withoutPreloads({ NODE_OPTIONS: options })['NODE_OPTIONS']
    assert.equal(left('--require ./agent.cjs'), '')
    assert.equal(
      left('--max-http-header-size=9000 -r dd-trace/init --import=./otel.mjs --conditions=dev'),
      '--max-http-header-size=9000   --conditions=dev',
    )
    assert.equal(left('--require "/my agents/a \\"b\\".cjs" --preserve-symlinks'), '--preserve-symlinks')
    assert.equal(left('--experimental-loader ./hooks.mjs'), '')
    // Yarn Plug'n'Play hooks are kept, because no module can be imported without them.
    const yarn = '--require /app/.pnp.cjs --experimental-loader file:///app/.pnp.loader.mjs'
    assert.equal(left(yarn), yarn)
    assert.deepEqual(withoutPreloads({ PATH: '/bin' }), { PATH: '/bin' })
  })

  it('do not run again in the member’s thread, even if its options come from a module @slow', async () => {
    using folder = new TempFolder()
    const [port] = await freePorts(1)
    const agent = folder.at('agent.cjs')
    writeFileSync(agent, `require('node:http').createServer().listen(${port}, '127.0.0.1').unref()`)
    const module = folder.at('coord-options.mjs')
    writeFileSync(module, 'export default { crashDelayMs: 0 }')
    using bundle = await Bundle.of([source])
    const { stdout, stderr } = spawnSync(process.execPath, [bundle.programOf(source), pathToFileURL(module).href], {
      encoding: 'utf8',
      env: { ...process.env, NODE_OPTIONS: `--require ${agent}` },
      timeout: 50_000,
    })
    assert.equal(stdout, 'connected \nconnected \n', stderr)
  })
})
