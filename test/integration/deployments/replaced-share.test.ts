/**
 * The directory of a shared member is deleted or replaced while a lock holder is busy computing. No other process may
 * acquire the lock until the holder knows that it has lost the lock.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { joinEnsemble } from '../../../lib/index.ts'
import { built } from '../../support/bundle.ts'
import { now, Programs } from '../../support/children.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import type { Folder } from '../../support/temp-folder.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const current = await built('lib/index.ts')
const sessionTimeoutMs = 2000

const programs = {
  host: '',
  other: `await coord.lock('/other')`,
  /** Prints when it last held the lock. */
  holder: `
    const lock = await coord.lock('/x')
    process.once('SIGUSR2', () => {
      let last = 0
      for (const end = ${now} + ${2 * sessionTimeoutMs}; ${now} < end; ) if (lock.held) last = ${now}
      console.log('until ' + last)
    })`,
  /** Prints when it acquired the lock. */
  next: `
    process.once('SIGUSR2', async () => {
      await coord.lock('/x')
      console.log('got ' + ${now})
    })`,
}

class Shared extends Programs {
  readonly top: string
  readonly share: string

  constructor({ path }: Folder) {
    super()
    this.top = path
    this.share = join(path, 'coord')
  }

  start(
    role: keyof typeof programs,
    share: string = this.share,
    before: readonly string[] = [],
  ): Promise<ChildProcess> {
    const options = JSON.stringify({ share, sessionTimeoutMs, requestTimeoutMs: 60_000, crashDelayMs: 0 })
    const program = `
      import { joinEnsemble } from ${JSON.stringify(current)}
      const coord = await joinEnsemble(${options})
      ${programs[role]}`
    return this.run(program, before)
  }
}

interface Situation {
  readonly title: string
  /** Whether the next process reaches the directory through a symbolic link. */
  readonly alias?: boolean
  /** A command prefix that wraps the next process. */
  readonly before?: readonly string[]
  readonly replace: (shared: Shared, host: ChildProcess) => void
}

const emptied = ({ share }: Shared): void => {
  for (const name of execFileSync('ls', ['-A', share], { encoding: 'utf8' }).split('\n'))
    if (name !== '') rmSync(join(share, name), { recursive: true, force: true })
}
const restored = ({ share, top }: Shared): void => {
  rmSync(join(share, 'store'), { recursive: true, force: true })
  cpSync(join(top, 'backup'), join(share, 'store'), { recursive: true })
}
const killedAndRestored = (shared: Shared, host: ChildProcess): void => {
  host.kill('SIGKILL')
  restored(shared)
}
const elsewhere = ['unshare', '-m', '-n', '--']

const situations: readonly Situation[] = [
  {
    title: 'keeps the lock exclusive if the store is replaced by a backup after the host is killed',
    replace: killedAndRestored,
  },
  {
    title: 'keeps the lock exclusive if the directory is emptied and other processes reach it through a symbolic link',
    alias: true,
    replace: emptied,
  },
  {
    title:
      'keeps the lock exclusive if the directory is emptied and other processes run in separate mount and network namespaces',
    before: elsewhere,
    replace: emptied,
  },
  {
    title: 'keeps the lock exclusive if the directory is deleted',
    replace: ({ share }) => rmSync(share, { recursive: true, force: true }),
  },
  {
    title: 'keeps the lock exclusive if the directory is deleted while the host process is stalled and later resumes',
    replace: ({ share }, host) => {
      host.kill('SIGSTOP')
      rmSync(share, { recursive: true, force: true })
      setTimeout(() => host.kill('SIGCONT'), sessionTimeoutMs / 2)
    },
  },
]

describe('a shared member whose directory is replaced while a lock is held', () => {
  before(function () {
    if (process.platform !== 'linux') this.skip()
  })

  it('keeps the lock exclusive if a deploy points the directory’s symbolic link to another directory and back', async () => {
    using top = new TempFolder()
    await using shared = new Shared(top)
    const link = join(shared.top, 'current')
    const switchTo = (release: string): void => {
      symlinkSync(release, `${link}-next`)
      renameSync(`${link}-next`, link)
    }
    const share = join(link, 'coord')
    for (const release of ['first', 'second']) mkdirSync(join(shared.top, release))
    switchTo('first')
    await shared.start('host', share)
    // A session in the first directory still holds a lock when the processes switch back to it.
    await shared.start('other', share)
    switchTo('second')
    const next = await shared.start('next', share)
    const holder = await shared.start('holder', share)
    holder.kill('SIGUSR2')
    switchTo('first')
    next.kill('SIGUSR2')
    const [until, got] = await Promise.all([shared.said(holder, /until (\d+)/), shared.said(next, /got (\d+)/)])
    assert.ok(until <= got, `two processes held the lock for ${until - got} ms`)
  })

  for (const { title, alias = false, before = [], replace } of situations) {
    it(title, async function () {
      if (before.length > 0) requireNamespaces(this)
      using top = new TempFolder()
      await using shared = new Shared(top)
      await (await joinEnsemble({ share: shared.share })).close()
      cpSync(join(shared.share, 'store'), join(shared.top, 'backup'), { recursive: true })
      const link = join(shared.top, 'alias')
      symlinkSync(shared.share, link)
      const host = await shared.start('host')
      const [holder, next] = await Promise.all([
        shared.start('holder'),
        shared.start('next', alias ? link : shared.share, before),
      ])
      holder.kill('SIGUSR2')
      replace(shared, host)
      next.kill('SIGUSR2')
      const [until, got] = await Promise.all([shared.said(holder, /until (\d+)/), shared.said(next, /got (\d+)/)])
      assert.ok(until <= got, `two processes held the lock for ${until - got} ms`)
    })
  }
})
