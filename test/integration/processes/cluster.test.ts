import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Bundle } from '../../support/bundle.ts'
import { kill, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'

const source = 'test/integration/processes/cluster-worker.ts'

/** Starts the workers and returns the line that each worker prints. */
async function workersOn(place: 'port' | 'shared'): Promise<readonly string[]> {
  const [port] = await freePorts(1)
  using bundle = await Bundle.of([source])
  const primary = startProgram(bundle.programOf(source), [place, `${port}`])
  const said: string[] = []
  while (said.length < 3) said.push(`${(await once(primary, 'message'))[0]}`)
  await kill(primary, 'SIGTERM')
  return said.sort()
}

describe('joinEnsemble in node:cluster workers', () => {
  it('fails with COORD_ADDRESS_IN_USE in all but one worker if the workers use the same port', async () => {
    const [first, second, third] = await workersOn('port')
    assert.match(
      first ?? '',
      /^COORD_ADDRESS_IN_USE: another process listens on .*give each worker's member its own port/,
    )
    assert.equal(first, second)
    assert.equal(third, 'runs')
  })

  it('fails with COORD_ADDRESS_IN_USE if it is given an HTTP server whose port the workers share', async () => {
    const said = await workersOn('shared')
    const refused = said.filter((each) => each !== 'runs')
    // The first worker may have joined before the other workers started listening.
    assert.ok(refused.length >= 2, said.join())
    const expected = /^COORD_ADDRESS_IN_USE: the cluster module's workers share a port.*give each worker's member/
    for (const each of refused) assert.match(each, expected)
  })
})
