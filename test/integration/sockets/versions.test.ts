/**
 * Members of adjacent releases form an ensemble and report their versions. Members of more distant releases reject each
 * other, but the newer release opens the older release's store.
 */
import assert from 'node:assert/strict'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { version } from '../../../lib/base/version.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { rejectsWithCause } from '../../support/stalls.ts'
import { runCli } from '../adapters/run-cli.ts'
import { founders, until, World } from './fixture.ts'

describe('a member of the current release', () => {
  it('forms an ensemble with the previous release, and reports each member’s version to peers and operators', async () => {
    const earlier = await released(lastRelease)
    const options = founders(await freePorts(3))
    const joins = [joinEnsemble, earlier.joinEnsemble, joinEnsemble].map((join, index) =>
      join(options[index] as object),
    )
    const coords = await Promise.all(joins)
    try {
      const expected = [version, lastRelease, version]
      const names = coords.map(({ member }) => member.name)
      for (const { member } of [coords[0], coords[2]] as typeof coords) {
        const seen = (): unknown[] => names.map((name) => member.members.find((one) => one.name === name)?.version)
        await until('all versions are known', () => `${seen().join()}` === expected.join())
      }
      const { code, text } = await runCli(['status', '--json', '--peers', coords[0]?.member.address ?? ''], {}, false)
      assert.equal(code, 0, text)
      const { members } = JSON.parse(text) as { members: { name: string; version?: string }[] }
      assert.deepEqual(
        new Map(members.map((one) => [one.name, one.version])),
        new Map(names.map((name, index) => [name, expected[index]])),
      )
    } finally {
      await Promise.all(coords.map((coord) => coord.close()))
    }
  })

  for (const release of ['0.1.0', '0.2.0-alpha.2', '0.2.0', '0.9.0'])
    it(`rejects peers that run release ${release}, but can read data that was stored by that release`, async () => {
      await using world = new World()
      const earlier = await released(release)
      const options = founders(await freePorts(2))
      const folders = options.map(() => world.folder())
      const join = (library: typeof earlier, index: number, joinTimeoutMs = 60_000): Promise<Coord> =>
        library.joinEnsemble({
          ...options[index],
          joinTimeoutMs,
          storage: new library.FileStorage(folders[index] as string),
        })
      const current = { joinEnsemble, FileStorage }
      const before = await Promise.all([0, 1].map((index) => join(earlier, index)))
      await before[0]?.create('/kept', new Uint8Array([7]))
      await Promise.all(before.map((coord) => coord.close()))

      const refused = /incompatible releases: .*upgrade all members to 0\.14\.0 first, or stop all members/
      const warnings: string[] = []
      const first = current.joinEnsemble({
        ...options[0],
        storage: new FileStorage(folders[0] as string),
        joinTimeoutMs: 60_000,
        waitFor: 'start',
      })
      const coord = await first
      coord.member.on('warning', (message) => warnings.push(message))
      try {
        await rejectsWithCause({ message: refused }, (joinTimeoutMs) => join(earlier, 1, joinTimeoutMs))
        await until('this side says it, too', () => warnings.some((warning) => refused.test(warning)))
        await using second = await join(current, 1)
        assert.deepEqual((await second.getData('/kept')).data, new Uint8Array([7]))
      } finally {
        await coord.close()
      }
    })
})
