/** What operators see of a stalled store. The virtual clock tests the measurement itself. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mock } from 'node:test'
import { Registry } from 'prom-client'
import { observe } from '../../../adapters/metrics/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import type { Coord } from '../../../lib/index.ts'
import type { StorageChange } from '../../../lib/ports/index.ts'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { runCli } from '../adapters/run-cli.ts'
import { founders, test, until } from './fixture.ts'

const patient = { timing: { syncLimitMs: 60_000 }, sessionTimeoutMs: 120_000 }

/** Holds the commits of a store back until the result is disposed of. */
function hang(storage: FileStorage): Disposable {
  const commit = Reflect.get(storage, 'commit')
  const held: (() => void)[] = []
  const method = mock.method(storage, 'commit', async function (this: FileStorage, change: StorageChange) {
    await new Promise<void>((resolve) => held.push(resolve))
    return commit.call(this, change)
  })
  return {
    [Symbol.dispose]() {
      method.mock.restore()
      for (const resume of held) resume()
      assert.equal(held.length, 1, 'no commit may begin while another is pending')
    },
  }
}

/** Makes one write, and waits until the coord's warning, explanation and metric report the stall. */
async function untilReported(coord: Coord): Promise<void> {
  const codes: string[] = []
  coord.member.on('warning', (_, code) => codes.push(code))
  coord.create('/one').catch(() => {})
  await until('a warning', () => codes.includes('COORD_WARN_STORE_STALLED'))
  await until('an explanation', () => coord.explain().storeStalledMs !== undefined)
  const registry = new Registry()
  observe(coord, registry)
  assert.match(await registry.metrics(), /^embedded_coord_store_stalled_seconds.* \d\d/m)
}

describe('a stalled store', () => {
  test('is named by the CLI, and does not count for a follower of the last release', async (world) => {
    const [first, second, third] = founders(await freePorts(3), patient)
    const api = await released(lastRelease)
    const storage = new FileStorage(world.folder())
    const [leader, follower, joined] = await Promise.all([
      world.join({ ...first, storage }),
      world.join({ ...second, storage: new FileStorage(world.folder()) }),
      api.joinEnsemble({ ...(third as object), storage: new api.FileStorage(world.folder()) }),
    ])
    await using earlier = joined
    const untilWhole = () => until('all are up to date', async () => (await earlier.canStop()) && follower.canStop())
    await untilWhole()
    await leader.transferLeadership('member-1')
    await untilWhole()
    using _hung = hang(storage)
    await untilReported(leader)
    for (const [command, code] of [
      ['status', 0],
      ['why member-1', 0],
      ['can-stop member-2', 1],
      ['can-stop member-2 member-2', 1],
    ] as const) {
      const said = await runCli([...command.split(' '), '--peers', follower.member.address], {}, false)
      assert.match(said.text, /the store of member-1 has not completed a write/, command)
      assert.doesNotMatch(said.text, /writes are blocked/)
      assert.equal(said.code, code, command)
    }
    assert.deepEqual([await earlier.canStop(), await leader.canStop()], [false, true])

    // The stalled member cannot follow a new leader, so that leader must answer for it.
    await follower.transferLeadership('member-2')
    await Promise.all([follower.sync(), earlier.sync()])
    const { text } = await runCli(['can-stop', 'member-1', '--peers', follower.member.address], {}, false)
    assert.deepEqual([leader.explain().serving, text.slice(0, 3)], [false, 'yes'])
  })

  test('is reported through share and thread, and status says that it blocks writes', async (world) => {
    const [share, folder] = [join(world.folder(), 'share'), world.folder()]
    const thread = new URL(`./stalling-options.ts?${folder}`, import.meta.url)
    const [shared, threaded] = await Promise.all([world.join({ share }), world.join({ thread })])
    using _hung = hang(FileStorage.prototype)
    writeFileSync(join(folder, 'state'), 'hung')
    using _hungInThread = { [Symbol.dispose]: () => writeFileSync(join(folder, 'state'), '') }
    await Promise.all([untilReported(shared), untilReported(threaded)])
    const { text, code } = await runCli(['status', '--share', share], {}, false)
    assert.match(text, /^writes are blocked.*has not completed a write for \d\d+ s/s)
    assert.equal(code, 2)
  })
})
