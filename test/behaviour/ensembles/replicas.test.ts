/** Ensembles with many observers: the number of links, and each member's view of the others. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'
import { countingLinks } from './counting-links.ts'

const observe = <S extends number, V>(ensemble: TestEnsemble<S, V>, count: number): Promise<Coord<V>[]> =>
  Promise.all(Array.from({ length: count }, () => ensemble.join({ role: 'observer' })))

const rolesSeenBy = ({ member }: Coord): string => member.members.map(({ role }) => role).join(' ')

describe('observers (non-voting members)', () => {
  it('connect only to voters and do not report each other as unreachable @slow', async () => {
    await countingLinks(async (links) => {
      await using ensemble = await createTestEnsemble({ size: 3, voters: 3 })
      const observers = await observe(ensemble, 8)
      await ensemble.advance(3000)
      assert.equal(links(), 3 + 3 * 8)
      for (const observer of observers) {
        assert.doesNotMatch(rolesSeenBy(observer), /unreachable/)
        assert.deepEqual(observer.explain().missing, [])
      }
      // A voter detects a missing observer, and an observer detects a missing voter.
      const [gone, witness] = observers as [Coord, Coord]
      const founder = ensemble.coords.find(({ member }) => member.role === 'follower') as Coord
      ensemble.crash(gone)
      ensemble.crash(founder)
      await ensemble.advance(3000)
      const missingFor = (coord: Coord): readonly (string | undefined)[] =>
        coord.explain().missing.map(({ name }) => name)
      assert.deepEqual(missingFor(witness), [founder.member.name])
      const leader = ensemble.coords.find(({ member }) => member.role === 'leader') as Coord
      assert.deepEqual(new Set(missingFor(leader)), new Set([founder.member.name, gone.member.name]))
    })
  })

  it('warn that client mode is preferable once their number exceeds the documented limit @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, voters: 3 })
    const warned = async (): Promise<boolean> => {
      const [observer] = await observe(ensemble, 1)
      let text = ''
      observer?.member.on('warning', (message) => {
        text += message
      })
      await ensemble.advance(100)
      return text.includes('`connect`')
    }
    await observe(ensemble, 26)
    assert.deepEqual([await warned(), await warned()], [false, true])
  })

  it('connect to every member after being promoted to voters', async () => {
    await countingLinks(async (links) => {
      await using ensemble = await createTestEnsemble({ size: 3, voters: 3 })
      const [heir] = await observe(ensemble, 5)
      await ensemble.advance(3000)
      const name = heir?.member.name as string
      await ensemble.until(ensemble.coords[0].reconfigure({ add: [{ name, role: 'voter' }], voters: 5 }))
      await ensemble.advance(3000)
      const voters = ensemble.coords[0].member.members.filter(({ voter }) => voter).length
      assert.equal(links(), (voters * (voters - 1)) / 2 + voters * (8 - voters))
    })
  })
})
