/** The events of a remote client's views carry their transaction's data, unless that is forbidden or too costly. */
import assert from 'node:assert/strict'
import { changesOfEvents, waitingItemsMax } from '../../../lib/api/watches/carried-changes.ts'
import { type Client, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import type { CarriedChange } from '../../../lib/ports/session-link.ts'
import { windowWeightMin } from '../../../lib/remote/protocol/weight.ts'
import { Random } from '../../../lib/testing/random.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { type FleetOptions, type RemoteOptions, VirtualFleet } from '../remote-clients/fleet.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const textOf = ({ data }: CarriedChange): string => Buffer.from(data ?? []).toString()

async function start(options: FleetOptions = {}) {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 1, max: 1 }, ...options })
  /** Connects a client, and records the types of its reads and the changes that its events carry. */
  const connect = (more?: RemoteOptions) => {
    const reads: string[] = []
    const carried: CarriedChange[] = []
    const remote = fleet.connect<string>({
      valueEncoding: 'utf8',
      misspeak: (frame) => {
        for (const call of frame.calls) if (call.kind === 'read') reads.push(call.read.type)
        return frame
      },
      misread: (frame) => {
        for (const item of frame.items) if (item.kind === 'event') carried.push(...structuredClone(item.changes ?? []))
        return frame
      },
      ...more,
    })
    return { remote, client: remote.client, reads, carried }
  }
  const writer = connect().client
  await fleet.until(writer.multi(['/c', '/c/a', '/c/b'].map((path) => ({ type: 'create', path, data: '0' }))))
  /** Waits for a write, and for the views to show it. */
  const settle = (write: Promise<unknown>) => fleet.until(write).then(() => fleet.advance(50))
  return { fleet, connect, writer, settle, [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose]() }
}

describe('the events of a remote view', () => {
  it('update caches without a read, one transaction at a time', async () => {
    await using stage = await start()
    const { fleet, writer, settle } = stage
    const { client, reads, carried } = stage.connect()
    const [tree, one] = await fleet.until(Promise.all([client.treeCache('/c'), client.cache('/c/a')]))
    const publisher = await fleet.until(writer.treeCache('/c'))
    await settle(publisher.publish({ a: 'first' }))
    const updates: string[] = []
    tree.on('update', (changes) => updates.push(changes.map(({ key, next }) => `${key}=${next}`).join()))
    reads.length = 0
    await settle(publisher.publish({ a: '1', b: undefined, c: '1' }))
    await settle(writer.delete('/c/c'))
    assert.deepEqual([updates, one.value, reads], [['a=1,b=undefined,c=1', 'c=undefined'], '1', []])
    assert.ok(carried.every(({ path, stat }) => !path.includes('/.history/') || stat === undefined))
  })

  it('update a service view without a read', async () => {
    await using stage = await start()
    const { fleet, writer, settle } = stage
    const { client, reads } = stage.connect()
    const first = await fleet.until(writer.services.register('api', { address: 'a', port: 1 }))
    const view = await fleet.until(client.services.watch('api'))
    reads.length = 0
    await settle(writer.services.register('api', { address: 'b', port: 2 }))
    await settle(first.update({ port: 3 }))
    assert.deepEqual(
      view.instances.map(({ port }) => port).sort((a, b) => Number(a) - Number(b)),
      [2, 3],
    )
    await settle(first.close())
    assert.deepEqual([view.instances.map(({ port }) => port), reads], [[2], []])
  })

  it("let the view's own client finish a write in one round trip", async () => {
    await using stage = await start({ delayMs: { min: 5, max: 5 } })
    const { fleet, writer } = stage
    const cache = await fleet.until(writer.treeCache('/c'))
    const since = fleet.now
    const shown = await fleet.until(writer.setData('/c/a', '1').then(() => cache.get('a')))
    assert.deepEqual([shown, Math.round((fleet.now - since) / 10)], ['1', 1])
  })

  it('give each cache its own bytes, and the application the same events as without a view', async () => {
    await using stage = await start()
    const { fleet, writer, settle } = stage
    // As between threads, the data arrives in a buffer of its own.
    const { client } = fleet.connect({
      misread: (frame) => {
        for (const change of frame.items.flatMap((item) => (item.kind === 'event' && item.changes) || []))
          Object.assign(change, { data: change.data && new Uint8Array(change.data) })
        return frame
      },
    })
    const events: unknown[][] = []
    await fleet.until(client.addWatch('/c/a', 'persistent', (...all) => events.push(all.map(Object.keys))))
    const [one, other] = await fleet.until(Promise.all([client.cache('/c/a'), client.cache('/c/a')]))
    await settle(writer.setData('/c/a', 'x'.repeat(20_000)))
    one.value?.fill(0)
    assert.deepEqual([other.value?.[0], events], [120, [[['type', 'path', 'zxid']]]])
  })

  it('carry no data for other watches, or once the view has closed', async () => {
    await using stage = await start()
    const { fleet, writer, settle } = stage
    const { client, carried } = stage.connect()
    await fleet.until(client.addWatch('/', 'persistent-recursive', () => {}))
    const cache = await fleet.until(client.cache('/c/a'))
    const write = (data: string) => writer.multi(['/c/b', '/c/a'].map((path) => ({ type: 'setData', path, data })))
    await settle(write('1'))
    await settle(cache.close())
    await settle(write('2'))
    assert.deepEqual(
      carried.map((change) => `${change.path}=${textOf(change)}`),
      ['/c/b=', '/c/a=1'],
    )
  })

  it('carry nothing that an ACL hides', async () => {
    await using stage = await start()
    const { fleet, writer, settle } = stage
    const { client, carried } = stage.connect()
    await fleet.until(writer.addAuth('digest', 'owner:password'))
    const cache = await fleet.until(client.treeCache('/c'))
    await settle(writer.setAcl('/c/b', CREATOR_ALL_ACL))
    await settle(
      writer.multi([
        { type: 'setData', path: '/c/a', data: 'open' },
        { type: 'setData', path: '/c/b', data: 'secret' },
        { type: 'create', path: '/c/hidden', data: 'secret', acl: CREATOR_ALL_ACL },
        { type: 'create', path: '/c/replaced', data: 'open' },
        { type: 'delete', path: '/c/replaced' },
        { type: 'create', path: '/c/replaced', data: 'secret', acl: CREATOR_ALL_ACL },
      ]),
    )
    assert.deepEqual(
      carried.map((change) => `${change.type} ${change.path}=${textOf(change)}`),
      ['changed /c/a=open', 'created /c/replaced=', 'deleted /c/replaced='],
    )
    assert.deepEqual(cache.entries(), [
      ['', '0'],
      ['a', 'open'],
      ['b', '0'],
    ])
  })

  it("carry nothing from outside a confined client's root", async () => {
    await using stage = await start()
    const { fleet, writer, settle } = stage
    const grant = { root: '/c/a', access: 'read', identities: [], address: '10.0.0.1' } as const
    await fleet.offer(grant)
    const { client, carried } = stage.connect({ grant, root: grant.root })
    const cache = await fleet.until(client.treeCache('/'))
    await settle(writer.create('/c/ab'))
    await settle(writer.multi(['/c', '/c/a', '/c/ab'].map((path) => ({ type: 'setData', path, data: '1' }))))
    assert.deepEqual([carried.map(({ path }) => path), cache.get('')], [['/c/a'], '1'])
  })

  it('leave large values to a read', async () => {
    await using stage = await start()
    const { client, carried, reads } = stage.connect()
    const cache = await stage.fleet.until(client.treeCache('/c'))
    reads.length = 0
    await stage.settle(stage.writer.setData('/c/a', 'x'.repeat(windowWeightMin)))
    assert.deepEqual([cache.get('a')?.length, carried, reads], [windowWeightMin, [], ['getData']])
  })

  it('keep at most one window of data for a client that does not answer', async () => {
    await using stage = await start()
    const { fleet, writer } = stage
    const { client, remote, carried } = stage.connect()
    const cache = await fleet.until(client.treeCache('/c'))
    fleet.isolate(remote)
    for (const index of range(50)) await fleet.until(writer.setData('/c/a', `${index}`.padEnd(10_000)))
    fleet.world.network.heal()
    await fleet.advance(2000)
    assert.deepEqual([cache.get('a')?.trim(), carried.length], ['49', 6])
  })

  it('lose their data in a client whose listeners are behind', async () => {
    await using stage = await start()
    const { fleet, writer } = stage
    const { client, carried } = stage.connect()
    const cache = await fleet.until(client.treeCache('/c'))
    const hasData: boolean[] = []
    await fleet.until(client.addWatch('/c/a', 'persistent', (event) => void hasData.push(changesOfEvents.has(event))))
    // A reply holds the events behind it back until the microtasks have run.
    const { clock } = client.session
    const afterMicrotasks = Reflect.get(clock, 'afterMicrotasks')
    const held: (() => void)[] = []
    const answered = client.exists('/c')
    await fleet.advance(1)
    Object.assign(clock, { afterMicrotasks: (run: () => void) => void held.push(run) })
    await fleet.until(answered)
    Object.assign(clock, { afterMicrotasks })
    for (const index of range(waitingItemsMax + 5)) await fleet.until(writer.setData('/c/a', `${index}`))
    await fleet.advance(10)
    assert.deepEqual([cache.get('a'), textOf(carried.at(-1) as CarriedChange)], ['0', `${waitingItemsMax + 4}`])
    for (const run of held) run()
    await fleet.advance(50)
    assert.deepEqual([cache.get('a'), hasData.at(0), hasData.at(-1)], [`${waitingItemsMax + 4}`, true, false])
  })

  for (const fault of ['a move to another member', 'a lost session'] as const)
    it(`carry data again after ${fault}`, async () => {
      await using stage = await start({ members: 3 })
      const { fleet, writer, settle } = stage
      const { client, remote, reads } = stage.connect({ sessionTimeoutMs: 4000 })
      const cache = await fleet.until(client.treeCache('/c'))
      const { id } = client.session
      if (fault === 'a lost session') fleet.isolate(remote)
      else fleet.crash(remote.asked)
      await fleet.advance(6000)
      fleet.world.network.heal()
      await fleet.advance(6000)
      assert.equal(client.session.id !== id, fault === 'a lost session')
      reads.length = 0
      await settle(writer.setData('/c/a', '1'))
      assert.deepEqual([cache.get('a'), reads], ['1', []])
    })

  for (const seed of seedsToRun(2))
    it(`show only whole transactions, in order, whichever of them carry data (seed ${seed})`, async () => {
      await using stage = await start({ members: 3, seed, delayMs: { min: 0, max: 4 } })
      const { fleet, writer } = stage
      const random = new Random(seed, 'carried changes')
      const readers = [
        stage.connect(),
        stage.connect({
          misread: (frame) => ({
            ...frame,
            items: frame.items.map((item) =>
              item.kind === 'event' && random.chance(0.3) ? { ...item, changes: undefined } : item,
            ),
          }),
        }),
      ]
      const state = new Map([
        ['', '0'],
        ['a', '0'],
        ['b', '0'],
      ])
      const describe = (entries: Iterable<[string, string]>): string =>
        Array.from(entries, ([key, value]) => `${key}=${value.trim()}`)
          .sort()
          .join()
      const states = [describe(state)]
      const shown = await fleet.until(
        Promise.all(
          readers.map(async ({ client }) => {
            const cache = await client.treeCache('/c')
            const all: string[] = []
            cache.on('update', () => all.push(describe(cache.entries())))
            return all
          }),
        ),
      )
      const writes: Promise<unknown>[] = []
      for (const step of range(80)) {
        const operations: Parameters<Client<string>['multi']>[0][number][] = []
        const data = `${step + 1}`.padEnd(random.chance(0.1) ? 40_000 : 0)
        const set = (key: string): void => {
          operations.push({ type: state.has(key) ? 'setData' : 'create', path: `/c/${key}`, data })
          state.set(key, data)
        }
        for (const _ of range(random.between(1, 4))) {
          const key = random.pick(['a', 'b', 'c', 'a/x', 'c/x'])
          if (key.length > 1 && !state.has(key[0] as string)) set(key[0] as string)
          if (!state.has(key) || state.has(`${key}/x`) || random.chance(0.5)) set(key)
          else if (state.delete(key)) operations.push({ type: 'delete', path: `/c/${key}` })
        }
        states.push(describe(state))
        writes.push(writer.multi(operations))
        if (random.chance(0.05)) fleet.cut(random.pick(readers).remote)
        if (step === 40) fleet.crash((readers[0] ?? assert.fail()).remote.asked)
        await fleet.advance(random.pick([0, 0, 2, 10, 100]))
      }
      await fleet.until(Promise.all(writes))
      await fleet.advance(3000)
      for (const all of shown) {
        let at = 0
        for (const one of all) {
          at = states.indexOf(one, at)
          assert.ok(at >= 0, `${one} is no later state of the tree`)
        }
        assert.equal(all.at(-1), states.at(-1))
      }
    })
})
