/**
 * Repeatedly sends SIGKILL to one, two or all three durable members of an ensemble under load. Several ensembles run in
 * parallel because each is mostly idle; half use LevelDB and half use the file store. Set CYCLES=1000 for a long run,
 * and START to vary the run.
 */

import { Prng } from '../../simulation/core/prng.ts'
import { firstSeed } from '../../support/seeds.ts'
import { type App, AppFleet } from '../processes/fleet.ts'

const cycles = Number(process.env['CYCLES'] ?? 200)
const seed = firstSeed()
const ensembles = 4
/** The delay between the writes of a process, which leaves CPU time for the other processes. */
const paceMs = 15

async function kill(ensemble: number, count: number): Promise<AppFleet> {
  const random = new Prng(seed, `kills ${ensemble}`)
  await using fleet = new AppFleet(ensemble % 2 === 0 ? 'level' : 'file')
  await fleet.start(paceMs)
  for (let cycle = 0; cycle < count; cycle++) {
    await fleet.progress(10)
    const first = random.between(0, 2)
    const victims = [0, 1, 2].map((index) => (first + index) % 3).slice(0, random.pick([1, 1, 1, 2, 3]))
    await Promise.all(victims.map((index) => (fleet.apps[index] as App).kill()))
    const back = await Promise.all(victims.map((index) => fleet.launch(index)))
    await Promise.all(back.map((app) => app.ask('write', { paceMs })))
  }
  await fleet.leader()
  await fleet.check()
  return fleet
}

describe('durable members under kill -9', () => {
  it(`LG1: lose no acknowledged write in ${cycles} cycles`, async () => {
    const shares = Array.from({ length: ensembles }, (_, index) => Math.floor((cycles + index) / ensembles))
    const fleets = await Promise.all(shares.map((count, index) => kill(index, count)))
    const acknowledged = fleets.reduce((sum, fleet) => sum + fleet.acknowledged.size, 0)
    console.log(`      ${acknowledged} acknowledged writes, none lost`)
  }).timeout(1_800_000)
})
