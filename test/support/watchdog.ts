/**
 * Kills a test process that hangs where mocha's time limit does not apply: in a loop that never yields to the event
 * loop, or on a handle that stays open after the last test.
 */
import { Worker } from 'node:worker_threads'

const program = `
let timer
require('node:worker_threads').parentPort.on('message', (watch) => {
  clearTimeout(timer)
  if (watch === undefined) return
  timer = setTimeout(() => {
    require('node:fs').writeSync(2, watch.message + '\\n')
    process.kill(process.pid, 'SIGKILL')
  }, watch.limitMs)
})`

const watchdog = new Worker(program, { eval: true, execArgv: [] })
watchdog.unref()

/** Waits longer than mocha, whose report is more useful. */
function watch(context: Mocha.Context, message: string): void {
  watchdog.postMessage({ message, limitMs: 1.5 * (context.currentTest ?? context).timeout() })
}

export const mochaHooks: Mocha.RootHookObject = {
  beforeAll(this: Mocha.Context): void {
    watch(this, 'A hook hangs before the first test.')
  },
  beforeEach(this: Mocha.Context): void {
    watch(this, `This test hangs: ${this.currentTest?.fullTitle()}`)
  },
  afterAll(this: Mocha.Context): void {
    // A worker of a parallel run waits for its next file, and mocha ends it.
    if (process.env['MOCHA_WORKER_ID'] === undefined) watch(this, 'A test has left a timer or a socket open.')
    else watchdog.postMessage(undefined)
  },
}
