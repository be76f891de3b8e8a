/** Incremental JSON encoding of long operator responses. */
import assert from 'node:assert/strict'
import { jsonOf, plain } from '../../../lib/operator/plain.ts'
import { SystemClock } from '../../../lib/runtime/time/system-clock.ts'
import { SteppingClock } from '../../support/stepping-clock.ts'

describe('an operator response', () => {
  const answers: readonly unknown[] = [
    { total: 2, names: ['ü', '\u2028', undefined], none: undefined, empty: [], inner: { list: [1, { a: [] }] } },
    [],
    [[1], null],
    {},
    'text',
    null,
    new Date(0),
  ]

  it('is encoded to the same JSON that JSON.stringify produces', async () => {
    const clock = new SystemClock()
    for (const answer of answers) {
      const text = JSON.stringify(answer)
      assert.equal(Buffer.from(await jsonOf(clock, answer)).toString(), text)
      assert.deepEqual(JSON.parse(JSON.stringify(await plain(clock, answer))), JSON.parse(text))
    }
  })

  it('is encoded over several turns of the event loop if it is long @slow', async () => {
    const clock = new SteppingClock()
    const locks = Array.from({ length: 10_000 }, (_, index) => ({ path: `/locks/${index}` }))
    const text = Buffer.from(await jsonOf(clock, { total: locks.length, locks })).toString()
    assert.equal(text, JSON.stringify({ total: locks.length, locks }))
    assert.ok(clock.turns > 100, `${clock.turns} turns`)
  })
})
