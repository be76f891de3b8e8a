/** Tests of crash handlers in real processes, for the gate's Node.js and for every runtime of the matrix. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { World } from '../../integration/sockets/fixture.ts'
import type { Command } from './project.ts'
import type { Runtime } from './runtimes.ts'

const [, handlersOfManual = ''] =
  /```js\n(async function shutDown[^`]+)```/.exec(readFileSync('docs/guides/shutdown.md', 'utf8')) ?? []
const webHandler = `addEventListener('unhandledrejection', (event) => {
  event.preventDefault()
  coord.close().then(() => process.exit(1))
})`

export function run(
  [binary, ...args]: Command,
  nodeOptions = '',
): { status: number | null; stdout: string; printsError: boolean } {
  const env = { ...process.env, NO_COLOR: '1', DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1', NODE_OPTIONS: nodeOptions }
  const { status, stdout, stderr } = spawnSync(binary, args, { env, encoding: 'utf8', timeout: 90_000 })
  return { status, stdout, printsError: stderr.includes('the metrics server is down') }
}

export function crashHandlerSuite(
  kind: Runtime['kind'],
  command: (program: string, ...args: string[]) => Command,
): void {
  async function assertHandsBack(trigger: string, handlers: string): Promise<void> {
    await using world = new World()
    const directory = world.folder()
    const { status, stdout } = run(command('shutdown', trigger, directory, handlers))
    assert.deepEqual([status, stdout], [trigger === 'SIGTERM' ? 0 : 1, 'exits when closed\n'])
    assert.equal(run(command('shutdown', 'restart', directory)).stdout, 'converted after 0 failures\n')
  }

  for (const trigger of ['SIGTERM', 'rejection', 'rejections', 'exception'])
    it(`closes completely with the manual's shutdown function, after a job's ${trigger}`, () =>
      assertHandsBack(trigger, handlersOfManual))

  if (kind === 'deno')
    it('closes completely from a handler of the web platform', () => assertHandsBack('rejection', webHandler))

  const modes = kind === 'node' ? ['strict', 'warn', 'warn-with-error-code', 'none'] : []
  for (const flag of ['', ...modes.map((mode) => `--unhandled-rejections=${mode}`)])
    it(`treats a job's unhandled rejection like any other ${flag}`, () => {
      for (const handler of flag === '' ? ['none', 'removed', 'reporter'] : ['none']) {
        const expected = run(command('uncaught', 'plain', handler), flag)
        assert.deepEqual(run(command('uncaught', 'job', handler), flag), expected, handler)
        if (flag === '') assert.equal(expected.status, handler === 'reporter' ? 0 : 1)
      }
    })
}
