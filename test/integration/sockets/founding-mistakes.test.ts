/** Founders that cannot bootstrap fail within seconds, with an error that names the misconfiguration. */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { addressAt, founders, rejectsWith, test } from './fixture.ts'

/**
 * Returns the options of three founders. `optionsOf` receives a founder's own address and the addresses of all three.
 */
async function three(optionsOf: (address: string, all: readonly string[]) => JoinOptions): Promise<JoinOptions[]> {
  const ports = await freePorts(3)
  const all = ports.map(addressAt)
  return ports.map((port, index) => ({
    listen: { port },
    storage: 'memory',
    joinTimeoutMs: 30_000,
    ...optionsOf(all[index] as string, all),
  }))
}

describe('joinEnsemble with misconfigured bootstrap members', () => {
  it('fails with COORD_NAME_IN_USE if bootstrap members have the same name', async () => {
    const given = await three((_address, peers) => ({ name: 'orders', peers }))
    const text = /have the same name, "orders".*identifies one process.*Give each process a unique name/
    await Promise.all(given.map((options) => rejectsWith('COORD_NAME_IN_USE', joinEnsemble(options), text)))
  })

  it('fails and suggests the correct peer list if each member omits its own address from the peers option', async () => {
    const given = await three((address, all) => ({ peers: all.filter((other) => other !== address) }))
    const everyone = given
      .map(({ listen }) => `:${(listen as { port: number }).port}/`)
      .sort()
      .join('.*')
    const text = new RegExp(`own address has to be in the list.*Give all founders.*${everyone}`)
    await Promise.all(given.map((options) => rejectsWith('COORD_FOUNDERS_DIFFER', joinEnsemble(options), text)))
  })
})

describe('joinEnsemble before the ensemble exists', () => {
  it('reports through onWaiting that the peer is unreachable and that the local address is not in the peer list', async () => {
    const [own, other] = (await freePorts(2)) as [number, number]
    const heard: string[] = []
    const abort = new AbortController()
    const joining = joinEnsemble({
      listen: { port: own },
      storage: 'memory',
      peers: [addressAt(other)],
      signal: abort.signal,
      onWaiting: (reason) => {
        heard.push(reason)
        abort.abort()
      },
    })
    await assert.rejects(joining, { name: 'AbortError' })
    assert.match(
      heard.join(),
      new RegExp(`nothing listens.*${other}.*peers option does not list this process, .*:${own}/`),
    )
  })

  test('eventually joins through a peer that is itself still waiting for the ensemble to bootstrap', async (world) => {
    const [founder, between, last] = (await freePorts(3)) as [number, number, number]
    const joining = [
      world.join({ listen: { port: last }, peers: [addressAt(between)] }),
      world.join({ listen: { port: between }, peers: [addressAt(founder)] }),
    ]
    // Wait longer than it takes for a misconfiguration to be reported.
    await setTimeout(1500)
    await world.join({ listen: { port: founder }, peers: [addressAt(founder)] })
    assert.deepEqual(
      (await Promise.all(joining)).map(({ state }) => state),
      ['connected', 'connected'],
    )
  })

  test('waits for bootstrap members that have not started yet', async (world) => {
    const ports = await freePorts(4)
    const joiner = world.join({ listen: { port: ports[3] as number }, peers: ports.slice(0, 3).map(addressAt) })
    await Promise.all(founders(ports.slice(0, 3)).map((options) => world.join(options)))
    assert.equal((await joiner).member.members.length, 4)
  })
})
