/** `leave()` releases the member's voter seat, however long the application's pending work takes. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst, warningsOf } from '../../support/coords.ts'

const endless = (): Promise<never> => new Promise(() => {})
const votersOf = ({ member }: Coord): string[] => member.members.filter(({ voter }) => voter).map(({ name }) => name)

describe('leave()', () => {
  it('preserves a quorum when three of five busy voters leave together @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 1, durable: true })
    const coords = leaderFirst(ensemble.coords)
    const [leaving, staying] = [coords.slice(0, 3), coords.slice(3)]
    for (const coord of leaving) void coord.withLock(`/work/${coord.member.name}`, endless)
    await ensemble.advance(500)
    for (const coord of coords) ensemble.slowDisk(coord, 60)
    const warnings = leaving.map(warningsOf)
    const before = ensemble.now
    await ensemble.until(Promise.all(leaving.map((coord) => coord.leave())))
    assert.ok(ensemble.now - before <= 4_200, `took ${ensemble.now - before} ms`)
    assert.deepEqual(
      warnings.flat().filter((text) => text.includes('keeps its seat')),
      [],
    )
    for (const coord of staying) await ensemble.until(coord.create(`/${coord.member.name}`))
    assert.equal(votersOf(staying[0] as Coord).length, 1)
  })

  it('removes the member from the voters even when called during an election', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 2, durable: true })
    const [leader, leaver, other] = leaderFirst(ensemble.coords)
    for (const coord of ensemble.coords) ensemble.slowDisk(coord, 300)
    ensemble.crash(leader)
    while (leaver.member.role !== 'looking') await ensemble.advance(1)
    await ensemble.until(leaver.leave({ timeoutMs: 5_000 }))
    await ensemble.until(other.sync())
    assert.equal(votersOf(other).includes(leaver.member.name), false)
  })

  it('warns and returns within timeoutMs if the member is idle and has no quorum', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 3, durable: true })
    const [leaver, ...others] = ensemble.coords
    for (const other of others) ensemble.crash(other)
    await ensemble.advance(5_000)
    const warnings = warningsOf(leaver)
    const before = ensemble.now
    await ensemble.until(leaver.leave({ timeoutMs: 700 }))
    assert.ok(ensemble.now - before <= 750, `took ${ensemble.now - before} ms`)
    assert.deepEqual(warnings, [
      'this member is stopping, but could not be removed from the voters: no leader confirmed the change in time',
    ])
  })
})
