/** Two voters lose their link, while both reach a third. */
import assert from 'node:assert/strict'
import { Deployment } from '../../support/deployment.ts'

describe('a partial partition @slow', () => {
  let deployment: Deployment
  beforeEach(async () => {
    deployment = new Deployment()
    await deployment.start('a b c', 'a b c')
    await deployment.until(deployment.coord('a').transferLeadership('a'))
    await deployment.advance(3000)
  })
  afterEach(() => deployment[Symbol.asyncDispose]())
  const canStop = () => deployment.until(Promise.all(['a', 'b', 'c'].map((name) => deployment.coord(name).canStop())))

  it('is reported, and keeps the only voter that reaches both from stopping', async () => {
    deployment.world.network.block('b', 'c')
    await deployment.advance(70_000)
    assert.deepEqual(await canStop(), [false, true, true])
    for (const name of 'abc') assert.deepEqual(deployment.coord(name).explain().missingLinks, [['b', 'c']])
    assert.deepEqual(deployment.coord('a').explain().placement?.criticalMachines, ['a'])
    assert.match(
      deployment.warnings('COORD_WARN_PARTIAL_PARTITION').join('\n'),
      /^a: the voters b and c have no link.*$/,
    )
    deployment.world.network.heal()
    await deployment.advance(7000)
    assert.deepEqual(await canStop(), [true, true, true])
    assert.equal(deployment.coord('a').explain().missingLinks, undefined)
  })

  it('is not confused with an unreachable voter, whose failure is current', async () => {
    // The founders dialed each other at the same time, so one connection of each pair failed as a duplicate.
    const duplicate = /already linked|replaced by a newer link/
    assert.match(deployment.machine('a').member?.network?.links.failureOf('mem://c') ?? '', duplicate)
    for (const name of 'ab') {
      deployment.world.network.block(name, 'c')
      deployment.world.network.block('c', name)
    }
    await deployment.advance(4000)
    const { missingLinks, missing } = deployment.coord('a').explain()
    assert.deepEqual([missingLinks, missing.length], [undefined, 1])
    assert.doesNotMatch(missing[0]?.failure ?? assert.fail(), duplicate)
  })

  it('gives its own cause for the election that follows', async () => {
    deployment.world.network.block('a', 'b')
    await deployment.advance(10_000)
    for (const name of 'ac') assert.equal(deployment.machine(name).member?.status?.reason, 'a has handed over to c')
  })
})
