/** The cost and ordering of jobs in large numbers. */
import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'
import { onCall } from '../recipes/fixture.ts'

const count = 5000

describe('a job queue under load @slow', () => {
  it('needs about two writes per job and almost no reads', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', networkDelayMs: 1 })
    const { coords } = ensemble
    const jobs = 600
    let done = 0
    let [reads, writes] = [0, 0]
    for (const { session } of coords) {
      onCall(session, 'readNow', () => (reads += 1))
      onCall(session, 'perform', ({ kind }) => (writes += kind === 'write' ? 1 : 0))
    }
    const count = (): void => {
      done += 1
    }
    for (const coord of coords) await ensemble.until(coord.jobs('mails').work(count, { capacity: 50 }))
    // The first submission creates the parent nodes.
    await ensemble.until(coords[0].jobs('mails').submit(0))
    await ensemble.advance(1_000)
    done = 0
    reads = 0
    writes = 0
    const submitted = Array.from({ length: jobs }, (_, index) =>
      (coords[index % 3] as (typeof coords)[0]).jobs('mails').submit(index),
    )
    await ensemble.until(Promise.all(submitted))
    while (done < jobs) await ensemble.advance(10)
    assert.ok(writes < 2.3 * jobs, `${writes} writes of ${jobs} jobs`)
    assert.ok(reads < 0.1 * jobs, `${reads} reads of ${jobs} jobs`)
  })

  it('delivers job values intact, whatever their size and content', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const jobs = ensemble.coords[0].jobs<Uint8Array | undefined>('mails')
    const values = [undefined, ...[0, 1, 0xff00, 0x1_0000, 0x2_0000].map((length) => new Uint8Array(length).fill(10))]
    const got: unknown[] = []
    await ensemble.until(
      jobs.work((value) => {
        got.push(value)
      }),
    )
    for (const value of values) await ensemble.until((await ensemble.until(jobs.submit(value))).result())
    assert.deepEqual(got, values)
  })

  it('starts backlogged jobs by priority, then in submission order, when a worker joins', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    const jobs = coord.jobs<number>('mails')
    for (let start = 0; start < count; start += 500)
      await ensemble.until(Promise.all(Array.from({ length: 500 }, (_, index) => jobs.submit(start + index))))
    await ensemble.until(jobs.submit(-1, { priority: -1 }))
    await ensemble.until(jobs.submit(-2, { priority: -1, id: 'urgent' }))

    let reads = 0
    onCall(coord.session, 'readNow', ({ type }) => (reads += type === 'getData' ? 1 : 0))
    const started: number[] = []
    const readBefore: number[] = []
    const worker = await ensemble.until(
      jobs.work(
        (value) => {
          started.push(value)
          readBefore.push(reads)
        },
        { capacity: 10 },
      ),
    )
    while (started.length < count + 2) await ensemble.advance(100)
    assert.deepEqual(started.slice(0, 2), [-1, -2])
    assert.ok((readBefore[2] as number) < count / 2, `${readBefore[2]} reads before the first one without a priority`)
    const others = started.slice(2)
    assert.deepEqual(
      others.toSorted((one, other) => one - other),
      Array.from({ length: count }, (_, index) => index),
    )
    assert.ok(others.indexOf(0) < 500 && others.indexOf(count - 1) > count - 500)
    await ensemble.until(worker.close())
  })
})
