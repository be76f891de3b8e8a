/** One store that goes back in time never costs the other members their data. */

import assert from 'node:assert/strict'
import { zxidZero } from '../../../lib/base/zxid.ts'
import { featureLevels } from '../../../lib/core/old-rules/levels.ts'
import type { MessageOf } from '../../../lib/core/zab/message.ts'
import { lacksCommitted, provenCommit } from '../../../lib/core/zab/outdated-leader.ts'
import type { MemberWatermark } from '../../../lib/core/zab/watermarks.ts'
import type { Coord } from '../../../lib/index.ts'
import type { DiskImage } from '../../../lib/testing/virtual-disk.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import { Deployment } from '../../support/deployment.ts'

interface Setting {
  readonly tail?: number
  readonly checkpointEntries?: number
  readonly compatibleWith?: '0.14.0'
}

const abc = 'a b c'
const oldCopy = { code: 'COORD_CLUSTER_DIFFERS', message: /is an old copy/ }

describe('LG15: an old copy of a store @slow', () => {
  let deployment: Deployment
  let a: Machine
  let image: DiskImage
  afterEach(() => deployment[Symbol.asyncDispose]())

  const call = <T>(name: string, make: (coord: Coord<unknown>) => Promise<T>): Promise<T> =>
    deployment.until(make(deployment.coord(name)))
  const read = async (name: string): Promise<unknown> =>
    (await call(name, (coord) => coord.getData('/orders', { consistency: 'linearizable' }))).data

  const zabOf = (name: string) => deployment.machine(name).member?.peer?.zab ?? assert.fail(name)

  /** Starts three members, and copies the store of `a` while it is one of `voters` voters. */
  async function takeCopy(
    voters: number,
    { tail = 10_000, checkpointEntries = 10_000, ...options }: Setting = {},
  ): Promise<void> {
    deployment = new Deployment({ limits: { tail: { entries: tail, bytes: 1 << 20 }, checkpointEntries } })
    await deployment.start(abc, abc, options)
    await call('a', (coord) => coord.create('/orders', 'old'))
    await call('a', (coord) => coord.transferLeadership('a'))
    await call('a', (coord) => coord.reconfigure({ voters }))
    await deployment.advance(3000)
    a = deployment.machine('a')
    image = a.disk.image()
  }

  async function write(name: string, value: string, count = 5): Promise<void> {
    for (let left = count; left > 0; left -= 1) await call(name, (coord) => coord.setData('/orders', value))
    await deployment.advance(3000)
  }

  async function grow(): Promise<void> {
    await call('a', (coord) => coord.reconfigure({ voters: 3 }))
    await deployment.advance(8000)
    await write('a', 'new')
  }

  async function restore(stopped: string): Promise<void> {
    await deployment.stop(stopped)
    a.disk.restore(image)
    await deployment.advance(20_000)
  }

  function isolateA(): void {
    for (const other of ['b', 'c']) {
      deployment.world.network.block('a', other)
      deployment.world.network.block(other, 'a')
    }
  }

  async function assertStopped(): Promise<void> {
    await deployment.advance(3000)
    assert.match(deployment.coord('a').explain().failure ?? '', oldCopy.message)
  }

  it('is repaired before it serves, if the others have a leader, however often it is restored', async () => {
    await takeCopy(1, { checkpointEntries: 10 })
    await grow()
    for (let round = 0; round < 2; round += 1) {
      await restore('a')
      await deployment.start('a', abc)
      assert.equal(await read('a'), 'new')
      // The others replace the id of `a`, and later restart from checkpoints without it.
      await deployment.advance(10_000)
      await write('b', 'new', 30)
      await deployment.start('b c', abc)
    }
  })

  for (const restarts of [0, 70])
    it(`stops when the others start after it has served and restarted ${restarts} times`, async () => {
      await takeCopy(1)
      await grow()
      await restore(abc)
      for (let start = 0; start <= restarts; start += 1) await deployment.start('a', abc)
      await write('a', 'alone', 50)
      await deployment.start('b c', abc)
      await assertStopped()
      assert.deepEqual([await read('b'), await read('c')], ['new', 'new'])
      await assert.rejects(deployment.start('a', abc), oldCopy)
      await deployment.start('a', abc, { disk: 'new' })
      assert.equal(await read('a'), 'new')
    })

  it('stops although its clock has gone back too, and its locks end at once', async () => {
    await takeCopy(1)
    await grow()
    await call('b', (coord) => coord.transferLeadership('b'))
    await write('b', 'new')
    await restore('a')
    isolateA()
    const starting = deployment.launch('a', abc)
    a.process.jumpWallClock(-3_600_000)
    await deployment.until(starting)
    const lock = await call('a', (coord) => coord.lock('/ledger'))
    deployment.world.network.heal()
    while (deployment.coord('a').failure === undefined && deployment.world.now < 300_000) await deployment.advance(10)
    assert.deepEqual([deployment.coord('a').failure?.code, lock.held], [oldCopy.code, false])
    assert.equal(await read('b'), 'new')
  })

  it('stops if it is still the only voter, until an operator moves the newer stores aside', async () => {
    await takeCopy(1)
    await write('a', 'new')
    await restore('a')
    for (const peers of [abc, 'a']) await assert.rejects(deployment.start('a', peers), oldCopy)
    await deployment.stop('b c')
    await deployment.start('a', abc)
    await deployment.start('b c', abc, { disk: 'new' })
    assert.equal(await read('b'), 'old')
  })

  for (const [how, tail] of [
    ['truncation', 10_000],
    ['snapshot', 20],
  ] as const) {
    it(`cannot make a member discard writes by ${how}, with a lagging voter and at the previous feature level`, async () => {
      const options = { compatibleWith: '0.14.0' } as const
      await takeCopy(3, { tail, ...options })
      await deployment.stop('c')
      await deployment.advance(4000)
      await write('a', 'new')
      const logEnd = () => zabOf('b').log.last
      const before = logEnd()
      await restore('a b')
      await deployment.start('a c', abc, options)
      await write('a', 'split', 50)
      await deployment.start('b', abc, { ...options, waitFor: 'start' })
      await deployment.advance(10_000)
      assert.match(deployment.coord('b').explain().reason, /has split/)
      assert.match(deployment.warnings('COORD_WARN_OTHER_ENSEMBLE').join('\n'), /^b: .* has split[^\n]*$/)
      assert.equal(logEnd(), before)
      assert.equal(await read('a'), 'split')
    })

    it(`is reported by both sides if it has grown, and replaces no data by ${how}`, async () => {
      await takeCopy(1, { tail })
      await grow()
      await restore(abc)
      await deployment.start('a', abc)
      await deployment.start('d e', 'a')
      await call('a', (coord) => coord.reconfigure({ voters: 3 }))
      await deployment.advance(8000)
      await write('a', 'split', 50)
      await deployment.start('b c', abc)
      await deployment.advance(10_000)
      assert.deepEqual([await read('a'), await read('b'), await read('c')], ['split', 'new', 'new'])
      const warned = new Set(deployment.warnings('COORD_WARN_OTHER_ENSEMBLE').map((text) => text[0]))
      for (const name of ['a', 'b', 'c']) assert.ok(warned.has(name), name)
    })
  }

  it('cannot make a member discard writes that precede a pending configuration change', async () => {
    await takeCopy(3)
    await deployment.stop('c')
    await deployment.advance(4000)
    await write('a', 'new')
    deployment.launch('d', abc).catch(() => {})
    const { configurations, log } = zabOf('b')
    while (configurations.pending === undefined || log.durable !== log.last) await deployment.advance(1)
    await restore('a b d')
    await deployment.start('a c', abc)
    await deployment.start('b', abc, { waitFor: 'start' })
    await deployment.advance(10_000)
    assert.match(deployment.coord('b').explain().reason, /has split/)
  })

  it('is not suspected behind a snapshot that omits a watermark, as those of 0.6.0 do', async () => {
    await takeCopy(3)
    await write('a', 'new')
    const [leader, learner] = [zabOf('a'), zabOf('b')]
    const zxid = leader.committed
    const configurations = leader.configurations.at(zxid)
    const snapshot = { type: 'snapshot', zxid, configurations } as unknown as MessageOf<'snapshot'>
    const marks = leader.watermarks.list(() => true)
    const isRejected = (change: (mark: MemberWatermark) => MemberWatermark[]): boolean =>
      lacksCommitted(learner, {
        ...snapshot,
        marks: marks.flatMap((mark) => (mark.id === zabOf('c').id ? change(mark) : mark)),
      })
    const verdicts = () => [isRejected(() => []), isRejected((mark) => [{ ...mark, zxid: zxidZero }])]
    assert.deepEqual(verdicts(), [true, true])
    Object.assign(learner.configurations.latest?.configuration ?? {}, { features: featureLevels['0.6.0'] })
    assert.deepEqual(verdicts(), [false, true])
  })

  it('is not suspected for reverting a configuration change that only the old voters have acknowledged', async () => {
    await takeCopy(1)
    for (const other of ['b', 'c']) deployment.world.network.block(other, 'a')
    const leader = deployment.coord('a')
    leader.reconfigure({ voters: 3 }).catch(() => {})
    for (const value of ['one', 'two']) {
      await deployment.advance(50)
      leader.setData('/orders', value).catch(() => {})
    }
    await deployment.advance(50)
    const learner = zabOf('b')
    const { zxid } = learner.configurations.pending ?? assert.fail('no change is pending')
    assert.ok((learner.watermarks.of(zabOf('a').id)?.zxid ?? zxidZero) >= zxid)
    assert.equal(provenCommit(learner), zabOf('a').committed)
  })

  it('is recognized by its older configuration if a member keeps no log to compare', async () => {
    await takeCopy(3, { tail: 0 })
    await deployment.stop('c')
    await deployment.start('d', abc)
    await write('a', 'new')
    await deployment.stop('d')
    await restore('a')
    for (const other of ['a', 'c']) deployment.world.network.block('b', other)
    for (const other of ['a', 'c']) deployment.world.network.block(other, 'b')
    await deployment.start('a c', abc)
    await write('a', 'split')
    deployment.world.network.heal()
    await deployment.advance(10_000)
    assert.match(deployment.coord('b').explain().reason, /has split/)
  })
})
