/** Reservations of stops by the command-line tool, by members in threads, and by processes that share a member. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type Coord, type JoinOptions, joinEnsemble } from 'embedded-coord'
import { Deferred } from '../../../lib/system/deferred.ts'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import { runCli } from '../adapters/run-cli.ts'

describe('a reservation of a stop', () => {
  const folder = folderFor('all')
  const secret = 'the secret of the tests of reservations'
  const opened: Coord[] = []
  let peers: string[]
  afterEach(() => Promise.all(opened.splice(0).map((coord) => coord.close())))

  /** Starts three voters. Also returns a function that joins with the options of the first. */
  async function start(first: JoinOptions): Promise<[Coord, Coord, Coord, () => Promise<Coord>]> {
    const ports = await freePorts(3)
    peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const open = async (index: number): Promise<Coord> => {
      const own = index === 0 ? first : { storage: 'memory' as const }
      const listen = { host: '127.0.0.1', port: ports[index] as number }
      const coord = await joinEnsemble({ name: `m${index}`, listen, peers, secret, ...own })
      coord.member.on('warning', () => {})
      opened.push(coord)
      return coord
    }
    const [a, b, c] = await Promise.all([open(0), open(1), open(2)])
    if (a.member.role === 'leader') await a.transferLeadership()
    await until('all voters can stop', async () =>
      (await Promise.all([a, b, c].map((one) => one.canStop()))).every(Boolean),
    )
    return [a, b, c, () => open(0)]
  }

  const cli = (line: string) =>
    runCli([...line.split(' '), '--timeout', '50'], { COORD_PEERS: peers.join(), COORD_SECRET: secret })

  it('is made by can-stop --reserve, and outlasts the command', async () => {
    await start({ storage: 'memory' })
    for (const line of ['can-stop m0', 'can-stop m1', 'can-stop m0 --reserve']) assert.equal((await cli(line)).code, 0)
    const { code, out } = await cli('can-stop m1 --reserve')
    assert.deepEqual([code, out.includes('m0 is closing, or has reserved a stop')], [1, true])
    assert.equal((await cli('can-stop m1 m1')).code, 1)
    assert.match((await cli('can-stop m0 m1 --reserve')).error, /--reserve takes one member/)
  })

  it('is not needed for a member that is down', async () => {
    const [a] = await start({ storage: 'memory' })
    await a.close()
    await until('the answer is yes', async () => (await cli('can-stop m0 --reserve')).code === 0)
  })

  it('binds both releases, whichever of them leads', async () => {
    const ports = await freePorts(3)
    peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const { joinEnsemble: joinOld } = await released(lastRelease)
    const optionsOf = (index: number) => ({
      name: `m${index}`,
      listen: { host: '127.0.0.1', port: ports[index] as number },
      peers,
      secret,
    })
    const joined = [
      joinOld({ ...optionsOf(0), storage: 'memory' }),
      ...[1, 2].map((index) => joinEnsemble({ ...optionsOf(index), storage: 'memory' })),
    ]
    const [old, b, c] = (await Promise.all(joined)) as [Coord, Coord, Coord]
    opened.push(old, b, c)
    old.member.on('warning', () => {})
    const lead = async (coord: Coord): Promise<void> => {
      await until('the leader changes', () =>
        old.transferLeadership(coord.member.name).then(
          () => true,
          () => false,
        ),
      )
      await until('all follow it', () => opened.every(({ member }) => member.leader?.name === coord.member.name))
    }
    await lead(old)
    await until('it is a yes', () => b.reserveStop())
    assert.equal(await c.canStop(), false)
    await lead(c)
    await until('it is a yes', () => b.reserveStop())
    assert.equal(await old.canStop(), false)
  })

  it('is made by a member in a thread', async () => {
    const [a, b] = await start({ thread: true, storage: 'memory' })
    assert.deepEqual([await a.reserveStop(), await b.reserveStop()], [true, false])
  })

  it('lasts until the last process that has made it stops sharing the member', async () => {
    const [, b, , share] = await start({ share: join(folder.path, 'guests') })
    const [first, second] = [await share(), await share()]
    assert.deepEqual([await first.reserveStop(), await second.reserveStop()], [true, true])
    await first.close()
    await second.sync()
    assert.equal(await b.reserveStop(), false)
    await second.close()
    await until('the next voter gets its turn', () => b.reserveStop(), 30_000)
  })

  for (const mode of ['thread', 'share'])
    it(`is implied by close() with ${mode}, while running work finishes`, async () => {
      const [a, b] = await start(
        mode === 'thread' ? { thread: true, storage: 'memory' } : { share: join(folder.path, 'host') },
      )
      const [started, finish] = [new Deferred(), new Deferred()]
      const working = a.withLock('/report', () => {
        started.resolve()
        return finish.promise
      })
      await started.promise
      const closed = a.close({ timeoutMs: 600_000 })
      try {
        await until('the closing voter no longer counts', async () => !(await b.canStop()))
        assert.equal(b.member.members.find(({ name }) => name === 'm0')?.role, 'follower')
      } finally {
        finish.resolve()
        await Promise.all([working, closed])
      }
    })
})
