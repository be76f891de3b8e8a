/** One misconfigured process never splits, stops or wipes an ensemble. */
import assert from 'node:assert/strict'
import { Deployment, type StartOptions } from '../../support/deployment.ts'

const abc = 'a b c'
const differs = { code: 'COORD_CLUSTER_DIFFERS' }

describe('a misconfigured process @slow', () => {
  let deployment: Deployment
  beforeEach(() => {
    deployment = new Deployment()
  })
  afterEach(() => deployment[Symbol.asyncDispose]())

  async function startWithData(names: string, peers: string, options?: StartOptions): Promise<void> {
    await deployment.start(names, peers, options)
    await deployment.until(deployment.coord('a').create('/orders', 42))
    await deployment.advance(3000)
  }

  async function assertServing(...names: string[]): Promise<void> {
    await deployment.advance(4000)
    for (const name of names) {
      const { data } = await deployment.until(
        deployment.coord(name).getData('/orders', { consistency: 'linearizable' }),
      )
      assert.equal(data, 42)
    }
  }

  for (const disk of ['first', 'memory'])
    it(`fails after it ran alone, while the others serve and warn (their disk: ${disk})`, async () => {
      await startWithData(abc, abc, { disk })
      await deployment.start('c', '', { disk: 'new' })
      await deployment.until(deployment.coord('c').create('/own'))
      const [healthy, stray] = ['a', 'c'].map((name) => deployment.coord(name).member.clusterId)
      const message = new RegExp(`${healthy}.*${stray}.*move their data directories aside`)
      await assert.rejects(deployment.start('c', abc, { disk: 'new' }), { ...differs, message })
      await assertServing('a', 'b')
      assert.match(
        deployment.warnings('COORD_WARN_OTHER_ENSEMBLE').join(),
        /[ab]: the member at mem:\/\/c belongs to another/,
      )
      await deployment.start('c', '', { disk: 'new' })
      assert.ok(await deployment.until(deployment.coord('c').exists('/own')))
    })

  it('fails although its peers answer slowly', async () => {
    await startWithData(abc, abc)
    await deployment.start('d', '')
    for (const name of 'abc') deployment.world.network.delay(name, 'd', { min: 700, max: 700 })
    await assert.rejects(deployment.start('d', abc), differs)
  })

  it('leaves at most one of several members that ran alone serving', async () => {
    await deployment.start(abc, '')
    await deployment.stop(abc)
    const results = await deployment.until(
      Promise.allSettled(['a', 'b', 'c'].map((name) => deployment.launch(name, abc))),
    )
    const codes = results.flatMap((result) => (result.status === 'rejected' ? result.reason.code : []))
    assert.deepEqual(codes.slice(0, 2), [differs.code, differs.code])
  })

  it('fails if it belongs to a second ensemble and is given the peers of the first', async () => {
    await startWithData(abc, abc)
    await deployment.start('x y z', 'x y z')
    await assert.rejects(deployment.start('x', abc), differs)
    await assertServing('a', 'b', 'c')
  })

  it('does not stop a member that restarts with a longer list', async () => {
    await startWithData(abc, abc)
    await deployment.start('d', '')
    await deployment.start('a', 'a b c d')
    await assertServing('a')
  })

  it('does not stop starting members with the store of a newer ensemble that has the same founders', async () => {
    await startWithData(abc, abc)
    await deployment.start(abc, abc, { disk: 'new' })
    await deployment.start('a b', abc)
    await assertServing('a', 'b')
    assert.equal(deployment.coord('c').explain().failure, undefined, 'an older ensemble replaces no newer one')
  })

  it('is reported on both sides for as long as it serves', async () => {
    await startWithData(abc, abc)
    await deployment.start('c', '', { disk: 'memory' })
    await assertServing('a', 'b')
    const [a, c] = [deployment.coord('a'), deployment.coord('c')]
    assert.deepEqual(a.explain().otherEnsembles, [{ clusterId: c.member.clusterId, addresses: ['mem://c'] }])
    assert.match(c.explain().reason, /mem:\/\/a, mem:\/\/b belong to another ensemble/)
    assert.equal(deployment.machine('a').member?.read().otherEnsembles, 1)
    assert.deepEqual(
      deployment.warnings('COORD_WARN_OTHER_ENSEMBLE').map((text) => text[0]),
      ['a', 'b', 'c'],
    )
    await deployment.start('c', abc)
    assert.equal(a.explain().otherEnsembles, undefined)
  })

  it('does not attract a new member that reaches it first', async () => {
    await startWithData(abc, abc)
    await deployment.start('c', '', { disk: 'memory' })
    for (const name of 'ab') deployment.world.network.delay(name, 'd', { min: 50, max: 50 })
    await deployment.start('d', abc)
    await assertServing('d')
  })

  it('does not become the only founder by omitting peers', async () => {
    await startWithData(abc, abc)
    await deployment.start('c', '')
    await deployment.advance(3000)
    await deployment.stop('c')
    await assertServing('a', 'b')
  })

  it('does not take turns with a single founder by omitting peers', async () => {
    await startWithData(abc, 'a')
    const configuration = () => deployment.machine('a').member?.peer?.zab.configurations.latest
    const before = configuration()
    await deployment.start('c', '')
    await deployment.advance(200)
    assert.equal(configuration(), before)
  })

  it('stops if its store is a copy from before the ensemble grew', async () => {
    await deployment.start('a', '')
    const { disk } = deployment.machine('a')
    const copy = disk.image()
    await startWithData(abc, abc)
    await deployment.stop('a')
    await deployment.advance(5000)
    disk.restore(copy)
    await deployment.start('a', '')
    await deployment.advance(2000)
    assert.match(deployment.coord('a').explain().failure ?? '', /from a time when it ran alone/)
    await assert.rejects(deployment.start('a', abc), differs)
    await assertServing('b', 'c')
  })

  it('is not suspected in a member that grows, or that has no peers', async () => {
    await startWithData('a', '')
    await deployment.stop('a')
    const { now } = deployment.world
    await deployment.until(deployment.launch('a', ''))
    assert.equal(deployment.world.now, now)
    await deployment.start('a', abc)
    await deployment.start('b c', abc)
    await deployment.advance(3000)
    await deployment.stop('a')
    await assertServing('b', 'c')
    assert.deepEqual(deployment.warnings('COORD_WARN_OTHER_ENSEMBLE'), [])
  })

  it('leads the last member with data to advise a snapshot before anything is emptied', async () => {
    await startWithData(abc, abc)
    await deployment.start('b c', abc, { disk: 'new', waitFor: 'start' })
    await deployment.advance(5000)
    assert.match(deployment.warnings('COORD_WARN_MAJORITY_LOST')[0] ?? '', /^a: .*Do not stop.*snapshot.*restoreFrom/)
  })
})
