/** What holds the feature level back. `deployments/rollback.test.ts` runs the previous release itself. */

import assert from 'node:assert/strict'
import { contractOf } from '../../../lib/core/contracts.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { contextOf } from '../../../lib/recipes/common/target.ts'
import { Deployment } from '../../support/deployment.ts'
import { Replicas } from '../../support/replicas.ts'
import { replaced } from '../../support/system-faults.ts'

const held = { compatibleWith: '0.14.0' } as const
const earlier = 12

function statusOf(deployment: Deployment) {
  const leader = deployment.world.machines.find(({ isUp, coord }) => isUp && coord?.member.role === 'leader')
  return leader?.coord?.explain().featureLevel
}

describe('compatibleWith @slow', () => {
  it('holds the level while any member has it, also while that member is down', async () => {
    await using deployment = new Deployment()
    await deployment.start('a b c', 'a b c', held)
    await deployment.start('d', 'a b c', { ...held, role: 'observer' })
    for (const name of ['a', 'b', 'c']) await deployment.start(name, 'a b c')
    await deployment.advance(5000)
    const heldBy = (why: string) => ({ active: earlier, supported: featureLevel, heldBackBy: [{ name: 'd', why }] })
    assert.deepEqual(statusOf(deployment), heldBy('compatibleWith'))
    await deployment.stop('d')
    await deployment.advance(55_000)
    assert.deepEqual(statusOf(deployment), heldBy('absent'))
    await deployment.advance(10_000)
    assert.deepEqual(statusOf(deployment), { active: featureLevel, supported: featureLevel, heldBackBy: [] })
    assert.deepEqual(deployment.warnings('COORD_WARN_FEATURE_LEVEL'), [])

    await deployment.start('d', 'a b c', { ...held, role: 'observer' })
    await deployment.until(deployment.coord('d').create('/late'))
    const [warning = '', ...more] = deployment.warnings('COORD_WARN_FEATURE_LEVEL')
    assert.match(warning, /^d: compatibleWith has no effect.*a rollback to 0\.14\.0 needs a restore/)
    assert.deepEqual(more, [])
  })

  it('holds the level while a voter without a store restarts, although an observer takes its seat', async () => {
    await using deployment = new Deployment()
    await deployment.start('a', 'a', { ...held, voters: 3 })
    await deployment.start('b', 'a')
    await deployment.start('c', 'a', { ...held, disk: 'memory' })
    await deployment.advance(5000)
    await deployment.start('d', 'a')
    await deployment.start('a', 'a')
    await deployment.advance(5000)
    assert.equal(deployment.coord('c').member.members.find(({ name }) => name === 'c')?.voter, true)
    await deployment.until(deployment.coord('c').close())
    await deployment.advance(30_000)
    assert.deepEqual(statusOf(deployment)?.heldBackBy, [{ name: 'c', why: 'absent' }])
    await deployment.start('c', 'a', { disk: 'memory' })
    await deployment.advance(2000)
    assert.equal(statusOf(deployment)?.active, featureLevel)
  })

  for (const holder of ['a', 'b'])
    it(`bootstraps at the earlier level if only the founder ${holder} has it`, async () => {
      await using deployment = new Deployment()
      const launch = (name: string) => deployment.launch(name, 'a b', name === holder ? held : {})
      await deployment.until(Promise.all([launch('a'), launch('b')]))
      await deployment.advance(2000)
      assert.equal(statusOf(deployment)?.active, earlier)
    })

  it('bootstraps at the earlier level with a lease', async () => {
    await using replicas = new Replicas()
    const { coord } = await replicas.join(held)
    assert.equal(coord.explain().featureLevel?.active, earlier)
  })

  it('makes a member reject a command whose contract names a higher level', async () => {
    const request = { of: 'counter', amount: Uint8Array.of(49), mayCreate: true } as const
    using _ = replaced(contractOf(request), 'levelOf', () => () => featureLevel)
    await using holding = await joinEnsemble(held)
    await assert.rejects(contextOf(holding).session.decide('/n', request), { code: 'COORD_UNIMPLEMENTED' })
    await using current = await joinEnsemble()
    assert.equal((await contextOf(current).session.decide('/n', request)).sum, '1')
  })

  it('accepts only the releases that can join', async () => {
    for (const compatibleWith of ['0.14.0']) {
      await using coord = await joinEnsemble({ compatibleWith })
      assert.equal(coord.explain().featureLevel?.active, earlier)
    }
    const upgradeStep = /^TypeError: compatibleWith must be '0.14.0'.*restart all members with 0.14.0 and without/
    for (const compatibleWith of ['0.9.0', '0.13.0', '0.15.0', '0.14', '', 'constructor', 12 as never])
      await assert.rejects(joinEnsemble({ compatibleWith }), upgradeStep)
  })
})
