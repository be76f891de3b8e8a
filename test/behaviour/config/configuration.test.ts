import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/index.ts'
import { leaderFirst } from '../../support/coords.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { configurationCases } from '../recipes/cases/configuration.ts'
import { openVirtualStage } from '../recipes/virtual-stage.ts'

configurationCases(openVirtualStage)

describe('an invalid configuration value', () => {
  const open = async () => {
    const ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const app = ensemble.coords[0].namespace('/app')
    const raw = app.namespace('/', { valueEncoding: 'utf8' })
    await ensemble.until(raw.create('/db/limit', '{ "max": 100, }', { parents: true }))
    return { ensemble, app, raw, [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose]() }
  }

  it('is reported with its path, once at startup and again after a change', async () => {
    await using setup = await open()
    const { ensemble, app, raw } = setup
    const reported: unknown[] = []
    const report = (error: unknown, path: string): void => {
      assert.ok(error instanceof CoordError)
      reported.push([path, error.path, error.message.includes(path)])
    }
    const start = async (): Promise<void> => {
      const limit = await app.cache('/db/limit', { default: 5 })
      limit.on('invalid', report)
      const tree = await app.treeCache('/db')
      tree.on('invalid', (_key, error, path) => report(error, path))
    }
    await ensemble.until(start())
    await ensemble.advance(10)
    const expected = ['/db/limit', '/db/limit', true]
    assert.deepEqual(reported.splice(0), [expected, expected])
    await ensemble.until(raw.setData('/db/limit', 'on'))
    assert.deepEqual(reported, [expected, expected])
  })

  it("triggers a warning with the node's path if no `invalid` listener is registered", async () => {
    await using setup = await open()
    const { ensemble, app } = setup
    const parse = (): never => assert.fail('rejected by parse')
    const warnings = await warningsDuring(async () => {
      await ensemble.until(app.cache('/db/limit', { parse }))
      await ensemble.advance(10)
      await ensemble.until(app.setData('/db/limit', 1))
    })
    assert.equal(warnings.length, 2)
    assert.match(String(warnings[0]), /\/db\/limit is invalid.*cannot be decoded/)
    assert.match(String(warnings[1]), /\/db\/limit is invalid.*rejected by parse/)
  })
})

describe('a configuration write on a lagging member', () => {
  it('cancels a rollout in progress even if the rollout has not yet been replicated to that member', async () => {
    await using ensemble = await createTestEnsemble({ size: 5, seed: 1, valueEncoding: 'json', networkDelayMs: 5 })
    const [leader, follower] = leaderFirst(ensemble.coords)
    const canary = await ensemble.until(leader.cache<number>('/limit'))
    const lagging = await ensemble.until(follower.cache<number>('/limit'))
    await ensemble.until(lagging.set(1))
    await ensemble.until(canary.rollOut(-1, { percent: 100 }).then(() => lagging.set(2)))
    await ensemble.advance(100)
    assert.deepEqual([canary.value, lagging.value], [2, 2])
  })
})
