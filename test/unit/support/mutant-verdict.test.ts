import assert from 'node:assert/strict'
import { CoordError, InvariantError } from '../../../lib/base/errors.ts'
import { zxidZero } from '../../../lib/base/zxid.ts'
import { EntryFailure } from '../../../lib/core/state/entry-failure.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { failureOf } from '../../simulation/core/failure.ts'
import { Violation } from '../../simulation/core/invariants/invariant.ts'
import { isCheck, isFailedCheck } from '../../simulation/mutants/verdict.ts'

describe('a test failure under a mutant', () => {
  const wrap = (cause: Error): Error => new Error('property failed', { cause })
  const judge = (error: Error) => [isFailedCheck(error), isFailedCheck(wrap(error)), isCheck(failureOf(error).check)]

  it('is a kill if an assertion or an invariant failed', () => {
    const violation = new Violation('TotalOrder', 'reordered')
    for (const error of [new assert.AssertionError({ message: 'wrong' }), new InvariantError('broken'), violation])
      assert.deepEqual(judge(error), [true, true, true])
  })

  it('is judged by its cause if it happened while an entry was applied', () => {
    const whileApplying = (cause: Error) => new EntryFailure(zxidZero, { type: 'noop' }, cause)
    assert.deepEqual(judge(whileApplying(new InvariantError('broken'))), [true, true, true])
    assert.deepEqual(judge(whileApplying(new TypeError('x'))), [false, false, false])
  })

  it('is no kill if the code crashed or the test timed out', () => {
    const timeout = Object.assign(new Error('timeout'), { code: 'ERR_MOCHA_TIMEOUT' })
    for (const error of [new SyntaxError('x'), new ReferenceError('x'), new TypeError('x'), timeout])
      assert.deepEqual(judge(error), [false, false, false])
  })

  it('is no kill if the code threw any other error', () => {
    for (const error of [new Error('x'), new CoordError('COORD_NO_NODE')])
      assert.deepEqual(judge(error), [false, false, false])
  })

  it('is a kill if a call makes no progress in virtual time', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    await assert.rejects(ensemble.until(new Promise(() => {}), 100), isFailedCheck)
  })
})
