/** Two builds side by side: deploys of a version that evaluates more. */
import assert from 'node:assert/strict'
import { Bundle } from '../bundle.ts'
import type { Edit } from '../mutants/mutant.ts'
import { type App, Fleet } from '../process/fleet.ts'
import { until } from '../sockets/fixture.ts'

describe('two versions side by side', () => {
  const bundles: Bundle[] = []
  let current: string
  /** Also evaluates at the next level. */
  let newer: string

  async function built(edit?: Edit): Promise<string> {
    const bundle = await Bundle.of(['test/process/app.ts'], edit)
    bundles.push(bundle)
    return bundle.programOf('test/process/app.ts')
  }

  before(async () => {
    current = await built()
    newer = await built({ file: 'lib/core/zab/features.ts', find: 'featureLevel = 4', replace: 'featureLevel = 5' })
  })
  after(() => {
    for (const bundle of bundles) bundle[Symbol.dispose]()
  })

  async function replace(fleet: Fleet, index: number, build: string): Promise<void> {
    await fleet.apps[index]?.end()
    const back = await fleet.launch(index, build)
    await back.ask('write')
    await fleet.progress(10)
    await fleet.leader()
  }

  it('serve together and may be rolled back, until all voters know the higher level; then the old one is refused', async () => {
    await using fleet = new Fleet('none', 3, current)
    await fleet.start()
    await Promise.all(fleet.running().map((each) => each.ask('write')))
    await fleet.leader()
    await replace(fleet, 0, newer)
    await replace(fleet, 1, newer)
    await replace(fleet, 1, current)
    await replace(fleet, 1, newer)
    await replace(fleet, 2, newer)
    // The leader raises the level after it has seen all of them; before that an old one may come back.
    const refusalNow = async (): Promise<string | undefined> => {
      await (fleet.apps[2] as App).end()
      const refused = await fleet.launch(2, current).then(
        (late) => late.end(),
        (error: unknown) => String(error),
      )
      const back = await fleet.launch(2, newer)
      await back.ask('write')
      await fleet.progress(10)
      await fleet.leader()
      return refused ?? undefined
    }
    assert.match(await until('the old one is refused', refusalNow, 120_000), /level 5.*knows 4: deploy a newer version/)
    await fleet.check()
  })

  it('do not share a store: what was written at a higher level is not opened by a version that does not know it', async () => {
    await using fleet = new Fleet('level', 1, newer)
    await fleet.start()
    await fleet.apps[0]?.ask('write')
    await fleet.progress(10)
    await fleet.apps[0]?.end()
    await assert.rejects(fleet.launch(0, current), /level 5.*knows 4: deploy a newer version/)
    const back = await fleet.launch(0, newer)
    await back.ask('write')
    await fleet.progress(10)
    await fleet.check()
  })
})
