/** The search of a queue's jobs finds what their rows and pages show. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from 'embedded-coord/testing'
import { Operator } from '../../../lib/operator/index.ts'

describe("the operator's list of jobs", () => {
  it('finds a job in every state by its labels, process, errors and visible value', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const jobs = coord.jobs<{ readonly state: string }>('mails')
    const run = ({ state }: { readonly state: string }) =>
      state === 'runs' ? new Promise(() => {}) : Promise.reject(new Error('no "mailbox"'))
    const submit = (state: string) => {
      const value = { state, to: 'ann', note: 'say "hi"', card: '4711-0815' }
      return ensemble.until(jobs.submit(value, { id: state, group: 'Acme', orderKey: `key-${state}` }))
    }
    for (const [state, attempts] of [
      ['failures', 1],
      ['waits', 9],
    ] as const) {
      const worker = await ensemble.until(jobs.work(run, { attempts, capacity: 2, graceMs: 0 }))
      worker.on('failed', () => {})
      if (state === 'waits') await submit('runs')
      await submit(state)
      await ensemble.advance(100)
      if (state === 'failures') await ensemble.until(worker.close())
    }
    const operator = new Operator(coord)
    const found = async (search: string, values = 200): Promise<string> => {
      const { runs, waits, failures } = await operator.jobsNamed('mails', { search, values, without: ['card'] })
      return [...runs, ...waits, ...failures].map(({ id }) => id).join()
    }
    for (const search of ['acme', 'KEY-', 'a pid 1', '"to": "ann"', '"to":"ann"', 'say "hi"', 'say \\"hi'])
      assert.equal(await found(search), 'runs,waits,failures', search)
    assert.equal(await found('no "mailbox"'), 'waits,failures')
    assert.equal(await found('in backoff'), 'waits')
    assert.deepEqual([await found('4711-0815'), await found('"to": "ann"', 0)], ['', ''])
    assert.deepEqual(
      (await operator.jobGroups('mails', { search: 'CME' })).groups.map(({ name }) => name),
      ['Acme'],
    )
    assert.deepEqual((await operator.jobGroups('mails', { search: 'aa' })).groups, [])
  })

  it('lists jobs that are due together in the order in which they start', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const ids = Array.from({ length: 12 }, (_, index) => `D${index}`)
    await ensemble.until(Promise.all(ids.map((id) => coord.jobs('mails').submit(id, { id, orderKey: 'ann' }))))
    const operator = new Operator(coord)
    for (const search of [undefined, 'ann']) {
      const { waits } = await operator.jobsNamed('mails', { search })
      assert.deepEqual(
        waits.map(({ id }) => id),
        ids,
        search,
      )
    }
  })
})
