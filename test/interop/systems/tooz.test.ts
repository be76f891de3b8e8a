/** Checks that OpenStack's tooz, as packaged by Debian, behaves the same on embedded-coord and on ZooKeeper. */
import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { promisify } from 'node:util'
import { skipOrFail } from '../../support/requirements.ts'
import { coordinations } from './coordination.ts'

/** Debian's Python interpreter. Other installations would not find the packages from apt. */
const python = '/usr/bin/python3'

describe("OpenStack's tooz coordination library", () => {
  before(function () {
    if (spawnSync(python, ['-c', 'import tooz, kazoo']).status === 0) return
    skipOrFail(this, 'this test needs the packages python3-tooz and python3-kazoo')
  })

  it('behaves the same against embedded-coord as against ZooKeeper', async () => {
    const results: string[] = []
    for (const [, start] of coordinations) {
      await using servers = await start()
      const { stdout } = await promisify(execFile)(python, ['test/interop/systems/coordinator.py', servers.addresses], {
        timeout: 60_000,
      })
      results.push(stdout)
      console.log(`      ${servers.name}: ${servers.memory} MiB`)
    }
    assert.match(results[0] as string, /^leader True 1$/m)
    assert.equal(results[0], results[1])
  })
})
