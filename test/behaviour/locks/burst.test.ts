/** Leases and locks that a session requests together, on several paths. */
import assert from 'node:assert/strict'
import { type Client, type Coord, type Lock, OPEN_ACL, type Session } from '../../../lib/index.ts'
import { semaphore } from '../../../lib/recipes/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const test = testWith(async () => {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 5, max: 5 } })
  const { client } = fleet.connect<unknown>()
  await fleet.until(client.sync())
  const coord = fleet.machine.coord as Coord
  return { fleet, client, coord, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
})

const lease = (caller: Client, path: string, permits = 1): Promise<Lock> => caller.semaphore(path, permits).acquire()

const tasks: Record<string, (caller: Client, at: string) => Promise<Lock>[]> = {
  'two semaphores': (c, at) => [lease(c, `${at}/a`), lease(c, `${at}/b`)],
  'semaphores with different ACLs': (c, at) => [
    lease(c, `${at}/a`),
    c.semaphore(`${at}/b`, 1, { acl: OPEN_ACL }).acquire(),
  ],
  'several leases of a second semaphore': (c, at) => [lease(c, `${at}/a`), ...[1, 2].map(() => lease(c, `${at}/b`, 3))],
  'a semaphore and a lock': (c, at) => [lease(c, `${at}/a`), c.lock(`${at}/b`)],
  'a lock and a semaphore': (c, at) => [c.lock(`${at}/b`), lease(c, `${at}/a`)],
  'a lock and most of a large semaphore': (c, at) => [
    c.lock(`${at}/b`),
    ...Array.from({ length: 9 }, () => lease(c, `${at}/c`, 16)),
  ],
}

describe('a distant and a near process both finish if each requests', () => {
  for (const [title, request] of Object.entries(tasks))
    test(title, async ({ fleet, client, coord }) => {
      const run = async (afterMs: number, take: () => Promise<Lock>[]): Promise<void> => {
        await fleet.sleep(afterMs)
        const all = await Promise.all(take())
        await fleet.sleep(20)
        await Promise.all(all.map((held) => held.release()))
      }
      for (const [name, third] of Object.entries({ client, coord }))
        for (let afterMs = 3; afterMs < 45; afterMs += 5) {
          const at = `/${name}-${afterMs}`
          const runs = [
            // This call is still trying, or holds its lease, when the others begin.
            run(third === client ? 0 : 12, () => [lease(third, `${at}/a`)]),
            run(1, () => request(client, at)),
            run(afterMs, () => request(coord, at)),
          ]
          await fleet.until(Promise.all(runs), 2000)
        }
      assert.deepEqual(await fleet.until(Promise.all([client.getEphemerals(), coord.getEphemerals()])), [[], []])
    })
})

describe('two sessions of one member both finish if they request, in the same tick,', () => {
  for (const [title, permits, ...requests] of [
    ['most of one semaphore each', 4, ['/a', '/a', '/a'], ['/a', '/a', '/a']],
    ['two semaphores in opposite orders', 1, ['/a', '/b'], ['/b', '/a']],
  ] as const)
    test(title, async ({ fleet, coord }) => {
      const sessions = await fleet.until(Promise.all([coord.openSession(), coord.openSession()]))
      const run = async (session: Session, paths: readonly string[]): Promise<void> => {
        const leases = await Promise.all(paths.map((path) => semaphore(session, path, permits).acquire()))
        await fleet.sleep(20)
        await Promise.all(leases.map((held) => held.release()))
      }
      // The calls of the first round try to take their leases at once, and those of the second join without trying.
      for (let round = 0; round < 2; round += 1) {
        const earlier = await fleet.until(Promise.all(requests[0].map((path) => lease(coord, path, permits))))
        const runs = [run(sessions[0], requests[0]), run(sessions[1], requests[1])]
        await fleet.advance(50)
        await fleet.until(Promise.all([...runs, ...earlier.map((held) => held.release())]), 2000)
      }
      assert.deepEqual(await fleet.until(Promise.all(sessions.map((session) => session.getEphemerals()))), [[], []])
    })
})

describe('calls that are made together', () => {
  test('do not queue if each semaphore has room', async ({ fleet, client, coord }) => {
    await fleet.until(Promise.all([lease(client, '/a'), lease(client, '/b', 2), lease(client, '/b', 2)]))
    assert.deepEqual([await coord.exists('/a/line'), await coord.exists('/b/line')], [undefined, undefined])
  })

  for (const [permits, isGranted] of [
    [1, false],
    [2, true],
  ] as const)
    test(`${isGranted ? 'let' : 'do not let'} tryAcquire pass while they queue for one of ${permits} permits`, async ({
      fleet,
      client,
      coord,
    }) => {
      const both = Promise.all([client.lock('/l'), lease(client, '/a', permits)])
      await fleet.advance(6)
      assert.equal((await coord.exists('/a/line'))?.numChildren, 1)
      assert.equal((await fleet.until(coord.semaphore('/a', permits).tryAcquire())) !== undefined, isGranted)
      await fleet.until(both)
    })

  for (const [permits, queues] of [
    [15, true],
    [16, false],
  ] as const)
    test(`${queues ? 'queue' : 'do not queue'} for ${permits} permits beside a lock`, async ({
      fleet,
      client,
      coord,
    }) => {
      await fleet.until(Promise.all([client.lock('/l'), lease(client, '/a', permits)]))
      assert.equal((await coord.exists('/a/line')) !== undefined, queues)
    })

  test('do not wait for a call whose resource is taken', async ({ fleet, client, coord }) => {
    await fleet.until(Promise.all([lease(coord, '/full'), coord.lock('/l')]))
    for (const blocked of [() => lease(client, '/full'), () => client.lock('/l')]) {
      blocked().catch(() => {})
      assert.ok((await fleet.until(lease(client, '/free', 2), 200)).held)
    }
  })

  test('are aborted separately, and leave no node', async ({ fleet, client }) => {
    // A lease takes one round trip of 10 ms.
    for (let afterMs = 1; afterMs < 10; afterMs += 2) {
      const aborted = codeOf(client.semaphore('/a', 1).acquire({ timeoutMs: afterMs }))
      const [code, held] = await fleet.until(Promise.all([aborted, lease(client, '/b')]))
      await fleet.advance(100)
      assert.deepEqual([code, await fleet.until(client.getEphemerals())], ['COORD_TIMEOUT', [held.path]])
      await fleet.until(held.release())
    }
  })

  test('do not overtake earlier calls of their session', async ({ fleet, client }) => {
    for (const gapMs of [1, 6, 9]) {
      const seen: unknown[] = []
      const use = async (index: number): Promise<void> => {
        await using _lease = await lease(client, `/${gapMs}`)
        seen.push(index)
      }
      const calls = []
      for (const index of [0, 1]) {
        calls.push(use(index))
        await fleet.advance(gapMs)
      }
      await fleet.until(Promise.all([...calls, use(2), client.withLock('/l', () => {})]))
      assert.deepEqual(seen, [0, 1, 2])
    }
  })
})
