/** The scripted lives. Only files below `life.directory` can fail; `life.safe` is for the others. */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { type Life, type Member, Problem, patienceMs, type Setup } from './life.ts'

export type ScenarioName =
  | StoreName
  | `${'trio' | 'cli-store' | 'restore'}-${'file' | 'level'}`
  | 'file-busy-pool'
  | 'busy-sublevel'
  | 'handover'
  | 'takeover'
  | 'export'
  | 'cli-running'

type StoreName = 'file' | 'level' | 'sublevel' | 'share' | 'thread'
type Scenario = (life: Life) => Promise<void>
/** Takes a backup, and resolves with true if that reports success. */
type Take = (life: Life, member: Member, directory: string, file: string) => Promise<boolean>

const stores: Readonly<Record<StoreName, (directory: string) => Setup>> = {
  file: (directory) => ({ storage: new FileStorage(directory) }),
  level: (directory) => ({ storage: new ClassicLevel(directory, { writeBufferSize: 65_536 }) }),
  sublevel: (directory) => {
    const db = new ClassicLevel(directory, { writeBufferSize: 65_536 })
    return { db, storage: db.sublevel('coord') }
  },
  share: (directory) => ({ share: directory }),
  thread: (directory) => ({ storage: new FileStorage(directory), thread: true }),
}

async function finalCheck(life: Life, options: () => Setup): Promise<void> {
  life.phase('unfaulted')
  const member = await life.start(options)
  await life.verify(member)
  await life.lock(member)
  await life.stop(member)
}

const single =
  (store: StoreName): Scenario =>
  async (life) => {
    const options = () => stores[store](`${life.directory}/d`)
    life.phase('first-start')
    let member = await life.start(options)
    life.phase('writes')
    await life.write(member, 4)
    await life.lock(member)
    life.phase('checkpoints')
    await life.write(member, 84, 4)
    await sleep(200) // lets a compaction end, so that the next writes are only in the log
    life.phase('close')
    await life.write(member, 3)
    await life.stop(member)
    life.phase('restart')
    member = await life.start(options)
    await life.verify(member)
    await life.write(member, 4)
    await life.lock(member)
    await life.stop(member)
    await finalCheck(life, options)
  }

const applicationWrites: Readonly<Record<string, (db: ClassicLevel) => Promise<void>>> = {
  put: (db) => db.sublevel('app').put('a', 'value'),
  'chained-batch': (db) => db.batch().put('!app!b', 'value').write(),
  clear: (db) => db.sublevel('app').clear(),
}

/** Each write of the application is followed by a restart, before a table could save the member's next writes. */
const sublevel: Scenario = async (life) => {
  await single('sublevel')(life)
  const member = await life.start(() => stores.sublevel(`${life.directory}/d`))
  for (const [phase, write] of Object.entries(applicationWrites)) {
    life.phase(phase)
    await write(member.db as ClassicLevel).catch(() => {})
    await life.write(member, 2)
    life.phase('unfaulted')
    await life.restart(member)
    await life.verify(member)
  }
}

/** The application writes at the same time as the member. */
const busySublevel: Scenario = async (life) => {
  const options = () => stores.sublevel(`${life.directory}/d`)
  life.phase('unfaulted')
  const member = await life.start(options)
  life.phase('writes')
  const writeAsApplication = async (key: string): Promise<void> => {
    for (let count = 0; count < 100; count++) await member.db?.put(key, `${count}`).catch(() => {})
  }
  await Promise.all([life.write(member, 12), ...['a', 'b', 'c'].map(writeAsApplication)])
  await life.stop(member)
  await finalCheck(life, options)
}

/** The host of a shared member closes, or is killed, while a guest writes. */
const takeover =
  (isKilled: boolean): Scenario =>
  async (life) => {
    const options = () => stores.share(`${life.directory}/d`)
    life.phase('unfaulted')
    let end: () => unknown
    if (isKilled) {
      const program = `import { joinEnsemble } from '${life.programs.library}'; await joinEnsemble({ ...${JSON.stringify(options())}, crashDelayMs: 0 }); console.log()`
      const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      life.cleanups.push(() => child.kill('SIGKILL'))
      await life.within('the host', once(child.stdout, 'data'))
      end = () => child.kill('SIGKILL')
    } else {
      const host = await life.start(options)
      end = () => life.stop(host)
    }
    life.phase('guest-start')
    const guest = await life.start(options)
    life.phase('guest-writes')
    await life.write(guest, 40, 4)
    await life.lock(guest)
    life.phase('takeover')
    await Promise.all([end(), life.write(guest, 8, 2)])
    await life.verify(guest)
    await life.lock(guest)
    await life.stop(guest)
    await finalCheck(life, options)
  }

/** Member 0 has the faulty disk. In the end, it is the only running member that has the last writes. */
const trio =
  (store: StoreName): Scenario =>
  async (life) => {
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const start = (index: number) =>
      life.start(() => ({
        ...stores[store](index === 0 ? `${life.directory}/d` : `${life.safe}/${index}`),
        name: `m${index}`,
        listen: { port: ports[index] as number },
        peers,
      }))
    life.phase('first-start')
    let [a, b, c] = await Promise.all([start(0), start(1), start(2)])
    await life.write(a, 4)
    await life.serve(b, async (coord) => {
      if (coord.member.members.filter(({ voter }) => voter).length < 3) throw new Error('not three voters')
    })
    const { id } = a.coord.member
    life.phase('writes')
    await life.write(a, 12, 2)
    await life.lock(a)
    await life.stop(a)
    await life.write(b, 48, 4)
    life.phase('snapshot')
    a = await start(0)
    await life.verify(a)
    await life.write(a, 2)
    life.phase('needed')
    await life.stop(c)
    await life.write(a, 40, 4)
    await sleep(200)
    await life.write(a, 3)
    await life.stop(a)
    await life.stop(b)
    life.phase('restart')
    ;[a, c] = await Promise.all([start(0), start(2)])
    await life.verify(c)
    await life.lock(a)
    if (a.coord.member.id !== id) life.problem('new-id', 'the member discarded its store')
  }

function command(life: Life, ...args: string[]): Promise<boolean> {
  const options = {
    env: { ...process.env, TMPDIR: `${life.directory}/tmp` },
    timeout: patienceMs,
    killSignal: 'SIGKILL',
  } as const
  return new Promise((resolve) =>
    execFile(process.execPath, [life.programs.cli, ...args], options, (error, _, stderr) => {
      if (error?.signal) life.problem('died', error.signal)
      else if (/\n +at /.test(stderr)) life.problem('stack-trace', stderr)
      // A command cannot know why its member has stopped, so that member's warning must name the cause.
      else if (error && /closed by the other side/.test(stderr)) life.stopped('member lost', life.notes.join('\n'))
      else if (error) life.stopped('command failed', stderr.trim())
      resolve(!error)
    }),
  )
}

/** A successful backup must restore, and any other must be absent or complete. */
const backup =
  (store: StoreName, take: Take): Scenario =>
  async (life) => {
    const [directory, file] = [`${life.directory}/d`, `${life.directory}/backup`]
    life.phase('unfaulted')
    const member = await life.start(() => stores[store](directory))
    await life.write(member, 52, 4)
    const isTaken = await take(life, member, directory, file)
    life.phase('unfaulted')
    if (isTaken || fs.existsSync(file)) {
      const restored = await life.start(() => ({ ...stores.file(`${life.safe}/restored`), restoreFrom: file }))
      await life.verify(restored)
    }
    if (member.coord.state !== 'closed') await life.write(member, 1).then(() => life.stop(member))
    await finalCheck(life, () => stores[store](directory))
  }

const fromStore: Take = async (life, member, directory, file) => {
  await life.stop(member)
  life.phase('backup')
  return command(life, 'snapshot', file, '--store', directory)
}

const fromRunning: Take = (life, _, directory, file) => {
  life.phase('backup')
  return command(life, 'snapshot', file, '--share', directory)
}

const byExport: Take = (life, member, _, file) => {
  life.phase('backup')
  return life.within('exportSnapshot', member.coord.exportSnapshot(file)).then(
    () => true,
    (error) => {
      if (error instanceof Problem) throw error
      life.stopped('export rejected', error)
      return false
    },
  )
}

const restore =
  (store: StoreName): Scenario =>
  async (life) => {
    const file = `${life.directory}/backup`
    life.phase('unfaulted')
    const source = await life.start(() => ({}))
    await life.write(source, 52, 4)
    await source.coord.exportSnapshot(file)
    await life.stop(source)
    const options = () => ({ ...stores[store](`${life.directory}/d`), restoreFrom: file })
    life.phase('restore')
    const member = await life.start(options)
    await life.verify(member)
    await life.write(member, 2)
    await life.stop(member)
    await finalCheck(life, options)
  }

export const scenarios: Readonly<Record<ScenarioName, Scenario>> = {
  file: single('file'),
  'file-busy-pool': single('file'), // worker.ts blocks the thread pool, so the disk threads make all calls
  level: single('level'),
  sublevel,
  'busy-sublevel': busySublevel,
  share: single('share'),
  thread: single('thread'),
  handover: takeover(false),
  takeover: takeover(true),
  'trio-file': trio('file'),
  'trio-level': trio('level'),
  export: backup('file', byExport),
  'cli-running': backup('share', fromRunning), // worker.ts also lets the member's temporary files fail
  'cli-store-file': backup('file', fromStore),
  'cli-store-level': backup('level', fromStore),
  'restore-file': restore('file'),
  'restore-level': restore('level'),
}
