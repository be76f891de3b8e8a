import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { outputOf } from '../../support/children.ts'

describe('examples/fleet', () => {
  it('prints every step and exits with code 0', async () => {
    const runner = run()
    const output = outputOf(runner)
    const [code] = await once(runner, 'close')
    assert.equal(code, 0, output())
    const steps = [...output().matchAll(/^ *\d+\.\d\d s {2}(?<step>\w+( \w+)?) {2}/gm)].map(
      ({ groups }) => groups?.['step'],
    )
    assert.deepEqual(
      steps,
      ['start', 'join', 'elect', 'discover', 'order', 'configure', 'kill', 'fail over', 'verify', 'restart', 'stop'],
      output(),
    )
    assert.match(output(), /verify +(?<counted>\d+) orders were acknowledged and \k<counted> were counted/)
    assert.match(output(), /All checks passed/)
  })

  for (const [signal, expected] of [
    ['SIGTERM', 143],
    ['SIGKILL', null],
  ] as const) {
    it(`leaves no process behind when it is terminated by ${signal}`, async () => {
      const runner = run()
      const output = outputOf(runner)
      const urls = await discovered(runner, output)
      assert.equal(urls.length, 3, output())
      runner.kill(signal)
      const [code] = await once(runner, 'exit')
      assert.equal(code, expected, output())
      for (const url of urls) await unreachable(url)
    })
  }
})

function run(): ChildProcessWithoutNullStreams {
  return spawn(process.execPath, ['--import', 'tsx', 'examples/fleet/run.ts'])
}

/** Waits for the example's discovery step and returns the URLs of its processes. */
async function discovered(runner: ChildProcessWithoutNullStreams, output: () => string): Promise<string[]> {
  while (!/discover.*\n/.test(output())) {
    assert.equal(runner.exitCode, null, output())
    await delay(20)
  }
  return output().match(/http:\/\/[\d.:]+/g) ?? []
}

/** Resolves once `url` is unreachable. */
async function unreachable(url: string): Promise<void> {
  for (;;) {
    try {
      await (await fetch(`${url}/status`)).arrayBuffer()
      await delay(20)
    } catch {
      return
    }
  }
}
