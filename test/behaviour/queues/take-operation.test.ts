/** From feature level 13, one operation takes from a queue or channel, or joins its wait queue. */
import assert from 'node:assert/strict'
import type { WaitOptions } from '../../../lib/api/waiting/wait-options.ts'
import { ignoring } from '../../../lib/base/errors.ts'
import type { DecisionRequest } from '../../../lib/core/tree/decisions.ts'
import { type Client, type Coord, joinEnsemble } from '../../../lib/index.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { released } from '../../released/build.ts'
import { ArchivedReplicas, confirm } from '../../support/archived-replicas.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { testWith } from '../../support/with-fixture.ts'
import { withoutCommands } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]
const json = { valueEncoding: 'json' } as const

type Recipes = Pick<Client<unknown>, 'queue' | 'synchronousQueue'>

const kinds = {
  queue: {
    put: (client: Recipes, value: number): Promise<unknown> => client.queue('/q').put(value),
    take: async (client: Recipes, options?: WaitOptions): Promise<unknown> => {
      const item = await client.queue('/q').take(options)
      assert.equal(item.failures, 0)
      item.done().catch(() => {})
      return item.value
    },
  },
  channel: {
    put: (client: Recipes, value: number): Promise<unknown> => client.synchronousQueue('/q').put(value),
    take: (client: Recipes, options?: WaitOptions): Promise<unknown> => client.synchronousQueue('/q').take(options),
  },
}

async function start(join: object = {}, disk: object = {}) {
  const delayMs = { min: 1, max: 1 }
  const fleet = await VirtualFleet.start({ members: 1, delayMs, join: { ...json, ...join }, ...disk })
  const coord = fleet.machine.coord as Coord<unknown>
  const connect = () => fleet.connect<unknown>({ ...json, requestTimeoutMs: 500, sessionTimeoutMs: 30_000 })
  const remotes = [connect(), connect(), connect()] as const
  const [a, b, c] = [remotes[0].client, remotes[1].client, remotes[2].client]
  await fleet.until(Promise.all([a, b, c].map((client) => client.sync())))
  const line = async (): Promise<string[]> => {
    const found = await fleet.until(coord.getChildren('/q/line').catch(ignoring('COORD_NO_NODE')))
    return (found?.children ?? []).sort((x, y) => x.slice(-10).localeCompare(y.slice(-10)))
  }
  return { fleet, coord, remotes, a, b, c, line, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
}
const test = testWith(() => start())

for (const [kind, { put, take }] of Object.entries(kinds))
  describe(`the take operation on a ${kind}`, () => {
    const request = (more: Partial<DecisionRequest<'take'>>): DecisionRequest<'take'> => ({
      ...{ of: 'take', isChannel: kind === 'channel', id: 'a'.repeat(32) },
      ...{ containersAfter: 0, hasMovedDue: true, passed: [], ...more },
    })

    test('lets polling consumers of several processes take a burst together @slow', async ({ fleet, ...world }) => {
      let taken = 0
      const poll = async (client: Recipes): Promise<void> => {
        while ((await take(client, { timeoutMs: 300 }).catch(() => undefined)) === undefined);
        taken += 1
      }
      for (const index of range(60)) {
        void poll(index % 2 === 0 ? world.a : world.b)
        await fleet.advance(5)
      }
      await fleet.advance(500)
      for (const value of range(60)) void put(world.coord, value)
      // One item per commit would take 120 ms.
      await fleet.advance(40)
      assert.equal(taken, 60)
    })

    it('serves a call whose timeout is shorter than a commit, if a producer was first', async () => {
      await using world = await start({}, { durable: true, syncMs: 30 })
      const { fleet, coord, a } = world
      const values: unknown[] = []
      for (const value of range(3)) {
        put(coord, value).catch(() => {})
        await fleet.advance(200)
        // A queue's item reaches the call that follows the one that has claimed it.
        for (let tries = kind === 'queue' ? 5 : 1; tries > 0 && values.length === value; tries -= 1)
          await fleet.until(take(a, { timeoutMs: 25 }).then((taken) => values.push(taken), ignoring('COORD_TIMEOUT')))
        await fleet.advance(200)
      }
      assert.deepEqual(values, range(3))
    })

    test('serves consumers with and without the operation in turn', async ({ fleet, coord, a, b, c }) => {
      const takes: Promise<unknown>[] = []
      for (const [index, client] of [a, b, a, c, b, a].entries()) {
        using _ = index % 2 === 0 ? undefined : withoutCommands()
        takes.push(take(client))
        await fleet.advance(20)
      }
      for (const value of range(6)) await fleet.until(put(coord, value)).then(() => fleet.advance(30))
      assert.deepEqual(await fleet.until(Promise.all(takes)), range(6))
    })

    test('waits through an outage that has begun unnoticed', async ({ fleet, coord, remotes, a, line }) => {
      fleet.isolate(remotes[0])
      const taken = take(a)
      await fleet.advance(2000)
      fleet.world.network.heal()
      assert.equal((await fleet.until(Promise.all([taken, put(coord, 7)])))[0], 7)
      await fleet.advance(100)
      assert.deepEqual(await line(), [])
    })

    test('leaves no waiter if its answer is lost', async ({ fleet, remotes, a, line }) => {
      const failed = assert.rejects(take(a, { timeoutMs: 1000 }), { code: 'COORD_TIMEOUT' })
      // A channel's consumer looks for a value before it joins.
      await fleet.advance(kind === 'channel' ? 3.5 : 1.5)
      fleet.isolate(remotes[0])
      await fleet.until(failed)
      assert.equal((await line()).length, 1)
      fleet.world.network.heal()
      await fleet.advance(10_000)
      assert.deepEqual(await line(), [])
    })

    for (const [situation, patient, count, outcome] of [
      ['passes the turn of a waiter that gives up to a later one', undefined, 9, 'taken'],
      ['passes no waiter without a limit', 3, 9, 'empty'],
      ['passes no turn in a short wait queue', undefined, 8, 'empty'],
    ] as const)
      test(situation, async ({ fleet, coord, a, line }) => {
        const { session } = contextOf(a)
        for (const index of range(count)) {
          const data = new TextEncoder().encode(index === patient ? '{}' : '{"hasLimit":true}')
          await fleet.until(session.decide('/q', request({ data })))
        }
        put(coord, 1).catch(() => {})
        await fleet.advance(10)
        const [first, second, , , fifth, sixth] = await line()
        const early = await fleet.until(session.decide('/q', request({ leaver: second, waiter: sixth })))
        const due = await fleet.until(session.decide('/q', request({ leaver: first, waiter: fifth })))
        assert.deepEqual([early.outcome, due.outcome], ['empty', outcome])
        assert.equal((await line()).length, count - (outcome === 'taken' ? 3 : 2))
      })

    test('changes and reveals nothing without permission', async ({ fleet, coord, a }) => {
      put(coord, 1).catch(() => {})
      await fleet.advance(10)
      const folder = kind === 'queue' ? '/q/items' : '/q/offers'
      const [name] = (await fleet.until(coord.getChildren(folder))).children
      for (const path of [folder, `${folder}/${name}`]) {
        await fleet.until(coord.setAcl(path, anyone('cdwa')))
        const answer = await fleet.until(contextOf(a).session.decide('/q', request({ data: Uint8Array.of(49) })))
        assert.deepEqual([answer.outcome, answer.free, answer.value], ['declined', 0, undefined])
        await fleet.until(coord.setAcl(path, anyone('cdrwa')))
      }
      assert.deepEqual(await fleet.until(a.getEphemerals('/q')), [])
    })

    it('is not sent to an ensemble at level 12', async () => {
      await using world = await start({ compatibleWith: '0.14.0' })
      const { fleet, coord, a } = world
      await assert.rejects(fleet.until(contextOf(a).session.decide('/q', request({}))), { code: 'COORD_UNIMPLEMENTED' })
      const taken = take(a)
      await fleet.advance(20)
      assert.equal((await fleet.until(Promise.all([taken, put(coord, 7)])))[0], 7)
    })

    it('drains a member whose budget is used up @slow', async () => {
      await using world = await start({ memoryBudget: 2 ** 21 })
      const { fleet, coord, a } = world
      for (const value of range(3)) void put(coord, value)
      for (const index of range(5))
        await fleet.until(coord.create(`/ballast-${index}`, 'x'.repeat(900_000), { mode: 'ephemeral' }))
      await assert.rejects(fleet.until(coord.create('/more', 1)), { code: 'COORD_QUOTA_EXCEEDED' })
      assert.equal((await fleet.until(contextOf(a).session.decide('/q', request({})))).outcome, 'taken')
      assert.deepEqual([await fleet.until(take(a)), await fleet.until(take(a))], [1, 2])
    })

    it('leaves a backup that this release and 0.14.0 restore and serve @slow', async () => {
      using folder = new TempFolder()
      {
        await using coord = await joinEnsemble(json)
        await Promise.all([take(coord), put(coord, 1)])
        take(coord).catch(() => {})
        while (!(await coord.exists('/q/line'))?.numChildren) await coord.sync()
        await coord.exportSnapshot(folder.at('backup'))
      }
      for (const join of [joinEnsemble, (await released('0.14.0')).joinEnsemble]) {
        await using restored = await join({ restoreFrom: folder.at('backup'), storage: 'memory', ...json })
        assert.equal((await Promise.all([take(restored), put(restored, 2)]))[0], 2)
      }
    })

    for (const hasArchive of [true, false])
      it(`serves in a replaced ensemble ${hasArchive ? 'with' : 'without'} an archive @slow`, async () => {
        await using replicas = new ArchivedReplicas({ join: json })
        if (!hasArchive) replicas.objects = undefined
        const all = await replicas.three()
        await replicas.until(Promise.all([take(all[0].coord), put(all[1].coord, 1)]))
        for (const { coord } of all) take(coord).catch(() => {})
        await replicas.advance(100)
        if (hasArchive) await confirm(replicas, all[0], '/archived')
        const survivors = hasArchive ? [] : [all[2]]
        replicas.crash(...all.filter((replica) => !survivors.includes(replica)))
        const { coord } = await replicas.join()
        const taken = take(coord)
        await replicas.advance(100)
        // The survivor's consumer waits again, and gets one of the values.
        for (const value of range(1 + survivors.length)) await replicas.until(put(coord, value))
        assert.ok([0, 1].includes((await replicas.until(taken)) as number))
      })
  })

describe('a waiting consumer of a queue', () => {
  test("gets an item that another program's claim hides from the operation", async ({ fleet, coord, a }) => {
    await fleet.until(coord.create('/q/taken/README', 0, { parents: true }))
    const taken = kinds.queue.take(a)
    await fleet.advance(20)
    await fleet.until(kinds.queue.put(coord, 7))
    assert.equal(await fleet.until(taken), 7)
  })

  test('gets the first delayed item of a queue that it has watched before', async ({ fleet, coord, a }) => {
    for (const delayMs of [0, 200, 0, 200]) {
      const taken = kinds.queue.take(a)
      await fleet.advance(20)
      await fleet.until(coord.queue('/q').put(delayMs, { delayMs }))
      assert.equal(await fleet.until(taken), delayMs)
    }
    await fleet.advance(1100)
    assert.equal(coord.hosting.watchCount, 0)
  })
})
