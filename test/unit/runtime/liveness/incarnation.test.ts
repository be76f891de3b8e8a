/** What counts as proof of a process's death, and what does not. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, linkSync, readdirSync, renameSync, rmSync, symlinkSync, unlinkSync, writeFileSync } from 'node:fs'
import type { Socket } from 'node:net'
import { exitNoteOf } from '../../../../lib/runtime/liveness/exit-note.ts'
import {
  createLivenessSockets,
  type LivenessSocket,
  livenessDirectory,
  socketsOf,
  supportsLivenessSockets,
} from '../../../../lib/runtime/liveness/incarnation.ts'
import { sweep, sweepLimits } from '../../../../lib/runtime/liveness/liveness-sweep.ts'
import { probe, socketFilesIn } from '../../../../lib/runtime/liveness/socket-probe.ts'
import { watchLivenessSockets } from '../../../../lib/runtime/liveness/socket-watch.ts'
import { SystemClock } from '../../../../lib/runtime/time/system-clock.ts'
import { dial } from '../../../../lib/system/local-socket.ts'
import { until } from '../../../integration/sockets/fixture.ts'
import { kill } from '../../../support/children.ts'
import { TempFolder } from '../../../support/temp-folder.ts'
import { LivingProcesses } from '../living-process.ts'

const live = `console.log(lives.incarnationOfProcess()); process.stdin.on('data', (text) => eval(String(text)))`

/** A script fragment that collects the child process's servers in `servers`. */
const noteServers = `
  import { Server } from 'node:net'
  const servers = []
  const { listen } = Server.prototype
  Server.prototype.listen = function (...args) { servers.push(this); return listen.apply(this, args) }`

const socketsFrom = (line: string): readonly LivenessSocket[] => {
  const sockets = socketsOf(line, livenessDirectory)
  assert.ok(sockets !== undefined, line)
  return sockets
}

async function findingOf(sockets: readonly LivenessSocket[]): Promise<string> {
  const finding = await probe(sockets)
  if (finding.type === 'alive') finding.connection.destroy()
  return finding.type
}

describe('socket-based process liveness detection @slow', () => {
  let processes: LivingProcesses

  before(function () {
    if (!supportsLivenessSockets(livenessDirectory)) this.skip()
    processes = new LivingProcesses()
  })
  // This also deletes the liveness sockets of the child processes.
  after(() => processes?.[Symbol.dispose]())

  async function startLiving(): Promise<{ child: ChildProcess; sockets: readonly LivenessSocket[] }> {
    const { child, line } = await processes.start(live)
    return { child, sockets: socketsFrom(line) }
  }

  it('reports a process as dead only after it has exited, while monitoring many processes at once', async () => {
    const started = await Promise.all(Array.from({ length: 8 }, () => processes.start(live)))
    const clock = new SystemClock()
    const found = started.map(() => [] as string[])
    const watches = started.map(({ line }, index) =>
      watchLivenessSockets(socketsFrom(line), clock, (finding) => {
        // While a process is exiting, some of its sockets may still accept connections.
        if (finding !== 'unsure') found[index]?.push(finding)
      }),
    )
    await until('all are seen', () => found.every(({ length }) => length === 1))
    for (const { child } of started.slice(1)) child.kill('SIGKILL')
    await until('the deaths are proven', () => found.slice(1).every((states) => states.includes('dead')))
    assert.deepEqual(found, [['alive'], ...found.slice(1).map(() => ['alive', 'dead'])])
    for (const stop of watches) stop()
  })

  for (const [how, order] of [
    ['it exits', 'lives.countIncarnationUsers(1); process.exit(0)'],
    ['it throws an uncaught exception', 'lives.countIncarnationUsers(1); setTimeout(() => { throw new Error() })'],
    ['its event loop ends', 'lives.countIncarnationUsers(1); process.stdin.destroy()'],
    ['it aborts', 'process.abort()'],
  ] as const) {
    it(`reports a process as dead when ${how}`, async () => {
      const { child, sockets } = await startLiving()
      child.stdin?.write(order)
      await once(child, 'exit')
      assert.equal(await findingOf(sockets), 'dead')
    })
  }

  it('does not report a process as dead that still runs after its exit event and the end of its sockets', async () => {
    const { child, line } = await processes.start(`${noteServers}\n${live}`)
    const sockets = socketsFrom(line)
    child.stdin?.write("lives.countIncarnationUsers(1); process.emit('exit'); for (const each of servers) each.close()")
    await until('the sockets are gone', () => sockets.every(({ path }) => !existsSync(path)))
    assert.equal(await findingOf(sockets), 'unsure')
    await kill(child)
    assert.equal(await findingOf(sockets), 'dead')
  })

  it('ignores the exit note of another PID namespace, and sweeps it', async () => {
    using folder = new TempFolder()
    const sockets = socketsOf(`${'0'.repeat(32)}:1:1`, folder.path) ?? []
    symlinkSync(`1-${2 ** 30}`, exitNoteOf(sockets[0]!.path))
    assert.equal(await findingOf(sockets), 'unseen')
    for (const nowMs of [0, sweepLimits.retentionMs + 1]) await sweep(socketFilesIn(folder.path), nowMs)
    assert.deepEqual(readdirSync(folder.path), [])
  })

  it("deletes a process's sockets on exit unless a session still refers to the process", async () => {
    for (const [change, left] of [
      ['', 0],
      ['lives.countIncarnationUsers(1); ', 2],
    ] as const) {
      const { child, sockets } = await startLiving()
      child.stdin?.write(`${change}process.exit()`)
      await once(child, 'exit')
      assert.equal(sockets.filter(({ path }) => existsSync(path)).length, left)
    }
  })

  it('does not report a process paused by SIGSTOP as dead, even if its listen backlog is full', async () => {
    const { child, sockets } = await startLiving()
    child.kill('SIGSTOP')
    assert.equal(await findingOf(sockets), 'alive')
    const connections: Socket[] = []
    for (const { path } of sockets) {
      for (let outcome = await dial(path); outcome !== 'EAGAIN'; outcome = await dial(path)) {
        assert.ok(typeof outcome === 'object')
        connections.push(outcome)
      }
    }
    assert.equal(await findingOf(sockets), 'unsure')
    for (const connection of connections) connection.destroy()
    child.kill('SIGCONT')
    await until('it answers again', async () => (await findingOf(sockets)) === 'alive')
  })

  it('does not report a process as dead when it closes its own sockets', async () => {
    const { line } = await processes.start(`
      ${noteServers}
      const life = lives.incarnationOfProcess()
      setInterval(() => {}, 1000)
      await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))))
      console.log(life)`)
    assert.equal(await findingOf(socketsFrom(line)), 'unseen')
  })

  it("supports more watchers than the socket's connection limit", async () => {
    const { child, sockets } = await startLiving()
    const clock = new SystemClock()
    const found = Array.from({ length: 40 }, () => [] as string[])
    const watches = found.map((states) => watchLivenessSockets(sockets, clock, (state) => states.push(state)))
    await until('all have seen it', () => found.every((states) => states.includes('alive')))
    child.kill('SIGKILL')
    await until('most have the proof', () => found.filter((states) => states.includes('dead')).length >= 32)
    for (const stop of watches) stop()
  })

  it('reports a process as alive while a child that inherited its sockets is running', async () => {
    const { child, line } = await processes.start(`
      import { spawn } from 'node:child_process'
      ${noteServers}
      const life = lives.incarnationOfProcess()
      const heir = spawn('sleep', ['1000'], { stdio: ['ignore', 'ignore', 'ignore', ...servers.map((server) => server._handle.fd)] })
      console.log(life + ' ' + heir.pid)
      setInterval(() => {}, 1000)`)
    const [life = '', heir] = line.split(' ')
    const sockets = socketsFrom(life)
    await kill(child)
    assert.equal(await findingOf(sockets), 'alive')
    process.kill(Number(heir), 'SIGKILL')
    await until('nothing holds the sockets', async () => (await findingOf(sockets)) === 'dead')
  })

  it("shares the main thread's sockets with later worker threads, and keeps them open after those threads exit", async () => {
    const { child, line } = await processes.start(`
      import { Worker } from 'node:worker_threads'
      const text = 'import(' + JSON.stringify(livesFile) + ').then(async (lives) =>' +
        ' (await import("node:worker_threads")).parentPort.postMessage(String(lives.incarnationOfProcess())))'
      const run = () => new Promise((resolve) => {
        let told
        new Worker(text, { eval: true }).once('message', (life) => (told = life)).once('exit', () => resolve(told))
      })
      const before = await run()
      const life = lives.incarnationOfProcess()
      console.log([before, life, await run()].join(' '))
      setInterval(() => {}, 1000)`)
    const [before, life = '', after] = line.split(' ')
    assert.deepEqual({ before, after }, { before: 'undefined', after: life })
    assert.equal(await findingOf(socketsFrom(life)), 'alive')
    await kill(child)
    assert.equal(await findingOf(socketsFrom(life)), 'dead')
  })

  it('does not treat missing, replaced, copied or unrelated socket files as proof of death', async () => {
    const { child, sockets } = await startLiving()
    const { child: other, sockets: dead } = await startLiving()
    const [a, b] = sockets as [LivenessSocket, LivenessSocket]
    await kill(other)
    // Replaces both socket files with something else.
    const replace = (put: (path: string, index: number) => void): void => {
      for (const [index, { path }] of [a, b].entries()) {
        renameSync(path, `${path}.away`)
        put(path, index)
      }
    }
    const restore = (): void => {
      for (const { path } of [a, b]) {
        rmSync(path, { force: true })
        renameSync(`${path}.away`, path)
      }
    }
    for (const put of [
      () => {},
      (path: string) => writeFileSync(path, ''),
      (path: string, index: number) => linkSync((dead[index] as LivenessSocket).path, path),
    ]) {
      replace(put)
      assert.equal(await findingOf([a, b]), 'unseen')
      restore()
    }
    // A single socket file is not proof either.
    unlinkSync(a.path)
    await kill(child)
    assert.equal(await findingOf([a, b]), 'unseen')
  })

  it('returns an inconclusive result and creates no sockets when file descriptors are exhausted', async () => {
    const { child, line } = await processes.start(live)
    await kill(child)
    const { line: told } = await processes.start(
      `
      import { openSync } from 'node:fs'
      const sockets = lives.socketsOf(${JSON.stringify(line)}, lives.livenessDirectory)
      const before = await lives.probe(sockets)
      try { for (;;) openSync('/dev/null') } catch {}
      const after = await lives.probe(sockets)
      console.log([before.type, after.type, lives.createLivenessSockets(lives.livenessDirectory)].join(' '))
      process.exit()`,
      { shell: 'ulimit -n 100' },
    )
    assert.equal(told, 'dead unsure ')
  })

  it('creates no sockets if the directory is missing or not a tmpfs', () => {
    assert.equal(supportsLivenessSockets('/nowhere'), false)
    assert.equal(supportsLivenessSockets('/proc'), false)
    assert.equal(createLivenessSockets('/nowhere'), undefined)
  })

  it('rejects malformed process identifiers, including path traversal attempts', () => {
    const name = '0'.repeat(32)
    assert.equal(socketsOf(`${name}:1.a:2.b`, '/dev/shm')?.[1]?.path, `/dev/shm/embedded-coord-${name}-b`)
    for (const text of ['', name, `${name}:1.a`, `../${name}:1.a:2.b`, `${name}:/:2.b`, `${name}:1.a:2.b\n`])
      assert.equal(socketsOf(text, '/dev/shm'), undefined)
  })
})
