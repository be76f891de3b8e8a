/** In an ensemble, the state machine chooses a consumer's item. */

import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { canDecide } from '../../../lib/api/feature-level.ts'
import { ignoring } from '../../../lib/base/errors.ts'
import { passedMax } from '../../../lib/core/queues/protocol.ts'
import type { Client, Coord } from '../../../lib/index.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import type { AuditRecord } from '../../../lib/runtime/sessions/audit-trail.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { testWith } from '../../support/with-fixture.ts'
import { withoutCommands } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]
const claim = { of: 'claim', nonce: Uint8Array.of(49), hasMovedDue: false, passed: [] } as const

async function start() {
  const join = { valueEncoding: 'json' } as const
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 5, max: 5 }, join })
  const coord = fleet.machine.coord as Coord<number>
  const remotes = range(4).map(() => fleet.connect<number>({ valueEncoding: 'json' }))
  const clients = remotes.map(({ client }) => client)
  await fleet.until(Promise.all(clients.map((client) => client.sync())))
  const zxid = async (): Promise<bigint> => (await fleet.until(coord.setData('/', 0))).mzxid
  return {
    fleet,
    coord,
    remotes,
    clients,
    client: clients[0] as Client<number>,
    fill: (count: number) => fleet.until(Promise.all(range(count).map((value) => coord.queue('/q').put(value)))),
    /** Counts the log entries that `work` causes. */
    entriesOf: async (work: () => Promise<unknown>): Promise<number> => {
      const before = await zxid()
      await fleet.until(work())
      return Number((await zxid()) - before) - 1
    },
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
  }
}

describe('the claim operation', () => {
  const test = testWith(start)

  for (const kind of ['queue', 'priorityQueue'] as const)
    test(`lets the consumers of a ${kind} share a backlog without a lost race`, async (world) => {
      await world.fleet.until(Promise.all(range(80).map((value) => world.coord[kind]('/q').put(value))))
      const values: number[] = []
      const consume = async (client: Client<number>): Promise<void> => {
        for (const _ of range(10)) {
          const item = await client[kind]('/q').take()
          values.push(item.value)
          await item.done()
        }
      }
      assert.equal(await world.entriesOf(() => Promise.all([...world.clients, ...world.clients].map(consume))), 160)
      assert.deepEqual(
        values.toSorted((a, b) => a - b),
        range(80),
      )
    })

  test("reports the loss of an item before the reply to the consumer's next call", async ({ fleet, client, fill }) => {
    await fill(1)
    const lose = async (): Promise<boolean> => {
      const item = await client.queue('/q').take()
      await client.delete(item.path)
      return item.held
    }
    assert.equal(await fleet.until(lose()), false)
  })

  test('delivers no item that was deleted while its answer was delayed', async ({
    fleet,
    coord,
    remotes,
    ...world
  }) => {
    await world.fill(4)
    await fleet.until(world.client.queue('/q').take())
    const taking = world.client.queue('/q').take()
    await fleet.advance(3)
    fleet.isolate(remotes[0] as (typeof remotes)[number])
    await fleet.advance(500)
    assert.ok(await fleet.until(coord.exists('/q/taken/i-0000000001')))
    await fleet.until(coord.delete('/q/items/i-0000000001', { recursive: true }))
    fleet.world.network.heal()
    assert.equal((await fleet.until(taking)).value, 2)
  })

  test('finds a released item among many that are held', async ({ fleet, client, coord, fill }) => {
    await fill(300)
    const held = await fleet.until(Promise.all(range(290).map(() => coord.queue('/q').take())))
    await fleet.until(Promise.all([held[257]?.release(), held[31]?.release()]))
    const values: unknown[] = []
    for (const _ of range(3)) values.push((await fleet.until(client.queue('/q').take())).value)
    assert.deepEqual(values, [31, 257, 290])
  })

  test('keeps the order after an operator has deleted a held item', async ({ fleet, client, coord, fill }) => {
    await fill(9)
    const held = await fleet.until(Promise.all(range(5).map(() => client.queue('/q').take())))
    await fleet.until(coord.delete('/q/items/i-0000000000', { recursive: true }))
    await fleet.until(Promise.resolve(held[1]?.release()))
    assert.ok((await fleet.until(coord.getChildren('/q/taken'))).children.includes('i-0000000000'))
    assert.equal((await fleet.until(client.queue('/q').take())).value, 1)
  })

  test("keeps the order and its cost beside another program's claim", async ({ fleet, client, coord, ...world }) => {
    await world.fill(50)
    await fleet.until(coord.create('/q/taken/README', 0, { parents: true }))
    const take = () => client.queue('/q').take()
    const held = await fleet.until(Promise.all(range(20).map(take)))
    assert.equal(await world.entriesOf(take), 1)
    await fleet.until(Promise.resolve(held[0]?.release()))
    assert.equal((await fleet.until(take())).value, 0)
  })

  test('writes nothing for an empty queue', async ({ fleet, client, fill, entriesOf }) => {
    await fill(2)
    for (const _ of range(2)) await fleet.until(client.queue('/q').take())
    assert.equal(await entriesOf(async () => assert.equal(await client.queue('/q').tryTake(), undefined)), 0)
  })

  test('leaves an item for each waiting consumer', async ({ fleet, client, coord, fill }) => {
    await fill(3)
    await fleet.until(client.queue('/q').take())
    const waiter = { mode: 'ephemeral-sequential', parents: true } as const
    for (const _ of range(2)) await fleet.until(coord.create(`/q/line/${'a'.repeat(32)}-`, 0, waiter))
    await assert.rejects(fleet.until(client.queue('/q').take({ timeoutMs: 1000 })), { code: 'COORD_TIMEOUT' })
    assert.equal((await fleet.until(client.queue('/q').tryTake()))?.value, 1)
  })

  test('delivers a delayed item first once it is due, and ignores it before', async ({ fleet, client, fill }) => {
    await fill(5)
    const queue = client.queue('/q')
    await fleet.until(queue.put(99, { delayMs: 1000 }))
    await fleet.until(queue.take())
    const since = fleet.now
    assert.equal((await fleet.until(queue.take())).value, 1)
    assert.equal(Math.round((fleet.now - since) / 10), 1)
    await fleet.advance(1000)
    assert.equal((await fleet.until(queue.take())).value, 99)
  })

  test("passes other programs' nodes", async ({ fleet, client, coord, fill }) => {
    await fill(3)
    for (const path of ['/q/items/README', '/q/items/i-0000000000/note', '/q/taken/a', '/q/taken/b', '/q/taken/c'])
      await fleet.until(coord.create(path, 0, { parents: true }))
    const values: unknown[] = []
    for (const _ of range(3)) values.push((await fleet.until(client.queue('/q').tryTake()))?.value)
    assert.deepEqual(values, [1, 2, undefined])
  })

  for (const [path, permissions] of [
    ['/q/items', 'cdwa'],
    ['/q/taken', 'cdwa'],
    ['/q/taken', 'drwa'],
    ['/q/items/i-0000000001', 'cdwa'],
    ['/q/items/i-0000000001', 'drwa'],
  ] as const)
    test(`claims nothing with only ${permissions} on ${path}`, async ({ fleet, client, coord, fill }) => {
      await fill(3)
      await fleet.until(client.queue('/q').take())
      await fleet.until(coord.setAcl(path, anyone(permissions)))
      const answer = await fleet.until(contextOf(client).session.decide('/q', claim))
      assert.deepEqual([answer.isDeclined, answer.name], [true, undefined])
      await assert.rejects(fleet.until(client.queue('/q').take()), { code: 'COORD_NO_AUTH' })
      assert.equal((await fleet.until(client.getEphemerals('/q'))).length, 2)
    })

  test("gives the claim the recipe's ACL, or else that of its parent", async ({ fleet, client, coord }) => {
    const acl = [{ scheme: 'auth', id: '', permissions: 'cdrwa' }]
    await fleet.until(client.addAuth('digest', 'shop:secret'))
    await fleet.until(client.create('/protected', 0, { acl }))
    for (const queue of [client.queue('/protected/q'), client.queue('/q', { acl })]) {
      await fleet.until(queue.put(1))
      const { path } = await fleet.until(queue.take())
      for (const marker of [path, path.replace(/items\/(.*)\/taken$/, 'taken/$1'), path.replace(/items.*/, 'taken')])
        await assert.rejects(fleet.until(coord.setData(marker, 1)), { code: 'COORD_NO_AUTH' })
    }
  })

  test('drains a queue that is at its hard quota', async ({ fleet, client, coord, fill, entriesOf }) => {
    await fill(3)
    await fleet.until(coord.setQuota('/q', { hardCount: 1, hardBytes: 1 }))
    const large = await fleet.until(contextOf(client).session.decide('/q', { ...claim, nonce: new Uint8Array(99) }))
    assert.equal(large.isDeclined, true)
    assert.equal(
      await entriesOf(() => Promise.all(range(3).map(async () => (await client.queue('/q').take()).done()))),
      6,
    )
  })

  test("obeys a remote client's grant", async ({ fleet, fill }) => {
    await fill(1)
    for (const grant of [
      { root: '', access: 'read', identities: [] },
      { root: '/q/items', access: 'write', identities: [] },
    ] as const) {
      await fleet.until(fleet.offer(grant))
      const { session } = contextOf(fleet.connect({ grant }).client)
      await assert.rejects(fleet.until(session.decide('/q', claim)), { code: 'COORD_NO_AUTH' })
    }
  })

  test('deletes no waiter without permission, and none outside its queue', async ({ fleet, client, coord, fill }) => {
    await fill(1)
    await fleet.until(coord.create('/outside', 0))
    await fleet.until(coord.create('/q/line/w', 0, { mode: 'ephemeral', parents: true }))
    await fleet.until(coord.setAcl('/q/line', anyone('cr')))
    for (const waiter of ['w', '../../outside', '', '\0']) {
      const answer = await fleet.until(contextOf(client).session.decide('/q', { ...claim, waiter }))
      assert.equal(answer.isDeclined, true)
    }
    for (const path of ['/outside', '/q/line/w']) assert.ok(await fleet.until(coord.exists(path)))
    assert.deepEqual(await fleet.until(client.getEphemerals('/q')), [])
  })

  test('declines to pass too many items', async ({ fleet, client, fill }) => {
    await fill(1)
    const passed = range(passedMax + 1).map(String)
    assert.equal((await fleet.until(contextOf(client).session.decide('/q', { ...claim, passed }))).isDeclined, true)
  })

  test('is audited as its transaction', async ({ fleet, client, fill }) => {
    await fill(1)
    const records: unknown[] = []
    const note = (record: unknown): unknown => records.push((record as AuditRecord).operations)
    subscribe('embedded-coord:write', note)
    await fleet.until(client.queue('/q').take()).finally(() => unsubscribe('embedded-coord:write', note))
    const paths = ['/q/items/i-0000000000/taken', '/q/taken/i-0000000000']
    assert.deepEqual(records, [paths.map((path) => ({ type: 'create', path, mode: 'ephemeral' }))])
  })

  it('drains a queue that has used up the memory budget @slow', async () => {
    const join = { valueEncoding: 'json', memoryBudget: 2 ** 21 } as const
    await using fleet = await VirtualFleet.start({ members: 1, join })
    const coord = fleet.machine.coord as Coord
    await fleet.until(Promise.all(range(5).map((value) => coord.queue('/q').put(value))))
    for (const index of range(5))
      await fleet.until(coord.create(`/ballast-${index}`, 'x'.repeat(900_000), { mode: 'ephemeral' }))
    await assert.rejects(fleet.until(coord.queue('/q').put(5)), { code: 'COORD_QUOTA_EXCEEDED' })
    const { name } = await fleet.until(contextOf(coord).session.decide('/q', claim))
    assert.equal(name, 'i-0000000000')
    for (const _ of range(4))
      await fleet.until(
        coord
          .queue('/q')
          .take()
          .then((item) => item.done()),
      )
  })

  test('withdraws only its own claim after an unknown outcome', async ({ fleet, coord, fill }) => {
    await fill(5)
    const remote = fleet.connect<number>({ valueEncoding: 'json', requestTimeoutMs: 500, sessionTimeoutMs: 30_000 })
    await fleet.until(remote.client.sync())
    const queue = remote.client.queue('/q')
    const held = await fleet.until(queue.take())
    const failed = Promise.allSettled([queue.tryTake(), queue.tryTake()])
    await fleet.advance(3)
    fleet.isolate(remote)
    assert.deepEqual(
      (await fleet.until(failed)).map(({ status }) => status),
      ['rejected', 'rejected'],
    )
    assert.equal((await fleet.until(coord.getChildren('/q/taken'))).children.length, 3)
    fleet.world.network.heal()
    await fleet.advance(10_000)
    const next = await fleet.until(coord.queue('/q').take())
    assert.deepEqual([held.held, next.value, next.attempt, next.failures], [true, 1, 2, 0])
    assert.equal((await fleet.until(coord.getChildren('/q/taken'))).children.length, 2)
  })
})

describe('running consumers @slow', () => {
  for (const seed of seedsToRun(4))
    it(`finish each item once through partitions and a switch to commands (seed ${seed})`, async () => {
      using plainWrites = withoutCommands()
      await using fleet = await VirtualFleet.start({ seed, durable: true, delayMs: { min: 1, max: 8 } })
      const random = new Random(seed, 'faults')
      const options = { valueEncoding: 'json', requestTimeoutMs: 400, sessionTimeoutMs: 60_000 } as const
      const remotes = range(3).map(() => fleet.connect<number>(options))
      const { client: producer } = fleet.connect<number>({ valueEncoding: 'json' })
      const count = 400
      await fleet.until(Promise.all(range(count).map((value) => producer.queue('/q').put(value))))
      const done: { readonly value: number; readonly isCommand: boolean }[] = []
      const consume = async ({ client }: (typeof remotes)[number]): Promise<void> => {
        while (done.length < count) {
          const item = await client
            .queue('/q')
            .take({ timeoutMs: random.pick([20, 1000]) })
            .catch(ignoring('COORD_TIMEOUT'))
          if (item === undefined) continue
          await fleet.sleep(random.between(0, 1000))
          await item.done()
          done.push({ value: item.value, isCommand: canDecide(contextOf(client).session) })
        }
      }
      const consumed = Promise.all([...remotes, ...remotes].map(consume))
      const disturb = async (): Promise<void> => {
        for (const _ of range(4)) {
          await fleet.advance(random.between(300, 900))
          if (random.chance(0.5)) fleet.isolate(random.pick(remotes))
          else fleet.separate(random.pick(fleet.machines))
          await fleet.advance(random.between(100, 1500))
          fleet.cut(random.pick(remotes))
          fleet.world.network.heal()
        }
      }
      await disturb()
      plainWrites[Symbol.dispose]()
      for (const machine of fleet.machines) {
        fleet.crash(machine)
        await fleet.until(fleet.startMember(machine))
        await fleet.advance(1000)
      }
      await disturb()
      await disturb()
      // No session has ended, so a claim that was left behind would keep its item from being done.
      await fleet.until(consumed)
      assert.deepEqual(
        done.map(({ value }) => value).toSorted((a, b) => a - b),
        range(count),
      )
      assert.deepEqual([done[0]?.isCommand, done[count - 100]?.isCommand], [false, true])
    })
})
