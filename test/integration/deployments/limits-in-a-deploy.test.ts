/** Rate limits during a clean stop, in the deployment modes that the virtual clock cannot run. */
import assert from 'node:assert/strict'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import type { Client, JoinOptions } from '../../../lib/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'
import { codeOf } from '../../support/outcomes.ts'
import { founders, test, until, type World } from '../sockets/fixture.ts'

const patient = { timing: { syncLimitMs: 20_000 }, sessionTimeoutMs: 60_000 }

/** A call may reject only if this machine has needed more than the two seconds for which rate limits wait. */
async function assertUndisturbed(client: Client, disturb: () => Promise<unknown>): Promise<void> {
  const limit = client.rateLimit('api', { limit: 1e6, perMs: 3_600_000, window: 'fixed' })
  const calls: Promise<string>[] = []
  let suspendedAt = Number.POSITIVE_INFINITY
  const call = (): void => {
    const outcome = codeOf(limit.tryTake('ann'))
    calls.push(outcome.then((code) => (code !== 'done' && performance.now() - suspendedAt > 1900 ? 'late' : code)))
  }
  client.once('state', () => {
    suspendedAt = performance.now()
    call()
  })
  const timer = setInterval(call, 5)
  try {
    await disturb()
    await until('the client is back', () => Number.isFinite(suspendedAt) && client.state === 'connected')
  } finally {
    clearInterval(timer)
  }
  const outcomes = await Promise.all(calls)
  assert.deepEqual(
    outcomes.filter((code) => code !== 'done' && code !== 'late'),
    [],
  )
  const counted = 1e6 - (await limit.status('ann')).remaining
  assert.ok(counted >= outcomes.filter((code) => code === 'done').length && counted <= outcomes.length)
}

async function found(world: World, own: JoinOptions) {
  const [first, ...others] = founders(await freePorts(3), patient)
  const options = { ...first, ...own }
  const coords = await Promise.all([options, ...others].map((each) => world.join(each)))
  await until('all are up to date', async () =>
    (await Promise.all(coords.map((coord) => coord.canStop()))).every(Boolean),
  )
  return { coords, options, first: coords[0] ?? assert.fail() }
}

describe('a rate limit in a clean deploy', () => {
  test('serves a member in a thread while the leader hands over', async (world) => {
    const { first } = await found(world, { thread: true })
    await assertUndisturbed(first, () => first.transferLeadership())
  })

  test('serves a process whose shared member moves to another host', async (world) => {
    const options = { share: world.folder(), sessionTimeoutMs: 60_000 }
    const host = await world.join(options)
    await assertUndisturbed(await world.join(options), () => host.close())
  })

  for (const leader of ['member-1', 'member-2'])
    test(`serves a process whose shared member-1 moves, if ${leader} leads three machines`, async (world) => {
      const { first, options } = await found(world, { share: world.folder(), storage: undefined })
      await first.transferLeadership(leader)
      await until('it may stop', () => first.canStop())
      await assertUndisturbed(await world.join(options), () => first.close())
    })

  for (const index of [0, 1] as const)
    test(`serves a remote client whose member, ${['the leader', 'a follower'][index]}, stops`, async (world) => {
      const coords = leaderFirst((await found(world, {})).coords)
      const ports = await freePorts(2)
      const serve = (at: 0 | 1 | 2, port: number | undefined) =>
        serveClients(coords[at], { port: port as number, authenticate: () => ({ access: 'write' }) })
      await serve(index, ports[0])
      await using client = await connect(
        ports.map((port) => `ws://127.0.0.1:${port}`),
        { sessionTimeoutMs: 60_000 },
      )
      await serve(2, ports[1])
      await assertUndisturbed(client, () => coords[index].close())
    })
})
