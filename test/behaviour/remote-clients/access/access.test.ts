/** The access matrix: every public call, by every kind of client, against one tenant's protected data. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectZooKeeper, serveZooKeeper } from '../../../../adapters/zookeeper/index.ts'
import { type Coord, joinEnsemble, setWarningHandler } from '../../../../lib/index.ts'
import type { Grant } from '../../../../lib/remote/server/grant.ts'
import { rows } from '../../../support/public-calls.ts'
import { VirtualFleet } from '../fleet.ts'
import { callsByEffect } from './calls.ts'
import { type Column, faultsOf } from './matrix.ts'
import { acl, identityOf, root } from './tenant-data.ts'

const owner: Grant = { root, access: 'write', identities: [identityOf('owner')], address: '192.0.2.7' }

const actors: readonly (readonly [who: string, may: Column['may'], grant: Grant])[] = [
  ['the owner', 'write', owner],
  ['the owner', 'write within a full quota', owner],
  ['the owner with read access', 'read', { ...owner, access: 'read' }],
  ['an auditor', 'read', { ...owner, identities: [identityOf('auditor')] }],
  ['an anonymous client', 'nothing', { ...owner, identities: [] }],
  ['an unconfined client', 'nothing', { ...owner, root: '', identities: [identityOf('other')] }],
  ["a client whose root is a prefix of the tenant's", 'nothing', { ...owner, root: root.slice(0, -1) }],
]

describe("access to a tenant's data", () => {
  // Recipes warn when they retry a forbidden call.
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [who, may, grant] of actors)
    it(`for ${who}: ${may}`, async () => {
      await using fleet = await VirtualFleet.start({ members: 1, join: { valueEncoding: 'json' } })
      await fleet.offer(grant)
      // Every client sends the tenant's paths, whatever its grant.
      const remote = fleet.connect<unknown>({ grant, root, valueEncoding: 'json' }).client
      const client = may.startsWith('write') ? remote.namespace('/', { recipeAcl: acl }) : remote
      const column = { coord: fleet.machine.coord as Coord<unknown>, client, may, patience: () => fleet.sleep(5000) }
      assert.deepEqual(await fleet.until(faultsOf(column), 600_000), [])
    })

  it('for an anonymous client of the ZooKeeper gateway: nothing @slow', async () => {
    const options = { valueEncoding: 'json', sessionTimeoutMs: 40_000 } as const
    await using coord = await joinEnsemble(options)
    const { port } = await serveZooKeeper(coord, { port: 0 })
    await using remote = await connectZooKeeper(`127.0.0.1:${port}`, options)
    const client = remote.namespace(root)
    assert.deepEqual(await faultsOf({ coord, client, may: 'nothing', patience: () => sleep(400) }), [])
  })

  it('has a row for every public call', () => {
    const covered = Object.values(callsByEffect).flatMap((calls) =>
      Object.keys(calls).flatMap((name) => name.split(', ')),
    )
    // bounded-calls.test.ts compares `rows` with the API report. A client has no `Coord`, and `close` takes no path.
    const methods = [...rows.keys()].filter((name) => !/^Coord\.|\.close$|, /.test(name))
    assert.deepEqual(
      methods.filter((name) => !covered.includes(name)),
      [],
    )
  })
})
