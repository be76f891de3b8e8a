/** Members of this release with the stores, or beside the members, of an ensemble below feature level 12. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, released } from '../../released/build.ts'
import { ask, Children, kill, nextMessage, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { founders, leaderOf, until, World } from '../sockets/fixture.ts'

const program = new URL('../../released/filling-member.ts', import.meta.url)
const hasStored = (folder: string, text: string): boolean =>
  readdirSync(folder).some((name) => name.startsWith('journal-') && readFileSync(join(folder, name)).includes(text))

async function statsOf(coord: Coord<unknown>, path: string): Promise<unknown[]> {
  const { children } = await coord.getChildren(path)
  return Promise.all(children.toSorted().map(async (name) => [name, (await coord.exists(`${path}/${name}`))?.czxid]))
}

describe('three members of 0.2.0 that stopped with different logs', () => {
  for (const isLeaderLast of [true, false])
    it(`keep every confirmed write, if the old leader restarts ${isLeaderLast ? 'last' : 'first'}`, async () => {
      await using world = new World()
      await using children = new Children()
      const options = founders(await freePorts(3), { timing: { syncLimitMs: 60_000 }, sessionTimeoutMs: 60_000 })
      const members = await Promise.all(
        options.map(async (own) => {
          const folder = world.folder()
          const child = children.add(startProgram(program, ['0.2.0', JSON.stringify(own), folder]))
          return { own, folder, child, isLeader: (await nextMessage<string>(child)).startsWith('lead') }
        }),
      )
      const [longest, middle, shortest] = members.toSorted((a, b) => Number(b.isLeader) - Number(a.isLeader))
      assert.ok(longest?.isLeader && middle && shortest)
      await ask(longest.child, 'first')
      await kill(shortest.child)
      await ask(longest.child, 'second')
      middle.child.kill('SIGSTOP')
      longest.child.send('unconfirmed')
      await until('only the leader has stored the write', () => hasStored(longest.folder, '/unconfirmed'))
      for (const { child } of [longest, middle]) await kill(child)

      const start = async ({ own, folder }: typeof longest): Promise<Coord<unknown>> =>
        world.join({ ...own, storage: new FileStorage(folder), valueEncoding: 'json' })
      const [early, late] = isLeaderLast ? [middle, longest] : [longest, middle]
      const coords = await Promise.all([early, shortest].map(start))
      const [coord] = coords as [Coord<unknown>]
      // Release 0.2.0 has no key-value stores.
      assert.equal(await coord.keyValue('codes').set('a', 1), true)
      assert.equal(coord.session.level, 12)
      coords.push(await start(late))
      await until('the level rises', () => coords.every(({ session }) => session.level === featureLevel))

      for (const member of coords) {
        await member.sync()
        assert.equal((await member.exists('/unconfirmed')) === undefined, isLeaderLast)
        assert.deepEqual(await statsOf(member, '/jobs/mails/items'), await statsOf(coord, '/jobs/mails/items'))
        for (const name of ['first', 'second']) {
          assert.equal((await member.getData(`/${name}`)).data, name)
          assert.equal((await member.getMode(`/account-${name}`)).mode, 'persistent')
          assert.equal(await member.rateLimit('logins', { limit: 1, perMs: 3_600_000 }).tryTake(name), false)
        }
      }
      const ran: string[] = []
      await coord.jobs<string>('mails').work((value) => void ran.push(value))
      await until('the old jobs have run', () => ran.length === 4)
      assert.deepEqual(ran.toSorted(), ['first a', 'first b', 'second a', 'second b'])
    })
})

describe('an ensemble that compatibleWith holds at level 11', () => {
  /** Starts three members of the last release with the option, and stops one follower. */
  async function startHeld(world: World) {
    const earlier = await released(lastRelease)
    const options = founders(await freePorts(3)).map((own) => ({ own, folder: world.folder() }))
    const coords = await Promise.all(
      options.map(({ own, folder }) =>
        earlier.joinEnsemble({ ...own, storage: new earlier.FileStorage(folder), compatibleWith: '0.13.0' }),
      ),
    )
    for (const coord of coords) world.defer(() => coord.close({ timeoutMs: 0 }))
    const leader = await until('there is a leader', () => leaderOf(coords))
    await leader.create('/kept')
    const index = coords.findIndex((coord) => coord !== leader)
    await coords[index]?.close()
    const { own, folder } = options[index] as (typeof options)[number]
    return { leader, upgraded: { ...own, storage: new FileStorage(folder) } }
  }

  it('keeps serving beside an upgraded member, which explains the upgrade step', async () => {
    await using world = new World()
    const { leader, upgraded } = await startHeld(world)
    await assert.rejects(joinEnsemble({ ...upgraded, compatibleWith: '0.13.0' }), /^TypeError: compatibleWith/)
    const coord = await world.join({ ...upgraded, waitFor: 'start' })
    await until('the member knows why', () => /below feature level 12: first run/.test(coord.explain().reason))
    await leader.create('/later')
    assert.notEqual(coord.state, 'connected')
  })

  it('rises to level 12 once the upgraded member leads', async () => {
    await using world = new World()
    const { leader, upgraded } = await startHeld(world)
    const coord = await world.join({ ...upgraded, waitFor: 'start' })
    await until('all are up to date', () => leader.canStop())
    await leader.transferLeadership(coord.member.name)
    await until('the member serves', () => coord.state === 'connected')
    assert.notEqual(await coord.exists('/kept'), undefined)
    await leader.create('/later')
    assert.deepEqual([coord.session.level, leader.session.level], [12, 12])
  })
})
