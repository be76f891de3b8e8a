import assert from 'node:assert/strict'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Coord, Session } from '../../../lib/index.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

setFlagsFromString('--expose-gc')
const collect = runInNewContext('gc') as () => void

function bufferBytes(): number {
  // The second collection waits until the first has freed its buffers.
  collect()
  collect()
  return process.memoryUsage().arrayBuffers
}

/** Returns the bytes that stay in memory after a burst of 60 MB has failed. */
async function retainedAfterBurst(ensemble: TestEnsemble<3>, writer: Coord | Session): Promise<number> {
  const [coord, ...others] = ensemble.coords
  const before = bufferBytes()
  ensemble.partition([coord], others)
  const value = new Uint8Array(100_000)
  const writes = Array.from({ length: 600 }, (_, index) => writer.create(`/${index}`, value).catch(() => 'failed'))
  assert.deepEqual(new Set(await ensemble.until(Promise.all(writes))), new Set(['failed']))
  await ensemble.advance(15_000)
  return bufferBytes() - before
}

describe('a burst that fails because the quorum is lost @slow', () => {
  it('holds no memory for the rest of the outage', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const retained = await retainedAfterBurst(ensemble, ensemble.coords[0])
    assert.ok(retained < 10_000_000, `${retained} bytes`)
  })

  it('holds no memory although the application keeps the lost session', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const session = await ensemble.until(ensemble.coords[0].openSession())
    const retained = await retainedAfterBurst(ensemble, session)
    assert.equal(session.state, 'lost')
    assert.ok(retained < 10_000_000, `${retained} bytes`)
  })
})
