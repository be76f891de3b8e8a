/** Ephemeral nodes that a client has put where the state machine creates children. */

import assert from 'node:assert/strict'
import { fileURLToPath } from 'node:url'
import { joinEnsemble, verifySnapshot } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

describe('an ephemeral node in a job queue', () => {
  it('gets no child when a worker suspends it as a job, and ends with its session', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'utf8' })
    const [coord] = ensemble.coords
    const [session, jobs] = [await coord.openSession(), coord.jobs('mails')]
    const worker = await jobs.work((_, run) => run.sleep('a day', 86_400_000))
    await jobs.submit('1', { id: 'model', delayMs: 86_400_000 })
    const [job, assignment] = ['/jobs/mails/items/stray', `/jobs/mails/inbox/${worker.id}/stray`]
    await session.create(job, (await coord.getData('/jobs/mails/items/model')).data, { mode: 'ephemeral' })
    await session.create(assignment, JSON.stringify({ attempt: 1, failures: 0, confirm: 'soon' }))
    await ensemble.advance(5000)
    assert.equal(await coord.exists(assignment), undefined)
    assert.equal((await coord.exists(job))?.numChildren, 0)
    await session.close()
    assert.equal(await coord.exists(job), undefined)
  })

  it('gives way to the histories of several child jobs', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8', sessionTimeoutMs: 60_000 })
    const jobs = coord.jobs('mails')
    await jobs.work(async (value, run) => {
      if (value !== 'parent') return value
      const children = await Promise.allSettled(['a', 'b', 'c'].map((name) => run.child(name, jobs, name)))
      return children.map(({ status }) => status).join()
    })
    await coord.create('/jobs/mails/steps', undefined, { mode: 'ephemeral' })
    assert.equal(await (await jobs.submit('parent')).result(), 'fulfilled,fulfilled,fulfilled')
  })

  it('does not prevent restoring a backup in which release 0.8.0 gave it descendants', async () => {
    // The ephemeral job `stray` has `run/a/b`.
    const restoreFrom = fileURLToPath(new URL('stray-nodes.snapshot', import.meta.url))
    await verifySnapshot(restoreFrom)
    await using coord = await joinEnsemble({ valueEncoding: 'utf8', restoreFrom })
    assert.equal((await coord.getData('/other')).data, 'kept')
    assert.deepEqual((await coord.getChildren('/jobs/mails/items')).children, ['model'])
  })
})
