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
  const canStop = () => deployment.until(Promise.all([...'abc'].map((name) => deployment.coord(name).canStop())))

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

  it('is not confused with a voter that has lost power, whose failure is current', async () => {
    for (const lost of 'abc') {
      await deployment.start('a b c', 'a b c')
      await deployment.advance(1000)
      deployment.world.crash(deployment.machine(lost), { silently: true })
      const others = [...'abc'].filter((name) => name !== lost)
      for (const name of others) deployment.world.network.block(name, lost)
      await deployment.advance(4000)
      for (const name of others) {
        const { missingLinks, missing } = deployment.coord(name).explain()
        assert.deepEqual([missingLinks, missing.length], [undefined, 1])
        assert.doesNotMatch(missing[0]?.failure ?? '', /already linked/)
      }
      deployment.world.network.heal()
    }
  })

  it('gives its own cause for the election that follows', async () => {
    deployment.world.network.block('a', 'b')
    await deployment.advance(10_000)
    for (const name of 'ac') assert.equal(deployment.machine(name).member?.status?.reason, 'a has handed over to c')
  })
})
