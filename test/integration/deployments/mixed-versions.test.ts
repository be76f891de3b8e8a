/** Rolling out a build with a higher feature level alongside the current build. */
import assert from 'node:assert/strict'
import { featureLevel } from '../../../lib/core/features.ts'
import { Bundle, built } from '../../support/bundle.ts'
import { type App, AppFleet } from '../processes/fleet.ts'
import { until } from '../sockets/fixture.ts'

const source = 'test/integration/processes/app.ts'
const current = await built(source)
const tooOld = new RegExp(`level ${featureLevel + 1}.*only up to ${featureLevel}: deploy a newer version`)

describe('feature level rollout', () => {
  let bundle: Bundle
  /** A build that also supports the next feature level. */
  let newer: string

  before(async () => {
    const edit = {
      file: 'lib/core/features.ts',
      find: `const featureLevel = ${featureLevel}`,
      replace: `const featureLevel = ${featureLevel + 1}`,
    }
    bundle = await Bundle.of([source], edit)
    newer = bundle.programOf(source)
  })
  after(() => bundle[Symbol.dispose]())

  async function replace(fleet: AppFleet, index: number, build: string): Promise<void> {
    await fleet.apps[index]?.end()
    await fleet.launchWriter(index, 0, build)
    await fleet.progress(10)
    await fleet.leader()
  }

  it('allows a downgrade until every voter runs the new build, and rejects the old build afterwards', async () => {
    await using fleet = new AppFleet('none', 3, current)
    await fleet.start()
    await fleet.leader()
    await replace(fleet, 0, newer)
    await replace(fleet, 1, newer)
    await replace(fleet, 1, current)
    await replace(fleet, 1, newer)
    await replace(fleet, 2, newer)
    // The leader raises the feature level once it has seen every voter. Until then, an old build can rejoin.
    const refusalNow = async (): Promise<string | undefined> => {
      await (fleet.apps[2] as App).end()
      const refused = await fleet.launch(2, current).then(
        (late) => late.end(),
        (error: unknown) => String(error),
      )
      await replace(fleet, 2, newer)
      return refused ?? undefined
    }
    assert.match(await until('the old one is refused', refusalNow, 120_000), tooOld)
    await fleet.check()
  })

  it('refuses to open a store that was written at an unsupported feature level', async () => {
    await using fleet = new AppFleet('level', 1, newer)
    await fleet.start()
    await fleet.progress(10)
    await fleet.apps[0]?.end()
    await assert.rejects(fleet.launch(0, current), tooOld)
    await fleet.launchWriter(0)
    await fleet.progress(10)
    await fleet.check()
  })
})
