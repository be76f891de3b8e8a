/** `why`, `status` and the warnings name the member that is at fault, and stay silent about healthy ones. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { ensembleStatusOf } from '../../../adapters/cli/commands/status.ts'
import { explained } from '../../../adapters/cli/commands/why.ts'
import type { Coord } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { Deployment } from '../../support/deployment.ts'

const start = () => createTestEnsemble({ size: 3, seed: 1, durable: true, syncMs: 2, networkDelayMs: 1 })

function why(coord: Coord): string {
  const operator = new Operator(coord)
  return explained(operator.overview(), operator.events())
}

/** Returns the notes of `status` for each member that has any. */
function notesOf(coords: readonly Coord[], aheadMsOf: (coord: Coord) => number = () => 0): Record<string, string> {
  const responses = coords.map((coord) => ({
    address: coord.member.address,
    answer: new Operator(coord).overview(),
    clock: { aheadMs: aheadMsOf(coord), slackMs: 1 },
  }))
  const { members } = ensembleStatusOf({ responses, silent: [] })
  return Object.fromEntries(members.flatMap(({ name, notes }) => (notes.length > 0 ? [[name, notes.join()]] : [])))
}

describe('the report of a slow store @slow', () => {
  for (const [syncMs, writes, isNamed] of [
    [1500, 3, true],
    [800, 3, true],
    [1500, 2, false],
    [240, 10, false],
  ] as const)
    it(`is ${isNamed ? 'present for ten minutes' : 'absent'} after ${writes} syncs of ${syncMs} ms`, async () => {
      await using ensemble = await start()
      const [leader, slow] = leaderFirst(ensemble.coords)
      await ensemble.until(leader.create('/value'))
      await ensemble.advance(1000)
      ensemble.slowDisk(slow, syncMs)
      const before = slow.member.written.commits
      for (let count = 0; count < writes; count++) {
        await ensemble.until(leader.setData('/value', undefined))
        await ensemble.advance(syncMs + 20)
      }
      assert.equal(slow.member.written.commits - before, writes)
      assert.equal(why(slow).includes(`${slow.member.name}: its store was slow in 3 consecutive writes`), isNamed)
      assert.deepEqual(Object.keys(notesOf(ensemble.coords)), isNamed ? [slow.member.name] : [])
      ensemble.slowDisk(slow, 2)
      await ensemble.advance(601_000)
      assert.doesNotMatch(why(slow), /store/)
    })

  it('is absent if a blocked event loop delays the syncs', async () => {
    await using ensemble = await start()
    const [leader, busy] = leaderFirst(ensemble.coords)
    ensemble.slowDisk(busy, 50)
    for (let count = 0; count < 10; count++) {
      await ensemble.until(leader.setData('/', undefined))
      ensemble.pause(busy, 1200)
      await ensemble.advance(1300)
    }
    assert.match(why(busy), /event loop was blocked/)
    assert.doesNotMatch(why(busy), /store/)
  })
})

describe('why @slow', () => {
  for (const [how, count, isNamed] of [
    ['crashes', 3, true],
    ['crashes', 2, false],
    ['closes', 4, false],
  ] as const)
    it(`${isNamed ? 'names' : 'does not name'} a peer that ${how} ${count} times`, async () => {
      await using ensemble = await start()
      let [leader, peer] = leaderFirst(ensemble.coords)
      for (let round = 0; round < count; round++) {
        if (how === 'closes') await ensemble.until(peer.close())
        ensemble.crash(peer)
        await ensemble.advance(1000)
        peer = await ensemble.restart(peer)
        await ensemble.advance(5000)
      }
      const lines = why(leader)
        .split('\n')
        .filter((line) => line.includes('times within'))
      assert.equal(lines.length, Number(isNamed), lines.join())
      if (isNamed) assert.match(lines.join(), new RegExp(`to ${peer.member.name} closed 3 times`))
    })

  it('does not name a peer that closes its web server before its member', async () => {
    await using ensemble = await start()
    const overview = new Operator(ensemble.coords[0]).overview()
    const linesFor = (reason: string): string => {
      const event = { kind: 'member', type: 'unlinked', at: overview.at, text: `the connection to b closed: ${reason}` }
      return explained(overview, [event, event, event] as never)
    }
    assert.match(
      readFileSync('adapters/transport-websocket/listener.ts', 'utf8'),
      /this member's server is shutting down"/,
    )
    assert.doesNotMatch(linesFor("this member's server is shutting down"), /closed 3 times/)
    assert.match(linesFor('the connection broke'), /closed 3 times/)
  })

  it('names a busy leader on a follower', async () => {
    await using ensemble = await start()
    const [leader, follower] = leaderFirst(ensemble.coords)
    for (let count = 0; count < 150; count++) {
      ensemble.pause(leader, 450)
      await ensemble.advance(500)
    }
    assert.match(why(follower), new RegExp(`the leader, ${leader.member.name}, is busy`))
  })
})

describe("status's note on clocks @slow", () => {
  for (const role of [0, 1])
    it(`names only the ${role === 0 ? 'leader' : 'follower'} whose clock is wrong`, async () => {
      await using ensemble = await start()
      const wrong = leaderFirst(ensemble.coords)[role] as Coord
      const notes = notesOf(ensemble.coords, (coord) => (coord === wrong ? 600_000 : 0))
      assert.deepEqual(notes, { [wrong.member.name]: 'its clock is 10 min 0 s ahead' })
    })

  it("names both followers if the operator's machine agrees with the leader", async () => {
    await using ensemble = await start()
    const [leader, ...followers] = leaderFirst(ensemble.coords)
    const notes = notesOf(ensemble.coords, (coord) => (coord === leader ? 0 : -600_000))
    assert.deepEqual(Object.keys(notes).sort(), followers.map(({ member }) => member.name).sort())
  })

  it('names observers that share a wrong clock, although they outnumber the voters', async () => {
    await using ensemble = await start()
    const names = ['w', 'x', 'y', 'z']
    const observers: Coord[] = []
    for (const name of names) observers.push(await ensemble.join({ name, role: 'observer' }))
    await ensemble.advance(1000)
    const notes = notesOf([...new Set([...ensemble.coords, ...observers])], (coord) =>
      observers.includes(coord) ? 60_000 : 0,
    )
    assert.deepEqual(Object.keys(notes).sort(), names)
  })
})

describe('the warning about an empty store @slow', () => {
  for (const [what, name, options, leaves, count] of [
    ['a voter that restarts on an empty volume', 'c', { disk: 'empty' }, false, 1],
    ['a voter that restarts on its store', 'c', {}, false, 0],
    ['a voter that has left, and returns with a new store', 'c', { disk: 'empty' }, true, 0],
    ['an observer with a new store', 'web', { disk: 'empty', role: 'observer' }, false, 0],
    ['a voter that now runs in memory', 'c', { disk: 'memory' }, false, 0],
  ] as const)
    it(`is ${count === 0 ? 'not ' : ''}emitted for ${what}`, async () => {
      await using deployment = new Deployment()
      await deployment.start('a b c', 'a b c')
      await deployment.start('web', 'a b c', { role: 'observer' })
      if (leaves) await deployment.until(deployment.coord(name).leave())
      await deployment.start(name, 'a b c', options)
      await deployment.advance(20_000)
      const warnings = deployment.warnings('COORD_WARN_STORE')
      assert.equal(warnings.length, count)
      for (const text of warnings) assert.match(text, /^c: the voter c has restarted with an empty store/)
    })
})
