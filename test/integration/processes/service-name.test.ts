/** A name in `peers` that leads to several machines, as that of a Compose service or a headless Service does. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { built } from '../../support/bundle.ts'
import { requireNamespaces, requireProgram } from '../../support/requirements.ts'

async function warningsWith(...addresses: string[]): Promise<string[]> {
  const program = await built('test/integration/processes/service-name.ts')
  const { stdout } = await promisify(execFile)('unshare', ['--net', process.execPath, program, ...addresses])
  return JSON.parse(stdout) as string[]
}

describe('a sole founder', () => {
  before(function () {
    requireNamespaces(this)
    requireProgram(this, 'ip', 'iproute2')
  })

  it('starts, and warns once if its name also resolves to other machines', async () => {
    const [warning = '', ...others] = await warningsWith('10.9.0.1', '10.9.0.2', '10.9.0.3')
    assert.match(
      warning,
      /ws:\/\/orders:7400.* also resolves to 10\.9\.0\.2, 10\.9\.0\.3\..*memberFromEnvironment.*bootstrap/,
    )
    assert.deepEqual(others, [])
  })

  for (const [situation, ...addresses] of [
    ['also has a loopback address', '10.9.0.1', '127.0.1.1'],
    ['also has an outdated address', '10.9.0.1', '10.9.1.77'],
    ['has only the address of the replica that it replaces', '10.9.0.2'],
  ])
    it(`does not warn if its name ${situation}`, async () => {
      assert.deepEqual(await warningsWith(...addresses), [])
    })
})
