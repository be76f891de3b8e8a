/** `embedded-coord lock` for longer than its session's timeout, and with a process that is killed or hangs. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from '../../lib/index.ts'
import { has, LockTests, ownSleep, processesWith, until } from '../adapters/cli/locked.ts'

describe('embedded-coord lock', () => {
  let tests: LockTests
  let count = 0
  /** Another lock for each test. */
  let path = ''

  before(async function () {
    if (process.platform === 'win32') this.skip()
    tests = await LockTests.start()
  })

  beforeEach(() => {
    count += 1
    path = `/lock-${count}`
  })

  after(() => tests?.[Symbol.asyncDispose]())

  it('keeps the lock while the command is stopped, for longer than the session’s timeout', async () => {
    const terminal = tests.terminal()
    const lock = `$cli lock --session-timeout 2 ${path} --`
    terminal.type(`${lock} sh -c 'echo be""gun; while [ ! -e end ]; do echo >> ticks; sleep 0.05; done; echo do""ne'\n`)
    await terminal.prints('begun')
    terminal.type('\u001a')
    await terminal.prints('Stopped')
    const ticks = tests.read('ticks')
    const second = tests.shell(`${lock} sh -c 'wc -l < ticks'`)
    await sleep(4000)
    assert.equal(tests.read('ticks'), ticks)
    assert.equal(second.output, '')
    terminal.type('fg\n')
    await until(() => tests.read('ticks') !== ticks)
    writeFileSync(join(tests.folder, 'end'), '')
    await terminal.prints('done')
    assert.equal(await second.ended, 0)
    assert.equal(Number(second.output), tests.read('ticks').length)
  })

  it('is process 1 of a container, which cannot signal itself', async function () {
    if (process.getuid?.() !== 0 || !has('unshare')) {
      if (this.test !== undefined) this.test.title += ' (needs root and unshare: Debian package util-linux)'
      this.skip()
    }
    // Without --mount-proc, /proc shows other process ids.
    for (const options of ['-p -f', '-p -f --mount-proc']) {
      const shell = tests.shell(
        `unshare ${options} $cli lock ${path} -- sh -c '(sleep 0.5; echo last) & kill -TERM $$'`,
      )
      assert.equal(await shell.ended, 143)
      assert.match(shell.output, /last/)
      const asked = tests.shell(
        `exec unshare ${options} --kill-child=TERM $cli lock ${path} -- sh -c 'echo be""gun; sleep 60'`,
      )
      await asked.prints('begun')
      const [tool] = processesWith(`lock ${path} -- sh`).filter((pid) => pid !== asked.child.pid)
      process.kill(tool as number, 'SIGTERM')
      assert.equal(await asked.ended, 143)
      assert.equal(await tests.contenders(path), 0)
    }
  })

  it('ends the command before the lock is free, whichever of its two processes is killed or hangs', async () => {
    const ticking = `trap "" TERM; echo be""gun; while :; do date +%s%N >> times; sleep 0.02; done`
    for (const [victim, signal] of [
      ['tool', 'SIGKILL'],
      ['keeper', 'SIGKILL'],
      ['keeper', 'SIGSTOP'],
    ] as const) {
      const shell = tests.shell(`exec $cli lock --session-timeout 4 ${path} -- bash -c '${ticking}'`)
      await shell.prints('begun')
      const tool = shell.child.pid as number
      const children = execFileSync('ps', ['-o', 'pid=,args=', '--ppid', `${tool}`], { encoding: 'utf8' })
      const keeper = Number.parseInt(children.split('\n').find((line) => line.includes('keep-lock')) as string, 10)
      process.kill(victim === 'tool' ? tool : keeper, signal)
      const lock = await tests.coord.lock(path)
      const times = tests.read('times').trim().split('\n')
      await sleep(100)
      assert.equal(tests.read('times').trim().split('\n').length, times.length, `${victim} ${signal}`)
      await lock.release()
      if (victim === 'keeper') assert.equal(await shell.ended, 75)
    }
  })

  it('ends the command, also a stopped one, when no member confirms the lock any more', async () => {
    const coord = await joinEnsemble({ listen: { port: 0 } })
    const words = `lock ${path} --peers ${coord.member.address} --session-timeout 5 --`
    const ending = `trap "echo told" TERM; echo be""gun; while :; do sleep 0.1; done`
    const running = tests.shell(`exec $cli ${words} bash -c '${ending}'`)
    await running.prints('begun')
    const [command] = processesWith(ending).filter((pid) => pid !== running.child.pid)
    process.kill(command as number, 'SIGSTOP')
    await coord.close()
    const { code, output } = await running.ends()
    assert.equal(code, 75)
    assert.match(output, /told/)
    assert.match(output, /no member confirms the lock/)
    assert.deepEqual(processesWith(ending), [])
  })

  it('never leaves a command behind that was signalled around its start', async () => {
    const runs = Array.from({ length: 60 }, (_, index) => index)
    let delayMs = 0
    for (const run of runs) {
      const isGroup = run % 2 === 1
      const sleeping = ownSleep()
      // With the shell's output open, a command that is left would only put off the shell's end.
      const shell = tests.shell(
        `exec $cli lock ${path} -- sh -c 'exec >&- 2>&-; echo > started-${run}; exec ${sleeping}'`,
      )
      if (run < 2) {
        // How long a start takes here.
        const began = performance.now()
        await until(() => tests.read(`started-${run}`) !== '')
        delayMs = performance.now() - began
      } else await sleep(delayMs * (0.8 + (0.4 * run) / runs.length))
      process.kill((isGroup ? -1 : 1) * (shell.child.pid as number), 'SIGTERM')
      assert.equal(await shell.ended, 'SIGTERM', `run ${run}`)
      assert.deepEqual(processesWith(sleeping), [], `run ${run}`)
      assert.equal(await tests.contenders(path), 0)
    }
  })
})
