/** Processes of earlier releases and of the current release interoperate, as they must during a deploy. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { Worker } from '../../../lib/recipes/index.ts'
import {
  lastRelease,
  type Output,
  type Release,
  type ReleaseWithClients,
  released,
  releasedWithClients,
  runReleased,
} from '../../released/build.ts'
import { exchanges } from '../../released/exchanges.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { actAsOnZooKeeper } from '../../support/zookeeper-backends.ts'
import { runCli } from '../adapters/run-cli.ts'
import { founders, until } from '../sockets/fixture.ts'

type Command = (words: readonly string[], environment: NodeJS.ProcessEnv) => Promise<Output>

const current: ReleaseWithClients = { FileStorage, joinEnsemble, connect, serveClients }

const runCurrent: Command = (words, environment) => runCli(words, environment, false)

const timeoutMs = 120_000

it('members running the previous and current releases interoperate, regardless of which member is the leader', async () => {
  const [first, second] = founders(await freePorts(2))
  const earlier = await released(lastRelease)
  const joining = earlier.joinEnsemble({ ...first, valueEncoding: 'json' })
  await using fresh = await joinEnsemble({ ...second, valueEncoding: 'json' })
  await using old = await joining
  for (const leader of [old, fresh]) {
    const { name } = leader.member
    if (fresh.member.leader?.name !== name) await fresh.transferLeadership(name)
    await until(`${name} leads`, () => [old, fresh].every(({ member }) => member.leader?.name === name))
    for (const exchange of Object.values(exchanges)) {
      const other = leader === old ? fresh : old
      await exchange(leader.namespace(`/${name}`), other.namespace(`/${name}`))
    }
  }
})

for (const [clientsOf, membersOf] of [
  [lastRelease, 'current'],
  ['current', lastRelease],
] as const)
  it(`a ${clientsOf} client can use every recipe when connected to a ${membersOf} member`, async () => {
    const build = async (release: string): Promise<ReleaseWithClients> =>
      release === 'current' ? current : releasedWithClients(release)
    const [hosting, connecting] = [await build(membersOf), await build(clientsOf)]
    await using coord = await hosting.joinEnsemble({ valueEncoding: 'json' })
    await using server = await hosting.serveClients(coord, { port: 0 })
    await using client = await connecting.connect(server.address, { valueEncoding: 'json' })
    for (const exchange of Object.values(exchanges)) {
      await exchange(coord.namespace('/a'), client.namespace('/a'))
      await exchange(client.namespace('/b'), coord.namespace('/b'))
    }
  })

for (const release of ['0.2.0-alpha.1', '0.8.0', '0.13.0'])
  it(`a ${release} client is rejected with the upgrade step`, async () => {
    await using coord = await joinEnsemble()
    await using server = await serveClients(coord, { port: 0 })
    const connecting = (await releasedWithClients(release)).connect(server.address)
    await assert.rejects(connecting, { code: 'COORD_PROTOCOL', message: /upgrade it to release 0\.14\.0/ })
  })

it('a client rejects an ensemble below level 12 with the upgrade step', async () => {
  const earlier = await releasedWithClients(lastRelease)
  await using coord = await earlier.joinEnsemble({ compatibleWith: '0.13.0' })
  await using server = await earlier.serveClients(coord, { port: 0 })
  await assert.rejects(connect(server.address), { code: 'COORD_PROTOCOL', message: /level 11; first run all members/ })
})

describe('compatibility between releases', () => {
  const runEarlier: Command = (words, environment) => runReleased(lastRelease, words, environment)
  let earlier: ReleaseWithClients
  before(async () => {
    earlier = await releasedWithClients(lastRelease)
  })

  for (const isEarlier of [true, false]) {
    const [member, guest] = isEarlier
      ? ['the current release', 'the previous release']
      : ['the previous release', 'the current release']

    it(`a shared member fails over from a process running ${member} to a process running ${guest}`, async function () {
      if (process.platform !== 'linux') this.skip()
      const [hosting, joining] = isEarlier ? [current, earlier] : [earlier, current]
      using folder = new TempFolder()
      const options = { share: folder.at('coord'), valueEncoding: 'json' } as const
      // The previous release creates the store, because a new store starts at the highest feature level that its
      // creator knows.
      const creator = isEarlier ? await earlier.joinEnsemble(options) : undefined
      const host = await hosting.joinEnsemble(options)
      await using next = await joining.joinEnsemble(options)
      await creator?.close()
      for (const exchange of Object.values(exchanges)) await exchange(host.namespace('/a'), next.namespace('/a'))
      const lock = await next.lock('/locks/kept')
      const writes = Array.from({ length: 20 }, (_, index) => next.create(`/written-${index}`, index))
      await host.close()
      await Promise.all(writes)
      // No other process remains that could become the host.
      await next.create('/taken-over')
      await using third = await hosting.joinEnsemble(options)
      assert.ok(lock.held)
      assert.equal(await third.tryLock('/locks/kept'), undefined)
      assert.equal((await third.getData('/written-19')).data, 19)
      for (const command of [runCurrent, runEarlier])
        assert.match((await command(['who', '--share', options.share], {})).out, /\/locks\/kept/)
    })
  }
})

for (const [commandsOf, membersOf] of [
  [lastRelease, 'current'],
  ['current', lastRelease],
] as const)
  it(`the ${commandsOf} CLI reads and writes data on a ${membersOf} member`, async () => {
    const hosting = membersOf === 'current' ? current : await released(membersOf)
    const command: Command =
      commandsOf === 'current' ? runCurrent : (words, environment) => runReleased(commandsOf, words, environment)
    await using coord = await hosting.joinEnsemble({
      name: 'one',
      listen: { port: 0 },
      storage: 'memory',
      valueEncoding: 'utf8',
    })
    const ask = async (...words: string[]): Promise<string> => {
      const { code, out, error } = await command(words, { ...process.env, COORD_PEERS: coord.member.address })
      assert.equal(code, 0, `${words.join(' ')}: ${out}${error}`)
      return out
    }
    await coord.create('/config', '1')
    const lock = await coord.lock('/locks/ledger')
    assert.match(await ask('status'), /^quorum available: the leader is one /)
    assert.equal(await ask('set', '/config', '2'), 'version 1\n')
    assert.equal((await coord.getData('/config')).data, '2')
    assert.match(await ask('who', '/locks/ledger'), /holds +one/)
    await ask('free', '/locks/ledger')
    assert.equal(lock.held, false)
    await ask('lock', '/locks/ledger', '--', process.execPath, '-e', '0')
  })

it('50,000 stored jobs complete during a rolling upgrade, and no job runs twice concurrently', async () => {
  const count = 50_000
  const earlier = await releasedWithClients(lastRelease)
  using folder = new TempFolder()
  const options = founders(await freePorts(3))
  const start = ({ joinEnsemble, FileStorage }: Release, index: number): Promise<Coord<unknown>> => {
    const storage = new FileStorage(folder.at(`${index}`))
    return joinEnsemble({ ...options[index], storage, valueEncoding: 'json', requestTimeoutMs: timeoutMs })
  }
  const [running, done, doubled] = [new Set<unknown>(), new Set<unknown>(), new Set<unknown>()]
  /** Workers hold their jobs between upgrade steps, so that every step meets both running and waiting jobs. */
  let allowed = 0
  const work = (client: Pick<Coord<unknown>, 'jobs'>): Promise<Worker<unknown>> =>
    client.jobs('many').work(
      async (value, run) => {
        if (running.has(value)) doubled.add(value)
        running.add(value)
        while (done.size >= allowed && run.held) await sleep(20)
        if (run.held) done.add(value)
        running.delete(value)
      },
      { capacity: 100 },
    )
  const goOn = async (more: number): Promise<void> => {
    allowed = Math.min(count, done.size + more)
    await until(`${allowed} jobs are done`, () => done.size >= allowed, timeoutMs)
  }
  const coords = await Promise.all([0, 1, 2].map((index) => start(earlier, index)))
  try {
    const jobs = (coords[0] as Coord<unknown>).jobs('many')
    for (let from = 0; from < count; from += 1000)
      await Promise.all(Array.from({ length: 1000 }, (_, index) => jobs.submit(from + index)))
    await Promise.all(coords.map(work))
    for (const [index, coord] of coords.entries()) {
      await goOn(5000)
      await coord.close({ timeoutMs: 1000 })
      coords[index] = await start(current, index)
      await work(coords[index])
    }
    await goOn(5000)
    const upgraded = coords[0] as Coord<unknown>
    {
      // A worker that acts as on ZooKeeper assigns the jobs as their master until it disconnects.
      await using server = await serveClients(upgraded, { port: 0 })
      await using client = await connect(server.address, { valueEncoding: 'json' })
      actAsOnZooKeeper(client)
      const worker = await work(client)
      await until('the client is master', () => worker.isMaster, timeoutMs)
      await goOn(5000)
    }
    await goOn(count)
    assert.deepEqual([...doubled], [])
  } finally {
    allowed = Number.POSITIVE_INFINITY
    await Promise.all(coords.map((coord) => coord.close()))
  }
})
