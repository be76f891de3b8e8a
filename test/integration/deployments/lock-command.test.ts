/** `embedded-coord lock PATH -- COMMAND`: the lock is released only when no process of the command is left. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinEnsemble } from '../../../lib/index.ts'
import { Children, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireNamespaces, requireProgram } from '../../support/requirements.ts'
import { retryAfterStall } from '../../support/stalls.ts'
import { until } from '../../support/until.ts'
import { LockTests, ownSleep, pidOf, processesWith } from '../adapters/cli/locked.ts'

describe('embedded-coord lock', () => {
  let tests: LockTests
  let count = 0
  /** The lock path, which is different for each test. */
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

  const isFree = async (): Promise<boolean> => (await tests.contenders(path)) === 0

  /**
   * Returns a CLI command whose keeper (the child process that holds the lock) logs the kinds of its messages to
   * `file`. The CLI blocks its event loop while a file named `block-PID` exists, and writes to that file when it does.
   */
  function cliThatLogsTo(file: string): string {
    const preload = `
      const fs = require('node:fs')
      const send = process.send?.bind(process)
      if (send) process.send = (message, done) => {
        send(message, done)
        fs.appendFileSync('${file}', message.kind + ' ')
      }
      const block = 'block-' + process.pid
      setInterval(() => fs.existsSync(block) && setImmediate(() => {
        fs.writeFileSync(block, 'blocked')
        while (fs.existsSync(block)) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
      }), 50).unref()`
    writeFileSync(join(tests.folder, `log-${file}.cjs`), preload)
    return tests.cli.replace(process.execPath, `$& --require ./log-${file}.cjs`)
  }

  function keeperOf(cli: number): number {
    const children = execFileSync('ps', ['-o', 'pid=,args=', '--ppid', `${cli}`], { encoding: 'utf8' })
    return Number.parseInt(children.split('\n').find((line) => line.includes('keep-lock')) as string, 10)
  }

  describe('embedded-coord lock on a terminal', () => {
    before(function () {
      requireProgram(this, 'script', 'bsdutils')
    })

    it('gives the command access to the terminal, so that it can prompt for a password', async () => {
      const terminal = tests.terminal()
      terminal.type(`$lock ${path} -- sh -c 'read -p "Pass""word:" word < /dev/tty; echo "<$word>"'\n`)
      await terminal.prints('Password:')
      terminal.type('secret\n')
      await terminal.prints('<secret>')
      terminal.type('exit\n')
      await terminal.ended
      assert.equal(await isFree(), true)
    })

    it('lets Ctrl-C interrupt the enclosing shell loop', async () => {
      const terminal = tests.terminal()
      terminal.type(`for i in 1 2 3; do $lock ${path} -- sh -c 'echo be""gun; exec sleep 60'; echo ne""xt; done\n`)
      await terminal.prints('begun')
      terminal.type('\u0003')
      terminal.type('echo lo""op is over\n')
      assert.doesNotMatch(await terminal.prints('loop is over'), /next|begun/)
      assert.equal(await isFree(), true)
    })

    it('releases the lock when the terminal is closed while the command is running', async () => {
      const terminal = tests.terminal()
      terminal.type(`$lock ${path} -- sh -c 'echo be""gun; exec sleep 60'\n`)
      await terminal.prints('begun')
      terminal.signal('SIGKILL')
      await until('the lock is free', isFree)
    })
  })

  it('propagates the command’s exit code or terminating signal', async () => {
    assert.equal(await tests.shell(`$lock ${path} -- sh -c 'exit 7'`).ended, 7)
    assert.equal(await tests.shell(`exec $lock ${path} -- sh -c 'kill -TERM $$'`).ended, 'SIGTERM')
    assert.equal(await tests.shell(`exec $lock ${path} -- sh -c 'kill -KILL $$'`).ended, 'SIGKILL')
  })

  it('runs the command to completion even if the requested session timeout is too short for heartbeats', () =>
    // The CLI raises the timeout to 2 s, so a stall can still end the session.
    retryAfterStall(250, async () => {
      assert.equal(await tests.shell(`$cli lock --session-timeout 0.5 ${path} -- sh -c 'sleep 2; exit 7'`).ended, 7)
    }))

  it('passes the fencing token to the command, and uses distinct exit codes for its own failures', async () => {
    const token = `$cli lock ${path} -- sh -c 'echo "token=$COORD_FENCING_TOKEN"'`
    assert.match((await tests.shell(token).ends()).output, /^token=[1-9]\d*$/m)
    for (const command of ['./no-such-command', '/dev/null/no-folder', "''"])
      assert.equal(await tests.shell(`$lock ${path} -- ${command}`).ended, 74, command)
    assert.equal(await tests.shell(`$lock ${path}`).ended, 64)
    assert.equal(await tests.shell(`$lock ${path} --wait 0 -- true`).ended, 0)
    await using _ = await tests.coord.lock(path)
    for (const wait of [0, 0.05])
      assert.equal(await tests.shell(`$lock ${path} --wait ${wait} -- true`).ended, 71, `--wait ${wait}`)
  })

  it('exits with the no-quorum exit code if the quorum is lost while it waits for the lock', async () => {
    const ports = await freePorts(2)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    await using children = new Children()
    const other = children.add(startProgram('test/integration/processes/app.ts'))
    other.send({ type: 'join', name: 'b', port: ports[1], peers })
    await using coord = await joinEnsemble({
      name: 'a',
      peers,
      listen: { port: ports[0] as number },
      storage: 'memory',
    })
    await coord.lock(path)
    const waiting = tests.shell(`$lock ${path} --peers ${peers[0]} --wait 12 -- true`)
    await until('the command waits', async () => (await coord.lockStatus(path)).waiting.length > 0)
    other.kill('SIGKILL')
    const { code, output } = await waiting.ends()
    assert.equal(code, 72, output)
  })

  it('lets the command shut down gracefully if an operator frees the lock, but kills the command if the lock node is deleted', async () => {
    const command = `trap "sleep 0.5; echo finished >> trapped; exit" TERM; echo be""gun; while :; do sleep 0.05; done`
    const freed = tests.shell(`$lock ${path} -- sh -c '${command}'`)
    await freed.prints('begun')
    const next = tests.coord.lock(path).then((lock) => ({ lock, output: tests.read('trapped') }))
    await until('the command waits', async () => (await tests.contenders(path)) === 2)
    const freeing = tests.shell(`$cli free ${path}`)
    const { lock, output } = await next
    assert.match(output, /finished/)
    await lock.release()
    assert.match((await freeing.ends()).output, /has released it/)
    assert.equal(await freed.ended, 75)
    const robbed = tests.shell(`$lock ${path} -- sh -c '${command.replace('0.5', '8')}'`)
    await robbed.prints('begun')
    const [holder] = (await tests.coord.lockStatus(path)).holders
    await tests.coord.delete(holder?.path as string)
    assert.equal(await robbed.ended, 75)
    assert.equal(tests.read('trapped'), 'finished\n', 'only the first command finishes its trap')
  })

  it('forwards a signal sent only to the CLI process, and waits for the command’s children to shut down gracefully', async () => {
    const worker = `trap 'sleep 1; echo finished; exit' TERM; echo be""gun; while :; do sleep 0.05; done`
    writeFileSync(join(tests.folder, 'worker.sh'), worker)
    const first = tests.shell(`exec $lock ${path} -- sh -c 'sh worker.sh; echo never'`)
    await first.prints('begun')
    first.signal('SIGTERM')
    const second = tests.shell(`$lock ${path} -- echo second`)
    await second.prints('second')
    assert.match(first.output, /^finished$/m)
    assert.doesNotMatch(first.output, /never/)
    assert.equal(await first.ended, 'SIGTERM')
  })

  describe('embedded-coord lock with a signal to its whole process group', () => {
    /** Starts a command that records its signals, and waits until the CLI no longer forwards every signal. */
    async function startRecorder(prefix = 'exec', suffix = '') {
      const [got, sent] = [`got-${count}`, `sent-${count}`]
      const recorder = `
        for (const signal of ['SIGHUP', 'SIGTERM', 'SIGUSR2'])
          process.on(signal, () => require('node:fs').appendFileSync('${got}', signal + ' '))
        process.on('SIGQUIT', () => process.exit())
        setInterval(() => {}, 1000)
        console.log(process.ppid + ' begun')`
      writeFileSync(join(tests.folder, 'recorder.cjs'), recorder)
      const lock = `${cliThatLogsTo(sent)} lock --session-timeout 60 ${path}`
      const shell = tests.shell(`${prefix} ${lock} -- ${process.execPath} recorder.cjs${suffix}`)
      const cli = Number(await shell.prints(' begun'))
      const countSent = (kind: string): number => tests.read(sent).split(`${kind} `).length - 1
      // The keeper sends its second heartbeat a second after the first, and only once the CLI has acknowledged that.
      await until('heartbeats are sent', () => countSent('certain') >= 2)
      const finish = async (): Promise<string> => {
        // Signals are forwarded in order, so any duplicate precedes this one.
        process.kill(cli, 'SIGUSR2')
        await until('a signal arrives', () => tests.read(got).includes('SIGUSR2'))
        process.kill(cli, 'SIGQUIT')
        await shell.ended
        return tests.read(got)
      }
      return { group: -(shell.child.pid as number), cli, keeper: keeperOf(cli), got, countSent, finish }
    }

    for (const stalled of ['neither process', 'cli', 'keeper'] as const)
      it(`delivers the signal once (stalled: ${stalled})`, async () => {
        const run = await startRecorder()
        const pid = stalled === 'neither process' ? undefined : run[stalled]
        if (pid !== undefined) process.kill(pid, 'SIGSTOP')
        process.kill(run.group, 'SIGHUP')
        await until('a signal arrives', () => tests.read(run.got) !== '')
        await sleep(700)
        if (pid !== undefined) process.kill(pid, 'SIGCONT')
        await sleep(100)
        assert.equal(await run.finish(), 'SIGHUP SIGUSR2 ')
      })

    it('adds no SIGTERM if the signal also ends the shell of an npm script while the CLI is stalled', async () => {
      const run = await startRecorder('npm_lifecycle_script=embedded-coord', '; true')
      // A stopped process would get SIGHUP and SIGCONT from the kernel once the shell has exited.
      writeFileSync(join(tests.folder, `block-${run.cli}`), '')
      await until('the command blocks', () => tests.read(`block-${run.cli}`) !== '')
      process.kill(run.group, 'SIGHUP')
      await until('a signal arrives', () => tests.read(run.got) !== '')
      await sleep(300)
      rmSync(join(tests.folder, `block-${run.cli}`))
      await sleep(300)
      assert.equal(await run.finish(), 'SIGHUP SIGUSR2 ')
    })

    it('still forwards a later signal that only the CLI receives, even if the keeper received it alone before', async () => {
      const run = await startRecorder()
      const heartbeats = run.countSent('certain')
      process.kill(run.keeper, 'SIGTERM')
      await until('heartbeats are sent', () => run.countSent('certain') >= heartbeats + 3)
      process.kill(run.cli, 'SIGTERM')
      await until('a signal arrives', () => tests.read(run.got) !== '')
      assert.equal(await run.finish(), 'SIGTERM SIGUSR2 ')
    })
  })

  it('leaves the wait queue on SIGINT without starting the command', async () => {
    const lock = await tests.coord.lock(path)
    for (const isGroup of [false, true]) {
      const waiting = tests.shell(`exec $lock ${path} -- touch started`)
      await until('the command waits', async () => (await tests.contenders(path)) === 2)
      process.kill((isGroup ? -1 : 1) * (waiting.child.pid as number), 'SIGINT')
      assert.equal(await waiting.ended, 'SIGINT')
      assert.equal(await tests.contenders(path), 1)
    }
    await lock.release()
    assert.equal(existsSync(join(tests.folder, 'started')), false)
  })

  it('does not start the command if the lock was granted and lost while the CLI process was suspended', async () => {
    const lock = await tests.coord.lock(path)
    const waiting = tests.shell(`exec ${cliThatLogsTo('sent')} lock --session-timeout 60 ${path} -- touch too-late`)
    await until('the command waits', async () => (await tests.contenders(path)) === 2)
    waiting.signal('SIGSTOP')
    await lock.release()
    await until('the lock is reported as held', () => tests.read('sent').includes('held'))
    const [next] = (await tests.coord.lockStatus(path)).holders
    await tests.coord.delete(next?.path as string)
    await until('the lock is reported as lost', () => tests.read('sent').includes('lost'))
    waiting.signal('SIGCONT')
    assert.equal(await waiting.ended, 75)
    assert.equal(existsSync(join(tests.folder, 'too-late')), false)
  })

  it('waits for the command’s background processes and prints their names, but does not wait for daemons', async () => {
    const [background, daemon] = [ownSleep(), ownSleep()]
    const started = `${background} & setsid ${daemon} > daemon 2>&1 & read line; exit 3`
    const shell = tests.shell(`$lock ${path} -- sh -c '${started}'`)
    const [backgroundPid, daemonPid] = [await pidOf(background), await pidOf(daemon)]
    shell.type('\n')
    await shell.prints(`sleep (pid ${backgroundPid})`)
    assert.equal(await isFree(), false)
    process.kill(backgroundPid)
    assert.equal(await shell.ended, 3)
    assert.equal(await isFree(), true)
    // This throws if the daemon has already exited.
    process.kill(daemonPid)
  })

  it('waits for the command’s orphaned child processes before exiting', async () => {
    for (let round = 0; round < 3; round += 1) {
      const started = `sh -c "(sleep 0.3; echo > ended-${round}) & exit" & exit`
      assert.equal(await tests.shell(`$lock ${path} -- sh -c '${started}'`).ended, 0)
      assert.equal(tests.read(`ended-${round}`), '\n')
    }
  })

  it('can run another `embedded-coord lock` as its command, and releases both locks on SIGTERM', async () => {
    const inner = `$lock ${path}/inner -- sh -c 'echo be""gun; exec sleep 60'`
    const shell = tests.shell(`exec $lock ${path}/outer -- ${inner}`)
    await shell.prints('begun')
    shell.signal('SIGTERM')
    assert.equal(await shell.ended, 'SIGTERM')
    assert.deepEqual([await tests.contenders(`${path}/inner`), await tests.contenders(`${path}/outer`)], [0, 0])
  })

  it('sends SIGTERM to the command when run from an npm script whose shell is terminated', async () => {
    const script = `trap 'echo TERM >> got; exit' TERM; echo begun; while :; do sleep 0.1; done`
    const shell = tests.shell(`npm_lifecycle_script=embedded-coord $lock ${path} -- sh -c "${script}"; true`)
    await shell.prints('begun')
    shell.signal('SIGTERM')
    await until('a signal arrives', () => tests.read('got') !== '')
    await until('the lock is free', isFree)
    assert.equal(tests.read('got'), 'TERM\n')
  })

  it('returns the command’s exit code even if stdout and stderr are closed or the output pipe is broken', async () => {
    const command = `sh -c 'sleep 0.5; (sleep 0.5; echo > ended) & exit 4'`
    assert.equal(await tests.shell(`$lock ${path} -- ${command} >&- 2>&-`).ended, 4)
    assert.equal(await tests.shell(`$lock ${path} -- ${command} 2>&1 | true; exit \${PIPESTATUS[0]}`).ended, 4)
    assert.equal(tests.read('ended'), '\n')
  })

  describe('embedded-coord lock with stopped, killed or hung processes', () => {
    it('keeps the lock while the command is suspended with Ctrl-Z for longer than the session timeout', () =>
      retryAfterStall(250, async (scale) => {
        const [ticksFile, endFile] = [`ticks-${scale}`, `end-${scale}`]
        const terminal = tests.terminal()
        const command = `: > ${ticksFile}; echo be""gun; while [ ! -e ${endFile} ]; do echo >> ${ticksFile}; sleep 0.05; done`
        terminal.type(`$cli lock --session-timeout ${2 * scale} ${path} -- sh -c '${command}'\n`)
        await terminal.prints('begun')
        terminal.type('\u001a')
        await terminal.prints('Stopped')
        const ticks = tests.read(ticksFile)
        const second = tests.shell(`$lock ${path} -- sh -c 'wc -l < ${ticksFile}'`)
        await sleep(4000 * scale)
        const whileSuspended = [tests.read(ticksFile), second.output]
        terminal.type('fg; echo "code $? ov""er"\n')
        await until(
          'the command ticks or ends',
          () => tests.read(ticksFile) !== ticks || terminal.output.includes(' over'),
        )
        writeFileSync(join(tests.folder, endFile), '')
        const output = await terminal.prints(' over')
        assert.equal(await second.ended, 0)
        assert.equal(Number(second.output), tests.read(ticksFile).length)
        assert.match(output, /code 0$/)
        assert.deepEqual(whileSuspended, [ticks, ''])
      }))

    it('exits with code 143 on SIGTERM when it runs as PID 1 in a container', async function () {
      requireNamespaces(this)
      // Without --mount-proc, /proc shows the process ids of the outer namespace.
      for (const options of ['-p -f', '-p -f --mount-proc']) {
        const shell = tests.shell(`unshare ${options} $lock ${path} -- sh -c '(sleep 0.5; echo last) & kill -TERM $$'`)
        assert.equal(await shell.ended, 143)
        assert.match(shell.output, /last/)
        const asked = tests.shell(
          `exec unshare ${options} --kill-child=TERM $lock ${path} -- sh -c 'echo be""gun; sleep 60'`,
        )
        await asked.prints('begun')
        const [tool] = processesWith(`${path} -- sh`).filter((pid) => pid !== asked.child.pid)
        process.kill(tool as number, 'SIGTERM')
        assert.equal(await asked.ended, 143)
        assert.equal(await tests.contenders(path), 0)
      }
    })

    it('kills the command before the lock is released if the supervising process dies or hangs', async () => {
      const faults = [
        ['tool', 'SIGKILL'],
        ['keeper', 'SIGKILL'],
        ['keeper', 'SIGSTOP'],
      ] as const
      // The command is killed a sixth of the session timeout before the session expires. The long timeout widens that
      // margin to 4 s, and the faults run concurrently to save time.
      const runs = faults.map(async ([victim, signal]) => {
        const name = `${victim}-${signal}`
        const ticking = `trap "" TERM; echo be""gun; while :; do echo >> ${name}; sleep 0.02; done`
        const shell = tests.shell(`exec $cli lock --session-timeout 24 ${path}/${name} -- bash -c '${ticking}'`)
        await shell.prints('begun')
        const tool = shell.child.pid as number
        process.kill(victim === 'tool' ? tool : keeperOf(tool), signal)
        const lock = await tests.coord.lock(`${path}/${name}`)
        const ticks = tests.read(name).length
        await sleep(100)
        assert.equal(tests.read(name).length, ticks, name)
        await lock.release()
        if (victim === 'keeper') assert.equal(await shell.ended, 75)
      })
      await Promise.all(runs)
    })

    it('terminates the command, even if it is suspended, when the session can no longer be renewed', () =>
      retryAfterStall(250, async (scale) => {
        await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
        const words = `lock ${path} --peers ${coord.member.address} --session-timeout ${5 * scale} --`
        const ending = `trap "echo told" TERM; echo "$$ be""gun"; while :; do sleep 0.1; done`
        const running = tests.shell(`exec $cli ${words} bash -c '${ending}'`)
        process.kill(Number(await running.prints(' begun')), 'SIGSTOP')
        await coord.close()
        const { code, output } = await running.ends()
        assert.equal(code, 75)
        assert.deepEqual(processesWith(ending), [])
        // After a stall, the command can receive SIGKILL before it has handled SIGTERM.
        assert.match(output, /told/)
        assert.match(output, /no member has renewed the session lease/)
      }))

    it('never leaves the command running when a signal arrives during startup', async () => {
      const runs = Array.from({ length: Number(process.env['STARTUP_SIGNALS'] ?? 60) }, (_, index) => index)
      let delayMs = 0
      for (const run of runs) {
        const isGroup = run % 2 === 1
        const sleeping = ownSleep()
        // The command closes its output. Otherwise a leaked command would only delay the shell's end and go unnoticed.
        const shell = tests.shell(
          `exec $lock ${path} -- sh -c 'exec >&- 2>&-; echo > started-${run}; exec ${sleeping}'`,
        )
        if (run < 2) {
          // Measure how long startup takes on this machine.
          const began = performance.now()
          await until('the command starts', () => tests.read(`started-${run}`) !== '')
          delayMs = performance.now() - began
        } else await sleep(delayMs * (0.8 + (0.4 * run) / runs.length))
        process.kill((isGroup ? -1 : 1) * (shell.child.pid as number), 'SIGTERM')
        assert.equal(await shell.ended, 'SIGTERM', `run ${run}`)
        assert.deepEqual(processesWith(sleeping), [], `run ${run}`)
        assert.equal(await tests.contenders(path), 0)
      }
    })
  })
})
