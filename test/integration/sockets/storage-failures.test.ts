/** Runs every row of the failure table in docs/operations/storage.md on both stores, with real files and sockets. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Coord, JoinOptions } from '../../../lib/index.ts'
import { built } from '../../support/bundle.ts'
import { kill } from '../../support/children.ts'
import { warningsOf } from '../../support/coords.ts'
import { copyInUse } from '../../support/copy-in-use.ts'
import { freePorts } from '../../support/free-ports.ts'
import { replacements, type StoreKind, storeKinds } from '../adapters/store-kinds.ts'
import { founders, rejectsWith, test, until, type World } from './fixture.ts'

const library = pathToFileURL(await built('lib/index.ts')).href
const fileAdapter = pathToFileURL(await built('adapters/storage-file/index.ts')).href

type Scenario = (world: World, kind: StoreKind) => Promise<void>

const forEachReplacement = (
  title: string,
  scenario: (world: World, kind: StoreKind, replace: (directory: string, backup: string) => void) => Promise<void>,
): Record<string, Scenario> =>
  Object.fromEntries(
    Object.entries(replacements).map(([name, replace]): [string, Scenario] => [
      `${name}: ${title}`,
      (world, kind) => scenario(world, kind, replace),
    ]),
  )

/** Scenarios by the first column of the table. */
const table: Readonly<Record<string, Readonly<Record<string, Scenario>>>> = {
  'The process or host crashes.': {
    'the member keeps its id and all acknowledged writes after kill -9': async (world, kind) => {
      const directory = newDirectory(world)
      const program = "for (let i = 0; i < 20; i++) await coord.create('/n-' + i); return coord.member.id"
      const { child, result } = await joinInChild(world, kind, directory, program)
      await kill(child)
      const coord = await world.join({ name: 'one', storage: kind.create(directory) })
      assert.equal(coord.member.id, result)
      for (let index = 0; index < 20; index++) assert.ok(await coord.exists(`/n-${index}`))
    },
  },

  'The disk is slow or hangs.': {
    'the ensemble commits writes and reports the member as lagging': async (world, kind) => {
      let stall: Promise<unknown> | undefined
      const recovered = new AbortController()
      const { first, others } = await ensemble(world, kind, (path) => kind.intercepted(path, async () => stall))
      stall = once(recovered.signal, 'abort')
      try {
        await until('the member is reported', async () => {
          await others[0].create('/n-', undefined, { mode: 'persistent-sequential' })
          return [first, ...others].some((coord) => JSON.stringify(coord.explain().lagging).includes('member-1'))
        })
      } finally {
        recovered.abort()
      }
    },
  },

  'A sync fails, or the disk is full or read-only.': Object.fromEntries(
    ['EIO', 'ENOSPC', 'EROFS'].map((code): [string, Scenario] => [
      `${code}: the member is suspended and resumes with its session`,
      async (world, kind) => {
        let isFailing = false
        const storage = kind.intercepted(newDirectory(world), async () => {
          if (isFailing) throw Object.assign(new Error(`${code}: write`), { code })
        })
        const coord = await world.join({ storage, sessionTimeoutMs: 60_000 })
        const warnings = warningsOf(coord)
        const { id } = coord.member
        await coord.create('/session', undefined, { mode: 'ephemeral' })
        isFailing = true
        const write = coord.create('/a').catch(() => {})
        await until('the member is suspended', () => coord.state === 'suspended')
        isFailing = false
        await until('the member is connected', () => coord.state === 'connected')
        await write
        assert.match(warnings.join('\n'), new RegExp(code))
        assert.ok(await coord.exists('/session'))
        assert.equal(coord.member.id, id)
      },
    ]),
  ),

  'Data is damaged, missing or [outdated](#old-copies-of-a-store).': {
    'damaged: the other members repair the store': (world, kind) => repairAfterRestart(world, kind, corrupt),
    'missing: the other members repair the store': (world, kind) =>
      repairAfterRestart(world, kind, (directory) => {
        for (const name of readdirSync(directory)) if (kind.logFile.test(name)) rmSync(join(directory, name))
      }),
    'outdated: the other members repair the store': (world, kind) =>
      repairAfterRestart(world, kind, replacements['replaced by a backup']),
  },

  'Data is damaged, and no other member can supply it.': {
    'a single member rejects and leaves the data unchanged': async (world, kind) => {
      const directory = newDirectory(world)
      await (await world.join({ storage: kind.create(directory) })).close()
      corrupt(directory)
      const before = dataFiles(directory)
      await rejectsWith('COORD_STORE_DAMAGED', world.join({ storage: kind.create(directory) }))
      assert.deepEqual(dataFiles(directory), before)
    },
    'a member of an ensemble times out and leaves the data unchanged': async (world, kind) => {
      const { first, others, directory, restart } = await ensemble(world, kind)
      for (const coord of [first, ...others]) await coord.close({ timeoutMs: 200 })
      corrupt(directory)
      const before = dataFiles(directory)
      await rejectsWith('COORD_TIMEOUT', restart({ joinTimeoutMs: 300 }))
      assert.deepEqual(dataFiles(directory), before)
    },
  },

  'The directory is deleted, moved or overwritten with an older copy while it is in use.': {
    ...forEachReplacement('a single member acknowledges no write and stops', async (world, kind, replace) => {
      const [directory, backup] = [newDirectory(world), newDirectory(world)]
      const coord = await world.join({ storage: kind.create(directory) })
      const warnings = warningsOf(coord)
      await copyInUse(directory, backup)
      const lock = await coord.lock('/lock')
      replace(directory, backup)
      await rejectsWith('COORD_CONNECTION_LOSS', coord.create('/a'))
      await until('the member stops', () => coord.state === 'closed')
      assert.match(warnings.join('\n'), /the store was deleted|is damaged: the data was replaced/)
      assert.equal(lock.held, false)
    }),
    ...forEachReplacement('the other members repair the store', async (world, kind, replace) => {
      const { first, others, directory, restart, warnings } = await ensemble(world, kind)
      const backup = newDirectory(world)
      await copyInUse(directory, backup)
      await writeDurably(first, '/before')
      const { id } = first.member
      replace(directory, backup)
      await others[0].create('/after')
      await until('the member has a new id', () => first.member.id !== id)
      await untilVoter(first)
      assert.match(warnings.join('\n'), /was deleted or replaced|was overwritten/)
      const repairedId = first.member.id
      await first.close()
      const restarted = await restart()
      assert.equal(restarted.member.id, repairedId)
      await restarted.sync()
      assert.ok((await restarted.exists('/before')) && (await restarted.exists('/after')))
    }),
  },

  'The directory was emptied before the start.': {
    'the member rejoins as a voter with a new id': (world, kind) =>
      repairAfterRestart(world, kind, (directory) => {
        rmSync(directory, { recursive: true })
        mkdirSync(directory)
      }),
  },

  'The directory belongs to another member.': {
    'the member is rejected': async (world, kind) => {
      const directory = newDirectory(world)
      await (await world.join({ name: 'one', storage: kind.create(directory) })).close()
      await rejectsWith('COORD_STORE_FOREIGN', world.join({ name: 'two', storage: kind.create(directory) }))
    },
  },

  'Another process or member uses the directory.': {
    'another process is rejected, even after this process was rejected and has read the files': async (world, kind) => {
      const directory = newDirectory(world)
      const coord = await world.join({ name: 'one', storage: kind.create(directory) })
      const link = newDirectory(world)
      symlinkSync(directory, link)
      for (const path of [directory, `${directory}/.`, link])
        await rejectsWith('COORD_STORE_LOCKED', world.join({ name: 'one', storage: kind.create(path) }))
      // Reading LOCK releases LevelDB's POSIX lock.
      await copyInUse(directory, newDirectory(world))
      const states: string[] = []
      coord.on('state', (state) => states.push(state))
      assert.equal((await joinInChild(world, kind, directory, "return 'joined'")).result, 'COORD_STORE_LOCKED')
      await coord.create('/a')
      assert.deepEqual(states, [])
    },
  },

  'A copy of the directory is in use on the same host.': {
    'the member is rejected until the original is closed': async (world, kind) => {
      const [directory, copy] = [newDirectory(world), newDirectory(world)]
      const original = await world.join({ storage: kind.create(directory) })
      await copyInUse(directory, copy)
      await rejectsWith('COORD_STORE_LOCKED', world.join({ storage: kind.create(copy) }), /copy/)
      await original.close()
      assert.equal((await world.join({ storage: kind.create(copy) })).member.id, original.member.id)
    },
  },
}

describe('the failure table in docs/operations/storage.md', () => {
  it('has a test scenario for each documented failure', () => {
    const [, section = ''] =
      /## Storage failures\n(.*?)\n## /s.exec(readFileSync('docs/operations/storage.md', 'utf8')) ?? []
    const rows = [...section.matchAll(/^\| (.+?) \|/gm)].slice(2).map(([, failure]) => failure)
    assert.deepEqual(rows, Object.keys(table))
  })

  for (const kind of storeKinds) {
    for (const [failure, scenarios] of Object.entries(table)) {
      describe(`${kind.name}: ${failure}`, () => {
        for (const [title, scenario] of Object.entries(scenarios)) test(title, (world) => scenario(world, kind))
      })
    }
  }
})

const newDirectory = (world: World): string => join(world.folder(), 'store')

/** Starts three voters. `directory` and `restart` belong to the first. */
async function ensemble(world: World, kind: StoreKind, createFirst = kind.create) {
  const [own, ...rest] = founders(await freePorts(3))
  const directory = newDirectory(world)
  const restart = (options?: JoinOptions): Promise<Coord> =>
    world.join({ ...own, storage: createFirst(directory), ...options })
  const [first, ...others] = await Promise.all([
    restart(),
    ...rest.map((options) => world.join({ ...options, storage: kind.create(newDirectory(world)) })),
  ])
  const warnings = warningsOf(first)
  for (const coord of [first, ...others]) await untilVoter(coord)
  return { first, others: others as [Coord, Coord], directory, restart, warnings }
}

async function untilVoter(coord: Coord): Promise<void> {
  const isVoter = (): boolean => coord.member.members.some(({ id, voter }) => id === coord.member.id && voter)
  await until('the member is a connected voter', () => coord.state === 'connected' && isVoter(), 60_000)
}

/** Creates a node and waits until the member's own store has committed more entries. */
async function writeDurably(coord: Coord, path: string): Promise<void> {
  for (const suffix of ['', '-1', '-2']) {
    const { entries } = coord.member.written
    await coord.create(path + suffix)
    await until('the entry is stored', () => coord.member.written.entries > entries)
  }
}

/** Stops the first of three voters, applies `harm` to its directory, and expects a repair after the restart. */
async function repairAfterRestart(
  world: World,
  kind: StoreKind,
  harm: (directory: string, backup: string) => void,
): Promise<void> {
  const { first, directory, restart } = await ensemble(world, kind)
  const backup = newDirectory(world)
  await copyInUse(directory, backup)
  await writeDurably(first, '/a')
  const { id } = first.member
  await first.close()
  harm(directory, backup)
  const restarted = await restart()
  await until('the member has a new id', () => restarted.member.id !== id, 60_000)
  await untilVoter(restarted)
  await restarted.sync()
  assert.ok(await restarted.exists('/a'))
}

/** Flips a bit in the header of each journal file or manifest. */
function corrupt(directory: string): void {
  for (const name of readdirSync(directory).filter((each) => /^(?:journal|MANIFEST)-/.test(each))) {
    const content = readFileSync(join(directory, name))
    content.writeUInt8(content.readUInt8(12) ^ 1, 12)
    writeFileSync(join(directory, name), content)
  }
}

/** The contents of all files except those that every open rewrites. */
function dataFiles(directory: string): Record<string, Buffer> {
  const names = readdirSync(directory).filter((name) => !/^(?:owner|LOG|LOG\.old)$/.test(name))
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name))]))
}

/** Joins in a child process and runs `program` there. The result is the program's return value or the error code. */
async function joinInChild(
  world: World,
  kind: StoreKind,
  directory: string,
  program: string,
): Promise<{ child: ChildProcess; result: string }> {
  const source = `
    import { joinEnsemble } from '${library}'
    import { FileStorage } from '${fileAdapter}'
    import { ClassicLevel } from 'classic-level'
    setInterval(() => {}, 1000)
    const joining = joinEnsemble({ name: 'one', storage: new ${kind.name}(${JSON.stringify(directory)}) })
    console.log(await joining.then(async (coord) => { ${program} }, (error) => error.code))`
  const child = spawn(process.execPath, ['--input-type=module', '--eval', source], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  world.defer(() => child.kill('SIGKILL'))
  const [output] = await once(child.stdout, 'data')
  return { child, result: String(output).trim() }
}
