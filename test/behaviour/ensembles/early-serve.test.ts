/** A founder calls `serve` before its first quorum if another member on its machine might be its predecessor. */
import assert from 'node:assert/strict'
import type { JoinOptions } from '../../../lib/api/options/join-options.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { World } from '../../../lib/testing/world.ts'

type Serve = (coord: Coord<unknown>) => Promise<unknown>

/** Starts one founder `aheadMs` before the others. Returns the coord's state at each call of `serve`, and the outcome. */
async function found(run: Serve, aheadMs = 25_000): Promise<string[]> {
  const world = new World({ seed: 1, network: { delayMs: { min: 0, max: 0 } }, syncMs: 0, clockDrift: 0, join: {} })
  const first = world.addMachine('a', false)
  const others = ['b', 'c'].map((name) => world.addMachine(name, false))
  const peers = world.machines.map(({ address }) => address)
  first.holderFiles.hasSoleMember = () => true
  const states: string[] = []
  let served: Promise<unknown> | undefined
  const serve: JoinOptions['serve'] = (coord) => {
    states.push(coord.state)
    served = run(coord as Coord<unknown>)
    return served
  }
  const joined = world.start(first, peers, { serve, valueEncoding: 'json' }).then(
    () => 'joined',
    ({ code }) => code,
  )
  await world.scheduler.advance(aheadMs)
  for (const machine of others) world.start(machine, peers).catch(() => {})
  const outcome = await world.until(joined, 'the join')
  await world.until(Promise.allSettled([served]), 'the end of serve')
  await world.end()
  return [...states, outcome]
}

describe('serve before the first quorum @slow', () => {
  it('runs once, because its calls wait for the quorum', async () => {
    const serve: Serve = (coord) =>
      Promise.all([
        coord.create('/a', 1),
        coord.getChildren('/'),
        coord.lock('/lock', { timeoutMs: 5000 }),
        coord.keyValue('values').set('key', 1),
        coord.topic('/news').publish(1),
        coord.jobs('mails').submit(1),
        coord.namespace('/shop').create('/b', 1, { parents: true }),
        coord.openSession().then((session) => session.create('/c', 1)),
        coord.reconfigure({ voters: 3 }),
      ])
    assert.deepEqual(await found(serve), ['suspended', 'joined'])
  })

  it('is not repeated if it fails with a quorum, where timeouts apply again', async () => {
    const serve: Serve = (coord) => Promise.all([coord.lock('/lock'), coord.lock('/lock', { timeoutMs: 1000 })])
    assert.deepEqual(await found(serve), ['suspended', 'COORD_TIMEOUT'])
  })

  it('is repeated if it fails without a quorum', async () => {
    const serve: Serve = async (coord) => assert.ok(coord.member.leader)
    assert.deepEqual(await found(serve, 2000), ['suspended', 'connected', 'joined'])
  })

  it('ends when the join times out', async () => {
    const serve: Serve = (coord) => Promise.allSettled([coord.create('/a', 1), coord.lock('/lock')])
    assert.deepEqual(await found(serve, 61_000), ['suspended', 'COORD_TIMEOUT'])
  })
})
