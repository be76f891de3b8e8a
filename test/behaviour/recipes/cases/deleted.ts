/** Test cases for handles whose nodes are deleted by an operator, a cleanup or a transaction, shared by all stages. */
import assert from 'node:assert/strict'
import type { Client } from '../../../../lib/coord/client.ts'
import type { Held, Lock } from '../../../../lib/recipes/index.ts'
import { testWith } from '../../../support/with-fixture.ts'
import type { OpenStage } from '../stage.ts'
import { untilChildCount } from './conditions.ts'

/** The ways to delete a node. */
const deletions: Readonly<Record<string, (client: Client<Uint8Array>, path: string) => Promise<unknown>>> = {
  directly: (client, path) => client.delete(path),
  'together with its parent node': (client, path) =>
    client.delete(path.slice(0, path.lastIndexOf('/')), { recursive: true }),
  'in a transaction': (client, path) => client.multi([{ type: 'delete', path }]),
}

export function deletedCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 3 }), 'clients')

  for (const [how, remove] of Object.entries(deletions)) {
    test(`a lock passes to the next waiter when the holder's node is deleted ${how}`, async (stage, [a, b, c]) => {
      const first = await stage.until(a.lock('/locks/ledger'))
      const next = b.lock('/locks/ledger')
      await untilChildCount(stage, c, '/locks/ledger', 2)
      await stage.until(remove(c, first.path))
      const second = await stage.until(next)
      await stage.within(10, () => assert.deepEqual([first.held, second.held], [false, true]))
      assert.equal(first.signal.reason.code, 'COORD_LOCK_LOST')
      await stage.until(second.release())
    })
  }

  test('a semaphore lease is lost when its node is deleted', async (stage, [a, b, c]) => {
    const first = await stage.until(a.semaphore('/seats', 1).acquire())
    const next = b.semaphore('/seats', 1).acquire()
    await untilChildCount(stage, c, '/seats/line', 1)
    await stage.until(c.delete(first.path))
    const second = await stage.until(next)
    await stage.within(10, () => assert.deepEqual([first.held, second.held], [false, true]))
  })

  test('a leader whose node is deleted is replaced by the next candidate and rejoins the election', async (stage) => {
    const [a, b, c] = stage.clients
    const terms: Held[] = []
    a.singleton('mailer', (term) => void terms.push(term))
    await stage.within(100, () => assert.equal(terms.length, 1))
    b.singleton('mailer', (term) => void terms.push(term))
    for (let index = 0; index < 3; index += 1) {
      await untilChildCount(stage, c, '/singleton/mailer', 2)
      await stage.until(c.delete((terms[index] as Held).path))
      await stage.within(100, () => {
        assert.equal(terms.length, index + 2)
        assert.equal(terms.filter(({ held }) => held).length, 1)
      })
    }
  })

  test('service registrations and group memberships are recreated after a recursive delete', async (stage, [
    a,
    b,
    c,
  ]) => {
    await using registration = await stage.until(a.services.register('api', { address: '10.0.0.5', port: 80 }))
    await using membership = await stage.until(a.group('/crew').join(undefined, { name: 'ann' }))
    await using api = await stage.until(b.services.watch('api'))
    await using crew = await stage.until(b.group('/crew').watch())
    const since = membership.members[0]?.joinedZxid ?? 0n
    await stage.until(c.sync())
    for (const folder of ['/services', '/crew']) await stage.until(c.delete(folder, { recursive: true }))
    await stage.within(1000, () => {
      assert.deepEqual(
        api.instances.map(({ id }) => id),
        [registration.id],
      )
      assert.deepEqual(
        crew.members.map(({ name }) => name),
        ['ann'],
      )
      assert.ok((crew.members[0]?.joinedZxid ?? 0n) > since)
    })
  })
}

/** Test cases for waiters whose parent nodes are deleted: they keep waiting and eventually succeed. */
export function foldersCases(open: OpenStage): void {
  const test = testWith(() => open({ size: 3 }), 'clients')

  test('a semaphore still grants leases to its waiters, within its limit, after its nodes are deleted', async (stage) => {
    const leases: Lock[] = []
    const ask = async (client: Client<Uint8Array>): Promise<void> => {
      leases.push(await client.semaphore('/seats', 2).acquire())
    }
    const asking = [0, 1, 2, 3, 4, 5].map((index) => ask(stage.clients[index % 3] as Client<Uint8Array>))
    await stage.within(100, () => assert.equal(leases.length, 2))
    await untilChildCount(stage, stage.clients[0], '/seats/line', 4)
    await stage.until(stage.clients[0].delete('/seats', { recursive: true }))
    const held = (): readonly Lock[] => leases.filter((lease) => lease.held)
    for (let given = 4; given <= 6; given += 1) {
      await stage.within(1000, () => assert.deepEqual([leases.length, held().length], [given, 2]))
      await stage.until((held()[0] as Lock).release())
    }
    await stage.until(Promise.all(asking))
  })

  test("candidates rejoin and elect a new leader after the election's nodes are deleted", async (stage) => {
    let leading = 0
    const candidates = stage.clients.map((client) =>
      client.elect('/boss', {
        onElected: (term) => {
          leading += 1
          term.signal.addEventListener('abort', () => {
            leading -= 1
          })
        },
      }),
    )
    for (let round = 0; round < 3; round += 1) {
      await stage.within(1000, () => assert.equal(leading, 1))
      await stage.within(1000, async () => {
        // The parent node may not have been recreated yet.
        assert.equal((await stage.clients[0].exists('/boss'))?.numChildren, 3)
      })
      const client = stage.clients[round % 3] as (typeof stage.clients)[0]
      // This client's server may lag behind the first client's server.
      await stage.until(client.sync())
      await stage.until(client.delete('/boss', { recursive: true }))
    }
    await stage.until(Promise.all(candidates.map((candidate) => candidate.close())))
  })

  test('a double barrier still counts participants that entered before its nodes were deleted', async (stage) => {
    const [a, b, c] = stage.clients
    for (const remove of [
      () => c.delete('/migration', { recursive: true }),
      async () => {
        const { children } = await c.getChildren('/migration/round')
        await c.delete(`/migration/round/${children[0]}`)
      },
    ]) {
      const parts = [a, b, c].map((client) => client.doubleBarrier('/migration', 3))
      const entering = parts.slice(0, 2).map((part) => part.enter())
      await untilChildCount(stage, c, '/migration/round', 2)
      await stage.until(remove())
      // The participants recreate their nodes.
      await untilChildCount(stage, c, '/migration/round', 2)
      await stage.until(Promise.all([...entering, parts[2]?.enter()]))
      await stage.until(Promise.all(parts.map((part) => part.leave())))
    }
  })
}

/** Test cases for recipes that share their parent node with unrelated nodes. */
export function othersNodesCases(open: OpenStage): void {
  it('unrelated sequential nodes do not block a lock or an election', async () => {
    await using stage = await open({ size: 2 })
    const [a, b] = stage.clients
    const jobs = ['job-', 'lock-', 'x-__lock', '']
    for (const name of jobs) {
      await stage.until(a.create(`/jobs/${name}`, undefined, { mode: 'persistent-sequential', parents: true }))
    }
    for (const shared of [false, true]) {
      const held = await stage.until(a.lock('/jobs', { shared }))
      assert.equal(await stage.until(b.tryLock('/jobs')), undefined)
      await stage.until(held.release())
    }
    const tokens: (bigint | undefined)[] = []
    const candidate = b.elect('/jobs', { onElected() {}, onLeader: (leader) => tokens.push(leader?.token) })
    await stage.within(1000, () => assert.ok(candidate.isLeader && tokens.at(-1) === candidate.term?.token))
    await stage.until(candidate.close())
  })

  it('a lock respects read and write locks held by kazoo and Curator clients', async () => {
    await using stage = await open({ size: 2 })
    const [a, b] = stage.clients
    const id = 'c0ffee00c0ffee00c0ffee00c0ffee00'
    const curators = '_c_c0ffee00-c0ff-ee00-c0ff-ee00c0ffee00-'
    const writers = [`${id}__lock__`, `${curators}lock-`, `${curators}__WRIT__`]
    const readers = [`${id}__rlock__`, `${curators}__READ__`]
    for (const name of [...writers, ...readers]) {
      const path = await stage.until(b.create(`/l/${name}`, undefined, { mode: 'ephemeral-sequential', parents: true }))
      assert.equal(await stage.until(a.tryLock('/l')), undefined, name)
      const reader = await stage.until(a.tryLock('/l', { shared: true }))
      assert.equal(reader !== undefined, readers.includes(name), name)
      await stage.until(Promise.all([b.delete(path), reader?.release()]))
    }
  })

  it('unrelated nodes are not listed as group members', async () => {
    await using stage = await open({ size: 1 })
    const [a] = stage.clients
    await stage.until(a.create('/crew/settings', undefined, { parents: true }))
    const membership = await stage.until(a.group('/crew').join())
    assert.deepEqual(
      membership.members.map(({ id }) => id),
      [membership.id],
    )
    await membership.leave()
  })
}
