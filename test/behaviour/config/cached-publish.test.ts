/** A cache that keeps overwriting open keys publishes without reads, and notices whatever it has missed. */
import assert from 'node:assert/strict'
import { ifOpenAsOf } from '../../../lib/api/options/call-options.ts'
import { type Client, CREATOR_ALL_ACL } from '../../../lib/index.ts'
import { revisionsKept } from '../../../lib/recipes/config/revisions.ts'
import { type FleetOptions, VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5

async function start(options?: FleetOptions, earlier = 0) {
  const fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs }, ...options })
  let isDeaf = false
  const { client } = fleet.connect<string>({
    valueEncoding: 'utf8',
    // Keeps the cache behind, as if the events were still on their way.
    misread: (frame) => ({
      ...frame,
      items: frame.items.map((item) =>
        isDeaf && item.kind === 'event' ? { kind: 'event', event: { ...item.event, path: '/other' } } : item,
      ),
    }),
  })
  const other = fleet.connect<string>({ valueEncoding: 'utf8' }).client
  const [cache, others] = await fleet.until(Promise.all([client.treeCache('/c'), other.treeCache('/c')]))
  for (let count = 0; count < earlier; count += 1) await fleet.until(others.publish({ a: 'earlier' }))
  for (const value of ['1', '2']) await fleet.until(cache.publish({ a: value, b: value }))
  const tripsOf = async (values: Record<string, string>): Promise<number> => {
    const since = fleet.now
    await fleet.until(cache.publish(values))
    return Math.round((fleet.now - since) / (2 * oneWayMs))
  }
  const unnoticed = async (change: () => Promise<unknown>): Promise<void> => {
    isDeaf = true
    await fleet.until(change())
    await fleet.advance(2 * oneWayMs)
    isDeaf = false
  }
  const stored = async (key: string) => (await fleet.until(other.getData(`/c/${key}`))).data
  const dispose = () => fleet[Symbol.asyncDispose]()
  return { fleet, client, other, cache, others, tripsOf, unnoticed, stored, [Symbol.asyncDispose]: dispose }
}

describe('a publish from a cache', () => {
  it('takes one round trip, and keeps a history that can be rolled back', async () => {
    await using stage = await start({}, revisionsKept)
    const { fleet, cache, tripsOf, stored } = stage
    assert.deepEqual(
      [await tripsOf({ a: '3' }), await tripsOf({ a: '4', b: '4' }), await tripsOf({ b: '5' })],
      [1, 1, 1],
    )
    const numbers = (await fleet.until(cache.revisions())).map(({ number }) => number)
    assert.deepEqual([numbers.length, numbers.at(-1), cache.get('b')], [revisionsKept, revisionsKept + 5, '5'])
    await fleet.until(cache.rollback(revisionsKept + 3))
    assert.deepEqual([await stored('a'), await stored('b')], ['3', '2'])
  })

  it('keeps the previous value secret if its key has just got an ACL', async () => {
    await using stage = await start()
    const { fleet, client, other, cache } = stage
    await fleet.until(Promise.all([client, other].map((one) => one.addAuth('digest', 'owner:password'))))
    await fleet.until(other.setAcl('/c/a', CREATOR_ALL_ACL))
    const number = await fleet.until(cache.publish({ a: '3' }))
    const record = `/c/.history/r-${`${number - 1}`.padStart(10, '0')}`
    await assert.rejects(fleet.until(fleet.connect().client.getData(record)), { code: 'COORD_NO_AUTH' })
    assert.equal(await stage.tripsOf({ b: '3' }), 2)
  })

  const changes: Record<string, (other: Client<string>) => Promise<unknown>> = {
    overwritten: (other) => other.setData('/c/a', 'missed'),
    'recreated with the same version': (other) =>
      other.multi([
        { type: 'delete', path: '/c/a' },
        { type: 'create', path: '/c/a' },
        { type: 'setData', path: '/c/a', data: 'missed' },
      ]),
  }
  for (const [name, change] of Object.entries(changes))
    for (const isLast of [true, false])
      it(`records the previous value of a key that was ${name} ${isLast ? 'after' : 'before'} the last publish`, async () => {
        await using stage = await start()
        const { fleet, cache } = stage
        await stage.unnoticed(() => change(stage.other))
        if (!isLast) await fleet.until(cache.publish({ b: '3' }))
        assert.equal(cache.get('a'), '2')
        await fleet.until(cache.rollback((await fleet.until(cache.publish({ a: '3' }))) - 1))
        assert.equal(await stage.stored('a'), 'missed')
      })

  it('does not copy a cached secret into the revision of the open key that has replaced it', async () => {
    await using stage = await start()
    const { fleet, client, other, cache } = stage
    await fleet.until(client.addAuth('digest', 'owner:password'))
    await fleet.until(client.create('/c/key', 'secret', { acl: CREATOR_ALL_ACL }))
    await stage.unnoticed(() => other.delete('/c/key').then(() => other.create('/c/key', 'open')))
    await fleet.until(cache.publish({ b: '3' }))
    await fleet.until(cache.rollback((await fleet.until(cache.publish({ key: 'next' }))) - 1))
    assert.equal(await stage.stored('key'), 'open')
  })

  it('cancels a rollout that has just started', async () => {
    await using stage = await start()
    await stage.unnoticed(() => stage.others.rollOut({ a: 'candidate' }, { percent: 50 }))
    await stage.tripsOf({ a: '3' })
    assert.equal(await stage.fleet.until(stage.other.exists('/c/.rollout')), undefined)
  })

  for (const isRejected of [false, true])
    it(`keeps the order of concurrent calls${isRejected ? ' although the first must be repeated' : ''}`, async () => {
      await using stage = await start()
      const { fleet, cache } = stage
      if (isRejected) await fleet.until(stage.others.publish({ b: 'other' }))
      const first = cache.publish({ a: '3' })
      const numbers = await fleet.until(
        Promise.all([first, cache.publish({ a: '4' }), first.then(() => cache.publish({ a: '5' }))]),
      )
      assert.deepEqual([numbers, await stage.stored('a')], [numbers.toSorted((a, b) => a - b), '5'])
    })

  it('does not record bytes that the application has overwritten', async () => {
    await using stage = await start()
    const { fleet } = stage
    const cache = await fleet.until(fleet.connect().client.cache('/c/a'))
    let number = 0
    for (const value of ['x', 'y', 'z']) {
      cache.value?.fill(0)
      number = await fleet.until(cache.set(Buffer.from(value.repeat(100))))
    }
    await fleet.until(cache.rollback(number - 1))
    assert.equal(await stage.stored('a'), 'y'.repeat(100))
  })

  it('cannot put more zxids into the log than it has operations', async () => {
    await using stage = await start()
    const options = { signal: undefined, [ifOpenAsOf]: Array(1000).fill(1n) }
    const written = stage.client.multi([{ type: 'check', path: '/c/a', version: 1 }], options)
    await assert.rejects(stage.fleet.until(written), { code: 'COORD_BAD_ARGUMENTS' })
  })

  it('reads first while the ensemble is compatible with 0.14.0, whose members lack its condition', async () => {
    await using stage = await start({ join: { compatibleWith: '0.14.0' } })
    assert.equal(await stage.tripsOf({ a: '3' }), 2)
    const options = { signal: undefined, [ifOpenAsOf]: [1n] }
    const written = stage.client.multi([{ type: 'setData', path: '/c/a', data: '4' }], options)
    await assert.rejects(stage.fleet.until(written), { code: 'COORD_UNIMPLEMENTED' })
  })
})
