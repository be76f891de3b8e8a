import assert from 'node:assert/strict'
import type { JoinOptions } from '../../../lib/api/options/join-options.ts'
import type { Coord } from '../../../lib/coord/coord.ts'
import { VirtualFleet } from './fleet.ts'
import { VirtualHost } from './virtual-host.ts'

/** Starts one process at port 0, which has no clients and has closed its server. */
async function startService(fleet: VirtualFleet) {
  const host = new VirtualHost(fleet)
  /** The state of a member at each call of `serve`. */
  const states: string[] = []
  const start = (name: string, ports: readonly number[], isOpen = true): Promise<Coord<unknown>>[] => {
    const machines = ports.map((port) => fleet.world.addMachine(`${name}-${port}`, false))
    const founders = machines.map(({ address }) => address)
    return machines.map((machine, index) => {
      machine.holderFiles = host.registersOf(machine)
      const serve: JoinOptions['serve'] = (coord) => {
        states.push(coord.state)
        const { hosting } = coord as Coord<unknown>
        hosting.serveAt({ name: `port ${ports[index]}`, isOpen: () => isOpen })
      }
      return fleet.world.start(machine, founders, { serve })
    })
  }
  const old = await fleet.until(Promise.race(start('old', [0], false)))
  states.length = 0
  return { old, start, states }
}

describe('a service that grows from one process to three @slow', () => {
  for (const ports of [
    [0, 1, 2],
    [2, 1, 0],
  ])
    it(`grants no lock at a new port while the old process holds it: ports ${ports.join()}`, async () => {
      await using fleet = await VirtualFleet.start({ members: 0 })
      const { old, start, states } = await startService(fleet)
      const lock = await fleet.until(old.lock('/x'))
      const [, atNewPort = assert.fail()] = start('new', ports)
      await fleet.until(atNewPort.then((coord) => coord.lock('/x')))
      assert.equal(lock.held, false)
      assert.equal(states.length, 3)
    })

  it('does not wait for a process at an unrelated port', async () => {
    await using fleet = await VirtualFleet.start({ members: 0 })
    const { old, start, states } = await startService(fleet)
    const lock = await fleet.until(old.lock('/x'))
    const begun = fleet.now
    await fleet.until(Promise.all(start('new', [1, 2, 3])))
    assert.ok(fleet.now - begun < 1000, `${fleet.now - begun} ms`)
    assert.equal(lock.held, true)
    assert.equal(states.length, 3)
  })

  it('calls `serve` with a quorum once the old member has closed, even beside another ensemble', async () => {
    await using fleet = await VirtualFleet.start({ members: 0 })
    const { old, start, states } = await startService(fleet)
    await fleet.until(Promise.all(start('other', [3, 4, 5])))
    await fleet.until(old.close())
    await fleet.until(Promise.all(start('new', [0, 1, 2])))
    assert.deepEqual(states.slice(3), ['connected', 'connected', 'connected'])
  })
})
