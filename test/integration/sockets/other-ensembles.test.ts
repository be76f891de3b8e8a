/** Mistakes in a configuration, with real sockets and stores. deployments/configuration-changes has many more. */
import assert from 'node:assert/strict'
import { cp } from 'node:fs/promises'
import { ClassicLevel } from 'classic-level'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { type Coord, type JoinOptions, joinEnsemble, setWarningHandler } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { runCli } from '../adapters/run-cli.ts'

describe('a changed configuration', () => {
  const opened: Coord<unknown>[] = []
  let warnings: string[]
  beforeEach(() => {
    warnings = []
    setWarningHandler(({ message, detail }) => warnings.push(`${message} ${detail}`))
  })
  afterEach(async () => {
    await Promise.all(opened.splice(0).map((coord) => coord.close({ timeoutMs: 0 })))
    setWarningHandler(undefined)
  })
  const folder = folderFor('each')
  const urlOf = (port: number): string => `ws://127.0.0.1:${port}`
  const store = (): FileStorage => new FileStorage(folder.at('data'))

  async function join(options: JoinOptions): Promise<Coord<unknown>> {
    const coord = await joinEnsemble({
      storage: options.share === undefined ? 'memory' : undefined,
      ...options,
      valueEncoding: 'json',
    })
    opened.push(coord)
    return coord
  }

  it('fails `status` beside another ensemble, and other commands use the one at most addresses', async () => {
    const ports = await freePorts(3)
    const peers = ports.map(urlOf)
    const [first, second] = await Promise.all(ports.map((port) => join({ listen: { port }, peers })))
    await second?.create('/orders', 42)
    await first?.close()
    const stray = await join({ listen: { port: ports[0] as number } })
    await until('the ensembles have met', () => stray.explain().otherEnsembles?.[0]?.addresses.length === 2)
    const cli = (...words: string[]) => runCli([...words, '--timeout', '50'], { COORD_PEERS: peers.join() })
    await second?.sync()
    const { code, out } = await cli('status')
    assert.equal(code, 6)
    assert.match(out, new RegExp(`${peers[0]}\\S* belongs to another ensemble, ${stray.member.clusterId}`))
    assert.equal((await cli('get', '/orders')).out.trim(), '42')
  })

  it('fails `status` for two ensembles that only the command reaches', async () => {
    const coords = await Promise.all([0, 0].map((port) => join({ listen: { port } })))
    const peers = coords.map(({ member }) => member.address).join()
    const { code, out } = await runCli(['status', '--json', '--timeout', '50', '--peers', peers], {})
    assert.deepEqual([code, JSON.parse(out).otherEnsembles[0].clusterId], [6, coords[1]?.member.clusterId])
  })

  it('fails `status` for two leaders of one ensemble that only the command reaches', async () => {
    const [elsewhere = 0, ...ports] = await freePorts(4)
    const start = (port: number, index: number) =>
      join({
        name: `m${index}`,
        listen: { port },
        peers: ports.map(urlOf),
        storage: new FileStorage(folder.at(`${index}`)),
      })
    const [first, second] = (await Promise.all(ports.map(start))) as [Coord<unknown>, Coord<unknown>]
    await first.transferLeadership('m0')
    await first.reconfigure({ voters: 1 })
    await first.close()
    await cp(folder.at('0'), folder.at('data'), { recursive: true })
    const grown = await start(ports[0] as number, 0)
    await grown.reconfigure({ voters: 3 })
    await until('three members vote', () => second.member.members.every(({ voter }) => voter))
    await grown.close()
    await second.sync()
    const transport = Object.assign(webSocketTransport({ listen: { port: elsewhere } }), {
      dial: () => Promise.reject(new Error('no route')),
    })
    await join({ name: 'm0', transport, storage: store() })
    const peers = `${second.member.address},${urlOf(elsewhere)}`
    const { code, out } = await runCli(['status', '--timeout', '50', '--peers', peers], {})
    assert.deepEqual([code, /has split/.test(out)], [6, true], out)
  })

  it("keeps an observer's newer data beside an old copy of the only voter, so that it can be restored", async () => {
    const ports = await freePorts(2)
    const peers = [urlOf(ports[0] as number)]
    const start = (directory: string, options?: JoinOptions) =>
      join({ listen: { port: ports[0] as number }, peers, storage: new FileStorage(folder.at(directory)), ...options })
    await (await start('data')).close()
    await cp(folder.at('data'), folder.at('copy'), { recursive: true })
    const voter = await start('data')
    const observer = await join({ listen: { port: ports[1] as number }, peers })
    await observer.create('/orders', 42)
    await voter.close()
    // The copy knows no other address, so it may serve until the observer has connected.
    const copy = await start('copy').catch((failure: Error) => ({ failure }))
    await until('the copy has stopped', () => copy.failure !== undefined)
    assert.match(copy.failure?.message ?? '', /old copy.*snapshot FILE/)
    const restoreFrom = folder.at('saved')
    assert.equal((await runCli(['snapshot', restoreFrom, '--peers', observer.member.address], {})).code, 0)
    await observer.close({ timeoutMs: 0 })
    assert.equal((await (await start('new', { restoreFrom })).getData('/orders')).data, 42)
  })

  it('shows the new address of a growing member in `status`', async () => {
    const ports = await freePorts(3)
    await (await join({ storage: store() })).close()
    const { member } = await join({ storage: store(), listen: { port: ports[0] as number }, peers: ports.map(urlOf) })
    const { out } = await runCli(['status', '--timeout', '50', '--peers', member.address], {})
    assert.deepEqual([out.includes(member.address), out.includes('local:')], [true, false], out)
  })

  for (const kind of ['share', 'discovery'])
    it(`rejects a member that ran alone, with ${kind}`, async () => {
      const [port = 0] = await freePorts(1)
      const peers = [(await join({ listen: { port: 0 } })).member.address]
      const data = (): JoinOptions => (kind === 'share' ? { share: folder.at('data') } : { storage: store() })
      await (await join(data())).close()
      await assert.rejects(join({ ...data(), listen: { port }, peers: kind === 'share' ? peers : async () => peers }), {
        code: 'COORD_CLUSTER_DIFFERS',
        message: /Ensembles never merge/,
      })
    })

  it('says how to keep the data after a change of the name', async () => {
    await (await join({ name: 'old', storage: store() })).close()
    await assert.rejects(join({ name: 'new', storage: store() }), /set name to 'old' again.*restoreFrom/)
  })

  it('says how to keep the data of FileStorage when LevelDB starts beside it', async () => {
    await (await join({ storage: store() })).close()
    await using storage = new ClassicLevel(folder.at('data'))
    await (await join({ storage })).close()
    assert.match(warnings.join(), /LevelDB starts empty.*restoreFrom/)
  })

  it('says how to keep the data of LevelDB when FileStorage rejects its directory', async () => {
    const storage = new ClassicLevel(folder.at('data'))
    await (await join({ storage })).close()
    await storage.close()
    await assert.rejects(join({ storage: store() }), /unrelated files.*restoreFrom/)
  })
})
