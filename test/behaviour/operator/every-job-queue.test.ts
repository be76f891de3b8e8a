/** Operators and metrics see every job queue, wherever it is and whoever may read it. */
import assert from 'node:assert/strict'
import { type Coord, CREATOR_ALL_ACL, joinEnsemble } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { allSummaries } from '../../../lib/operator/job-lists.ts'
import { localContext } from '../../../lib/overviews/local-context.ts'
import { ensembleWorkOf } from '../../../lib/overviews/observed-work.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { until } from '../../support/until.ts'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const
const salaries = '/teams/payroll/jobs/salaries'

/** Submits a job to a nested, protected queue that has a stray child. */
async function submitSalary(coord: Coord<unknown>): Promise<void> {
  await coord.addAuth('digest', 'payroll:pw')
  await coord.create('/teams/payroll', undefined, { acl: CREATOR_ALL_ACL, parents: true })
  await coord.namespace('/teams/payroll', { recipeAcl: CREATOR_ALL_ACL }).jobs('salaries').submit(1)
  await coord.create(`${salaries}/stray`)
}

const waitingIn = ({ measurements }: Coord<unknown>) =>
  measurements.read().jobs.map(({ name, waiting }) => [name, waiting])

describe('a nested, protected job queue with a stray child', () => {
  it('has metrics on a member that never uses jobs', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
    const [a, b] = ensemble.coords
    await ensemble.until(Promise.all([submitSalary(b), b.jobs('mails').submit(1)]))
    for (let scrape = 0; scrape < 2; scrape += 1) {
      waitingIn(a)
      await ensemble.advance(15_000)
    }
    assert.deepEqual(waitingIn(a), [
      ['mails', 1],
      [salaries, 1],
    ])
  })

  it('has metrics if the member runs in a thread @slow', async () => {
    await using coord = await joinEnsemble({ ...options, thread: true })
    await submitSalary(coord)
    await until('the metrics are refreshed', () => waitingIn(coord).length > 0)
    assert.deepEqual(waitingIn(coord), [[salaries, 1]])
  })

  it('is listed, shown and paused by an operator', async () => {
    await using coord = await joinEnsemble(options)
    await submitSalary(coord)
    const operator = new Operator(coord)
    const lists = [await operator.jobs(), (await operator.work()).jobs, [await operator.jobsNamed(salaries)]]
    assert.deepEqual(
      lists.flat().map(({ name }) => name),
      [salaries, salaries, salaries],
    )
    assert.equal((await operator.jobAction(salaries, 'pause')).changed, 1)
    await operator.close()
  })
})

describe('a nested job queue', () => {
  it('is listed for a client, beside nodes that it may not read', async () => {
    await using coord = await joinEnsemble(options)
    await coord.namespace('/customers/eu/ann').jobs('mails').submit(1)
    await coord.create('/shop')
    await coord.create('/shop/items', 1, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'c' }] })
    const names = (await allSummaries(coord.recipeContext())).map(({ name }) => name)
    assert.deepEqual(names, ['/customers/eu/ann/jobs/mails'])
  })

  it('costs a client no round trip for each parent that it searches', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: 20, max: 20 } })
    const { client } = fleet.connect<unknown>({ valueEncoding: 'json' })
    const create = (_: unknown, id: number) => client.create(`/users/${id}/name`, 1, { parents: true })
    await fleet.until(Promise.all(Array.from({ length: 400 }, create)))
    await fleet.until(client.namespace('/users/7').jobs('mails').submit(1))
    const since = fleet.now
    assert.equal((await fleet.until(allSummaries(client.recipeContext()))).length, 1)
    const roundTrips = (fleet.now - since) / 40
    assert.ok(roundTrips < 60, `${roundTrips} round trips`)
  })
})

describe('job queues beyond a limit', () => {
  it('are added up in the metrics, and counted in a list that keeps the failures', async () => {
    await using coord = await joinEnsemble(options)
    const queueOf = (customer: number) => coord.namespace(`/c${1000 + customer}`).jobs('mails')
    await Promise.all(Array.from({ length: 104 }, (_, customer) => queueOf(customer).submit(1)))
    const worker = await queueOf(104).work(() => Promise.reject(new Error('declined')), { attempts: 1 })
    worker.on('failed', () => {})
    await assert.rejects((await queueOf(104).submit(1)).result())
    const context = localContext(coord.operating)
    const { jobs } = await ensembleWorkOf(context)
    const { oldestAt, ...others } = jobs[100] ?? assert.fail()
    assert.deepEqual(others, { name: '/other', waiting: 4, running: 0, failed: 1, workers: 1 })
    assert.deepEqual([jobs.length, typeof oldestAt], [101, 'number'])
    const { name, omitted } = (await allSummaries(context, { max: 10 })).at(-1) ?? {}
    assert.deepEqual([name, omitted], ['/c1104/jobs/mails', 95])
  })

  it("are not sought among all of an application's own nodes below a node named jobs", async () => {
    await using coord = await joinEnsemble(options)
    await Promise.all(Array.from({ length: 500 }, (_, id) => coord.create(`/app/jobs/${id}`, 1, { parents: true })))
    const { operating } = coord
    let reads = 0
    const node = (path: string) => {
      reads += 1
      return operating.node(path)
    }
    assert.deepEqual((await ensembleWorkOf(localContext({ ...operating, node }))).jobs, [])
    assert.ok(reads < 150, `${reads} reads`)
  })
})
