/** `share` with processes below the oldest compatible level. mixed-releases.test.ts covers the previous release. */
import assert from 'node:assert/strict'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { type Release, released } from '../../released/build.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('joinEnsemble with the share option', () => {
  let legacy: Release
  const folder = folderFor('each')
  let options: JoinOptions
  before(async function () {
    if (process.platform !== 'linux') this.skip()
    legacy = await released('0.2.0-alpha.2')
  })
  beforeEach(() => {
    options = { share: folder.at('coord'), valueEncoding: 'json' }
  })

  for (const release of ['0.2.0-alpha.2', '0.5.0', '0.9.0'])
    it(`fails if a ${release} process hosts the shared member, without disrupting that process`, async () => {
      await using host = await (await released(release)).joinEnsemble(options)
      const lock = await host.lock('/locks/kept')
      await assert.rejects(joinEnsemble(options), {
        code: 'COORD_PROTOCOL',
        message: /incompatible releases: .*first run all members with release 0\.14\.0/,
      })
      await host.create('/written', 1)
      assert.ok(lock.held)
    })

  it('opens a store written by 0.2.0-alpha.2, after which 0.2.0-alpha.2 processes can no longer join', async () => {
    const before = await legacy.joinEnsemble(options)
    await before.create('/kept', 1)
    await before.close()
    await using current = await joinEnsemble(options)
    assert.equal((await current.getData('/kept')).data, 1)
    await assert.rejects(legacy.joinEnsemble({ ...options, joinTimeoutMs: 2000 }), {
      code: 'COORD_PROTOCOL',
      message: /earlier release.*deploy the newer release/,
    })
    assert.ok(current.session.level >= 12)
    await current.close()
    // Without a host, the store itself rejects the old release.
    await assert.rejects(legacy.joinEnsemble(options), { code: 'COORD_PROTOCOL', message: /deploy a newer version/ })
  })
})
