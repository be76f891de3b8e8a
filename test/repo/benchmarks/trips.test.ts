/** The limits on the calls, round trips and log entries of every operation. */
import assert from 'node:assert/strict'
import { countRow, countRows } from '../../../benchmarks/trips/count.ts'
import { recipeRows, rows } from '../../../benchmarks/trips/rows.ts'
import { advice, readRecord, risesOf } from '../../../benchmarks/trips/run.ts'
import * as recipes from '../../../lib/recipes/functions.ts'

describe('the record of round trips', () => {
  it('is not exceeded by any operation @slow', async () => {
    const rises = risesOf(await countRows(rows), readRecord())
    assert.ok(rises.length === 0, [...rises, advice].join('\n'))
  })

  it('has rows for every recipe', () => {
    const counted = Object.entries(recipeRows).filter(([, some]) => Object.keys(some).length > 0)
    assert.deepEqual(counted.map(([name]) => name).sort(), Object.keys(recipes).sort())
    assert.deepEqual(Object.keys(readRecord()), [...rows.keys()], advice)
  })

  it('rejects any rise, and a row without a record', () => {
    const counts = { calls: 2, trips: 2, entries: 1 }
    const counted = { same: counts, fewer: { ...counts, calls: 1 }, more: { ...counts, trips: 2.01 }, added: counts }
    assert.deepEqual(risesOf(counted, { same: counts, fewer: counts, more: counts }), [
      'more: trips rose from 2 to 2.01',
      'added has no record',
    ])
  })

  it('counts concurrent calls as one round trip, and neither idle time nor uncounted work', async () => {
    const counts = await countRow({
      count: 3,
      prepare({ client, sleep, uncounted }) {
        const one = client()
        return async (index) => {
          await uncounted(() => one.create(`/${index}`))
          await Promise.all([one.exists('/a'), one.exists('/b')])
          await sleep(40)
          await one.delete(`/${index}`)
        }
      },
    })
    assert.deepEqual(counts, { calls: 3, trips: 2, entries: 1 })
  })
})
