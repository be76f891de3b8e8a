/** From feature level 12, the state machine grants a semaphore's leases. */

import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { canDecide } from '../../../lib/api/feature-level.ts'
import { ignoring } from '../../../lib/base/errors.ts'
import type { WriteRequest } from '../../../lib/core/tree/operation.ts'
import type { Client, Coord } from '../../../lib/index.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { createsEphemeral } from '../../../lib/runtime/grace/client-holders.ts'
import type { AuditRecord } from '../../../lib/runtime/sessions/audit-trail.ts'
import { belowRoot } from '../../../lib/runtime/sessions/client-root.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { testWith } from '../../support/with-fixture.ts'
import { withoutCommands } from '../../support/without-commands.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const anyone = (permissions: string) => [{ scheme: 'world', id: 'anyone', permissions }]
/** The operation declines while this node exists, because it is named like a lock's. */
const note = '/s/note-0000000001'
const request = { of: 'lease', id: 'f'.repeat(32), data: Uint8Array.of(49), permits: 2, containersAfter: 0 } as const

async function start() {
  const join = { valueEncoding: 'json' } as const
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 5, max: 5 }, join })
  const coord = fleet.machine.coord as Coord<number>
  const sent = { calls: 0 }
  const connect = (): Client<number> =>
    fleet.connect<number>({
      valueEncoding: 'json',
      misspeak: (frame) => {
        sent.calls += frame.calls.length
        return frame
      },
    }).client
  const clients = [connect(), connect(), connect(), connect()] as const
  await fleet.until(Promise.all(clients.map((client) => client.sync())))
  const zxid = async (): Promise<bigint> => (await fleet.until(coord.setData('/', 0))).mzxid
  return {
    fleet,
    coord,
    clients,
    client: clients[0],
    costOf: async (work: () => Promise<unknown>): Promise<{ entries: number; calls: number }> => {
      const [before, calls] = [await zxid(), sent.calls]
      await fleet.until(work())
      return { calls: sent.calls - calls, entries: Number((await zxid()) - before) - 1 }
    },
    decide: (more: object = {}, path = '/s') =>
      fleet.until(contextOf(clients[0]).session.decide(path, { ...request, ...more })),
    childrenOf: async (path: string) => (await fleet.until(coord.getChildren(path))).children,
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
  }
}

describe('the lease operation', () => {
  const test = testWith(start)

  test('takes one entry and one call per free permit', async ({ client, costOf }) => {
    const acquire = () => Promise.all(range(10).map(() => client.semaphore('/pools/new', 10).acquire()))
    assert.deepEqual(await costOf(acquire), { entries: 10, calls: 10 })
  })

  test('takes about three entries and few reads per contended lease', async ({ clients, costOf }) => {
    const use = async (client: Client<number>): Promise<void> => {
      for (const _ of range(20)) await (await client.semaphore('/s', 4).acquire()).release()
    }
    const { entries, calls } = await costOf(() => Promise.all([...clients, ...clients, ...clients].map(use)))
    assert.ok(entries < 3.5 * 240 && calls < 9 * 240, `${entries} entries and ${calls} calls`)
  })

  test('obeys the stored size, and ignores other data', async ({ fleet, coord, decide }) => {
    await fleet.until(coord.semaphore('/s', 2).resize(7))
    assert.equal((await decide({ reserved: 7 })).free, 7)
    for (const value of [null, 5, 'text', { permits: 0 }, { permits: 1.5 }, { permits: '9' }]) {
      await fleet.until(coord.setData('/s', value as never))
      assert.deepEqual(await decide({ reserved: 2 }).then(({ free, token }) => [free, token]), [2, undefined])
    }
  })

  test('lets no later node of the sequence come before its lease', async ({ fleet, coord, client, childrenOf }) => {
    const earlier = await fleet.until(coord.semaphore('/s', 2).acquire())
    const { path } = await fleet.until(client.semaphore('/s', 2).acquire())
    await fleet.until(earlier.release())
    // Callers now validate their own leases.
    await fleet.until(coord.create(note, 0))
    const tried = await fleet.until(Promise.all(range(3).map(() => coord.semaphore('/s', 2).tryAcquire())))
    const paths = [path, ...tried.flatMap((lease) => lease?.path ?? [])]
    assert.deepEqual((await childrenOf('/s/leases')).map((name) => `/s/leases/${name}`).sort(), paths.sort())
    assert.equal(paths.length, 2)
  })

  test('hides no holder that validated its lease before the semaphore grew', async ({ fleet, coord }) => {
    await fleet.until(coord.create(note, 0, { parents: true }))
    await fleet.until(
      coord
        .semaphore('/s', 1)
        .acquire()
        .then((lease) => lease.release()),
    )
    await fleet.until(coord.semaphore('/s', 1).acquire())
    await fleet.until(coord.delete(note))
    await fleet.until(coord.semaphore('/s', 2).acquire())
    assert.equal((await fleet.until(coord.lockStatus('/s'))).holders.length, 2)
  })

  test('keeps a permit for each earlier waiter, and passes no other size', async ({ fleet, coord, ...world }) => {
    const join = async (tag: string): Promise<string> => {
      const options = { mode: 'ephemeral-sequential', parents: true } as const
      return (await fleet.until(coord.create(`/s/line/${tag.padEnd(32, 'a')}-`, 0, options))).slice('/s/line/'.length)
    }
    const [first, second, third] = [await join('00000002'), await join('00000002'), await join('00000002')]
    for (const waiter of [undefined, third]) assert.equal((await world.decide({ waiter })).token, undefined)
    assert.equal((await world.decide({ waiter: second, permits: 9 })).token, undefined)
    assert.notEqual((await world.decide({ waiter: second })).token, undefined)
    assert.deepEqual(await world.childrenOf('/s/line'), [first, third])
  })

  for (const [path, permissions] of [
    ['/s', 'cdwa'],
    ['/s/line', 'cdwa'],
    ['/s/leases', 'cdwa'],
    ['/s/leases', 'rdwa'],
  ] as const)
    test(`declines with only ${permissions} on ${path}`, async ({ fleet, coord, client, decide }) => {
      for (const folder of ['/s/line', '/s/leases']) await fleet.until(coord.create(folder, 0, { parents: true }))
      await fleet.until(coord.setAcl(path, anyone(permissions)))
      assert.deepEqual(await decide().then(({ isDeclined, free }) => [isDeclined, free]), [true, 0])
      await assert.rejects(fleet.until(client.semaphore('/s', 2).acquire()), { code: 'COORD_NO_AUTH' })
    })

  test('declines a bad request, and changes nothing', async ({ decide, childrenOf }) => {
    const before = await childrenOf('/')
    for (const bad of [{ id: 'a/b' }, { waiter: 'gone' }, { data: new Uint8Array(5000) }, { containersAfter: 2 }])
      assert.equal((await decide(bad)).isDeclined, true)
    assert.equal((await decide({}, '/a'.repeat(8))).isDeclined, true)
    assert.deepEqual(await childrenOf('/'), before)
  })

  test("gives the lease the recipe's ACL", async ({ fleet, client }) => {
    const { path } = await fleet.until(client.semaphore('/s', 2, { acl: anyone('cdr') }).acquire())
    assert.deepEqual(JSON.parse(JSON.stringify((await fleet.until(client.getAcl(path))).acl)), anyone('cdr'))
  })

  test('is audited as its writes', async ({ fleet, client }) => {
    const records: unknown[] = []
    const note = (record: unknown): unknown => records.push((record as AuditRecord).operations)
    subscribe('embedded-coord:write', note)
    const acquired = fleet.until(client.semaphore('/s', 2).acquire())
    const { path } = await acquired.finally(() => unsubscribe('embedded-coord:write', note))
    assert.deepEqual(records, [[{ type: 'create', path, mode: 'ephemeral' }]])
  })

  test('is withdrawn if its call is aborted in flight', async ({ fleet, client, childrenOf }) => {
    const abort = new AbortController()
    const aborted = assert.rejects(client.semaphore('/s', 2).acquire({ signal: abort.signal }), { name: 'AbortError' })
    await fleet.advance(7)
    assert.equal((await childrenOf('/s/leases')).length, 1)
    abort.abort()
    await fleet.until(aborted)
    await fleet.advance(50)
    assert.deepEqual(await childrenOf('/s/leases'), [])
  })

  it("counts for the grace period, and cannot create a confined client's root", () => {
    const operation = { type: 'decide', path: '/tenant/s', request } as const
    assert.ok(createsEphemeral({ type: 'write', operation } as WriteRequest))
    assert.deepEqual(belowRoot('/tenant', operation, { find: () => undefined }), {
      ...operation,
      request: { ...request, containersAfter: '/tenant'.length },
    })
  })
})

describe('the holders of a semaphore @slow', () => {
  for (const seed of seedsToRun(3))
    it(`keep to its permits through partitions, declines and a switch to commands (seed ${seed})`, async () => {
      using plainWrites = withoutCommands()
      await using fleet = await VirtualFleet.start({ seed, durable: true, delayMs: { min: 1, max: 8 } })
      const random = new Random(seed, 'faults')
      const options = { valueEncoding: 'json', requestTimeoutMs: 400, sessionTimeoutMs: 60_000 } as const
      const remotes = range(3).map(() => fleet.connect<number>(options))
      const { client: other } = fleet.connect<number>({ valueEncoding: 'json' })
      const permits = 1 + (seed % 3)
      let [holders, withCommands, lastToken, isOver] = [0, 0, 0n, false]
      const use = async ({ client }: (typeof remotes)[number]): Promise<void> => {
        while (!isOver) {
          const acquired = client.semaphore('/s', permits).acquire({ timeoutMs: random.pick([20, 100, 3000]) })
          const lease = await acquired.catch(ignoring('COORD_TIMEOUT'))
          if (lease !== undefined) {
            assert.ok(++holders <= permits && (permits > 1 || lease.token > lastToken))
            lastToken = lease.token
            if (canDecide(contextOf(client).session)) withCommands += 1
            await fleet.sleep(random.between(0, 40))
            holders -= 1
            await lease.release()
          }
          await fleet.sleep(random.between(0, 200))
        }
      }
      const used = Promise.all([...remotes, ...remotes, ...remotes].map(use))
      const disturb = async (): Promise<void> => {
        await fleet.until(other.create(note, 0, { parents: true }))
        await fleet.advance(random.between(100, 400))
        await fleet.until(other.delete(note))
        await fleet.advance(random.between(500, 900))
        if (random.chance(0.5)) fleet.isolate(random.pick(remotes))
        else fleet.separate(random.pick(fleet.machines))
        await fleet.advance(random.between(100, 1000))
        fleet.cut(random.pick(remotes))
        fleet.world.network.heal()
      }
      await disturb()
      plainWrites[Symbol.dispose]()
      for (const machine of fleet.machines) {
        fleet.crash(machine)
        await fleet.until(fleet.startMember(machine))
        await fleet.advance(1000)
      }
      for (const _ of range(4)) await disturb()
      isOver = true
      await fleet.until(used)
      await fleet.advance(10_000)
      for (const { client } of remotes) assert.deepEqual(await fleet.until(client.getEphemerals('/')), [])
      assert.ok(withCommands > 20, `${withCommands} leases with commands`)
    })
})
