/** Processes of two releases share a member during a deploy: its store stays readable for the earlier one as long as that is there. */
import assert from 'node:assert/strict'
import type { Coord, JoinOptions } from '../../lib/index.ts'
import { joinEnsemble } from '../../lib/index.ts'
import { type Release, released } from '../released/build.ts'
import { until } from '../sockets/fixture.ts'
import { folderFor } from '../temp-folder.ts'

/** The level of the state machine in force, as a session of this process has heard. */
async function levelOf(coord: Coord<unknown>): Promise<number> {
  await coord.sync()
  return (coord as unknown as { recipeContext(): { session: { level: number } } }).recipeContext().session.level
}

describe('a shared member during a deploy', () => {
  let earlier: Release
  const folder = folderFor('each')
  let options: JoinOptions
  before(async function () {
    if (process.platform !== 'linux') this.skip()
    earlier = await released('d6cd491b')
  })
  beforeEach(() => {
    options = { share: folder.at('coord'), valueEncoding: 'json' }
  })

  it('takes the new level when the last process of the earlier release has ended, and then refuses it', async () => {
    const first = await earlier.joinEnsemble(options)
    const second = await earlier.joinEnsemble(options)
    await using current = await joinEnsemble(options)
    await first.close()
    // The present release hosts the member now, or the earlier one does: both can.
    await current.create('/kept', 1)
    await new Promise((resolve) => setTimeout(resolve, 7000))
    assert.ok((await levelOf(current)) < 4)
    await using third = await earlier.joinEnsemble(options)
    assert.equal((await third.getData('/kept')).data, 1)
    await third.close()
    await second.close()
    await until('the new level is in force', async () => (await levelOf(current)) === 4, 30_000)
    // While the member is hosted.
    await assert.rejects(earlier.joinEnsemble({ ...options, joinTimeoutMs: 2000 }), {
      code: 'COORD_PROTOCOL',
      message: /earlier release.*deploy the newer release/,
    })
    await current.close()
    // While it is not.
    await assert.rejects(earlier.joinEnsemble(options), { code: 'COORD_PROTOCOL', message: /deploy a newer version/ })
  }).timeout(120_000)

  it('has the new level at once where no earlier process has used the directory', async () => {
    await using current = await joinEnsemble(options)
    assert.equal(await levelOf(current), 4)
  }).timeout(60_000)
})
