/** A name in `peers` that leads to several machines, as that of a Compose service or a headless Service does. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { built } from '../../support/bundle.ts'
import { requireNamespaces, requireProgram } from '../../support/requirements.ts'

async function outcomeWith(host: string, ...addresses: string[]): Promise<string> {
  const program = await built('test/integration/processes/service-name.ts')
  const { stdout } = await promisify(execFile)('unshare', ['--net', process.execPath, program, host, ...addresses])
  return stdout.trim()
}

describe('a sole founder', () => {
  before(function () {
    requireNamespaces(this)
    requireProgram(this, 'ip', 'iproute2')
  })

  for (const [situation, ...addresses] of [
    ['also resolves to other machines', '10.9.0.1', '10.9.0.2', '10.9.0.3'],
    ['resolves only to another machine or a virtual address', '10.9.0.2'],
  ])
    it(`is rejected if its name ${situation}`, async () => {
      assert.match(
        await outcomeWith('10.9.0.1', ...addresses),
        /^COORD_FOUNDERS_DIFFER .*ws:\/\/orders:7400.* other processes.*memberFromEnvironment.*bootstrap.*omit peers/,
      )
    })

  for (const [situation, host = '', ...addresses] of [
    ['also has a loopback address', '10.9.0.1', '10.9.0.1', '127.0.1.1'],
    ['also has an outdated address', '10.9.0.1', '10.9.0.1', '10.9.1.77'],
    ['has only the outdated address of its predecessor', '10.9.0.1', '10.9.1.77'],
    ['does not resolve yet', '10.9.0.1'],
    ['also has a local address that no interface lists', '0.0.0.0', '10.9.0.1', '10.9.0.2'],
  ])
    it(`starts if its name ${situation}`, async () => {
      assert.equal(await outcomeWith(host, ...addresses), 'has founded')
    })
})
