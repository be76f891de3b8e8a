/**
 * The packed package on every supported runtime. `RUNTIME=bun npm run test:package -- runtimes` selects runtimes
 * (runtimes.ts).
 */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { homeAt, readmePrograms, runTogether, withFreePorts, withoutSlowJoinWarning } from '../../repo/docs/together.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireProgram } from '../../support/requirements.ts'
import { crashHandlerSuite } from './crash-handlers.ts'
import { normalExitSuite } from './normal-exits.ts'
import { type Command, Project } from './project.ts'
import { binaryOf, commandOf, type Runtime, selectedRuntimes } from './runtimes.ts'
import { shareFailsOver, storeIsExclusiveAndDurable } from './scenarios.ts'

/** One runtime for each combination of abstract socket forms (lib/system/local-socket.ts), and Deno. */
const mixed = selectedRuntimes.filter(({ name }) => /^(?:node-20\.19|node-22\.16|node-26\.0|bun|deno)/.test(name))

describe('the packed package', () => {
  before(function () {
    if (process.platform !== 'linux') this.skip()
    for (const runtime of selectedRuntimes) binaryOf(runtime)
  })
  const project = new Project()

  for (const runtime of selectedRuntimes)
    describe(`the package on ${runtime.name}`, () => runtimeSuite(project, runtime))
  for (const bun of selectedRuntimes.filter(({ kind }) => kind === 'bun'))
    describe(`the package compiled by ${bun.name}`, () => compiledSuite(project, bun))
  if (mixed.length > 1) describe('the package across JavaScript runtimes', () => mixedSuite(project))
})

function runtimeSuite(project: Project, runtime: Runtime): void {
  const command = (program: string, ...args: string[]): Command => project.command(runtime, program, ...args)

  it('loads every entry point with import and require', () => project.check(command('entries')))

  if (runtime.kind === 'node') it('starts without loading undici', () => project.check(command('no-undici')))

  it("runs the README's programs", async () => {
    assert.ok(readmePrograms.length > 0)
    const runs = []
    for (const { code, processes, output } of readmePrograms) {
      const ready = await withFreePorts(code, processes)
      const directory = project.newDirectory()
      const file = join(directory, 'program.mjs')
      writeFileSync(file, ready.code)
      const start = commandOf(runtime, file)
      if (processes > 1)
        runs.push(runTogether(ready, (args, env) => project.spawn([...start, ...args], env, directory)))
      else
        runs.push(
          project
            .run(start, homeAt(directory), directory)
            .then((printed) => assert.equal(withoutSlowJoinWarning(printed), output)),
        )
    }
    await Promise.all(runs)
  })

  it('lets another process take over a shared member when the process that hosts the member is killed', () =>
    shareFailsOver(project, [command('share'), command('share')]))

  it('delivers large messages intact through a shared member', () =>
    project.check(command('large-messages', project.newDirectory())))

  for (const store of ['file', 'level'])
    it(`locks a ${store} store against other processes, and recovers it after a crash`, () =>
      storeIsExclusiveAndDurable(project, command(`${store}-store`)))

  it('writes to the store while the libuv thread pool is busy', () =>
    project.check(command('disk-thread', project.newDirectory())))

  it('refuses to open a store that is locked by a process running release 0.2.0', async function () {
    const directory = project.newDirectory()
    const { dev, ino } = statSync(directory, { bigint: true })
    const hash = createHash('sha256').update(`${dev}:${ino}`).digest('hex').slice(0, 32)
    const oldLock = createServer()
      .listen({ path: `\0embedded-coord/${hash}`.padEnd(108, '\0') })
      .unref()
    await once(oldLock, 'listening').catch((error: NodeJS.ErrnoException) => {
      // Release 0.2.0 does not run on the Node.js version that runs mocha.
      if (error.code === 'EINVAL') this.skip()
      throw error
    })
    assert.match(await project.run(command('file-store', 'try', directory)), /^COORD_STORE_LOCKED$/m)
    oldLock.close()
  })

  crashHandlerSuite(runtime.kind, command)
  normalExitSuite(command)

  it('runs a member in a thread', () => project.check(command('thread', project.newDirectory())))

  it('loads a worker thread’s options from a module', () => project.check(command('thread-module')))

  it('authenticates members with TLS', () => project.check(command('tls')))

  it('shares an HTTP server with the application', () => project.check(command('shared-server')))

  if (runtime.kind === 'node')
    it('lets the application handle HTTP requests with a non-WebSocket Upgrade header', () =>
      project.check(command('upgrade-offers')))

  if (runtime.kind !== 'node')
    it('refuses to listen on a native Bun or Deno HTTP server', () => project.check(command('native-server')))

  it('discovers members in DNS', () => project.check(command('dns')))

  it('serves ZooKeeper clients', () => project.check(command('zookeeper')))

  it('reads the lock holder records that another process wrote', () => registerIsRead(project, runtime, [runtime]))

  if (runtime.kind === 'deno')
    it('suggests --allow-all if Deno lacks the permissions to share a member between processes', async () => {
      const narrow = ['--no-prompt', '--allow-read', '--allow-write', '--allow-net', '--allow-env', '--allow-sys']
      const { printed } = project.start([binaryOf(runtime), 'run', ...narrow, 'share.js', project.newDirectory()])
      await printed(/processes cannot share a member.*--allow-all/)
    })

  if (runtime.kind === 'deno')
    it('causes no permission prompt when it looks for the memory limit', async function () {
      // Deno prompts only on a terminal.
      requireProgram(this, 'script', 'bsdutils')
      // The clock and the restart grace period request these paths.
      const denied = '--deny-read=/proc/uptime,/proc/sys --deny-write'
      const deno = `'${binaryOf(runtime)}' run --allow-read=. --allow-env --allow-sys ${denied} in-memory.js`
      const { printed } = project.start(['script', '-qfc', deno, '/dev/null'])
      assert.equal(await printed(/Deno requests .*|^ok\b/m), 'ok')
    })

  it('runs the CLI', async () => {
    const installed = join(project.folder, 'node_modules/embedded-coord')
    const { bin } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')) as { bin: string }
    const cli = commandOf(runtime, join(installed, bin))
    const directory = project.newDirectory()
    const [port] = await freePorts(1)
    await project.start(command('share', directory, `${port}`)).printed(/^holder 1$/m)
    const env = { COORD_DIR: directory }
    await project.run([...cli, 'create', '/greeting', 'hello'], env)
    const [overSocket, overPort, locked] = await Promise.all([
      project.run([...cli, 'get', '/greeting'], env),
      project.run([...cli, 'get', '/greeting', '--peers', `ws://127.0.0.1:${port}`]),
      project.run([...cli, 'lock', '/deploy', '--', 'printenv', 'COORD_FENCING_TOKEN'], env),
    ])
    assert.deepEqual([overSocket.trim(), overPort.trim()], ['hello', 'hello'])
    assert.match(locked, /^\d+$/m)
  })
}

/**
 * Checks that readers see a writer's holder file as current. A file that appears expired, or older than the last boot,
 * would let a restarted member grant locks that are still held.
 */
async function registerIsRead(project: Project, writer: Runtime, readers: readonly Runtime[]): Promise<void> {
  const directory = project.newDirectory()
  const startedAt = performance.now()
  await project.run(project.command(writer, 'register', 'write', directory))
  for (const reader of readers) {
    const output = await project.run(project.command(reader, 'register', 'read', directory))
    const ageMs = Number(/^age (.+)$/m.exec(output)?.[1])
    assert.ok(ageMs >= 0 && ageMs <= performance.now() - startedAt, `${writer.name} to ${reader.name}: ${output}`)
  }
}

function compiledSuite(project: Project, bun: Runtime): void {
  /** The binary runs in a directory without node_modules, so it cannot fall back to the installed package. */
  const compile = async (program: string, ...extraArguments: string[]): Promise<Command> => {
    const binary = join(project.isolatedDirectory(), program)
    await project.run([binaryOf(bun), 'build', '--compile', `${program}.js`, ...extraArguments, '--outfile', binary])
    return ['env', '--chdir', dirname(binary), binary]
  }

  it('lets another process take over a shared member when the process that hosts the member is killed', async () => {
    const binary = await compile('share')
    await shareFailsOver(project, [binary, binary])
  })

  it('locks a file store against other processes, and recovers it after a crash', async () =>
    storeIsExclusiveAndDurable(project, await compile('file-store')))

  it('runs a member in a thread', async () => project.check([...(await compile('thread')), project.newDirectory()]))

  it('runs a member in a worker thread when compiled with --minify and --bytecode', async () =>
    project.check(await compile('bytecode', '--minify', '--bytecode')))

  it('loads a worker thread’s options from a module that is compiled into the same executable', async () =>
    project.check(await compile('thread-module', 'thread-options.js')))

  it('authenticates members with TLS', async () => project.check(await compile('tls')))
}

function mixedSuite(project: Project): void {
  it('lets a process on a different runtime take over a shared member when the hosting process is killed', () =>
    shareFailsOver(
      project,
      [...mixed, ...mixed.slice(0, 1)].map((runtime) => project.command(runtime, 'share')),
    ))

  it('forms a mixed-runtime ensemble in which every member can write', async () => {
    const ports = await freePorts(mixed.length)
    const members = mixed.map((runtime, index) =>
      project.start(project.command(runtime, 'member', `${index}`, ...ports.map(String))),
    )
    await Promise.all(members.map((member) => member.printed(/^all members have written$/m)))
  })

  it('refuses to open a store that is in use by a process on any other runtime', async () => {
    const directories = mixed.map(() => project.newDirectory())
    await Promise.all(
      mixed.map((runtime, index) =>
        project
          .start(project.command(runtime, 'file-store', 'hold', directories[index] as string))
          .printed(/^opened 1$/m),
      ),
    )
    for (const runtime of mixed) {
      const output = await project.run(project.command(runtime, 'file-store', 'try', ...directories))
      assert.equal(output, 'COORD_STORE_LOCKED\n'.repeat(mixed.length), runtime.name)
    }
  })

  it('makes a new process wait until its predecessor has shut down, even if they use different runtimes', async () => {
    const places = mixed.map(() => project.newDirectory())
    await Promise.all(
      mixed.map((runtime, index) =>
        project.start(project.command(runtime, 'claim', 'hold', places[index] as string)).printed(/^claimed$/m),
      ),
    )
    for (const runtime of mixed)
      assert.equal(
        await project.run(project.command(runtime, 'claim', 'try', ...places)),
        'waiting\n'.repeat(mixed.length),
        runtime.name,
      )
  })

  it('reads the lock holder records written by any other runtime', async () => {
    await Promise.all(mixed.map((writer) => registerIsRead(project, writer, mixed)))
  })
}
