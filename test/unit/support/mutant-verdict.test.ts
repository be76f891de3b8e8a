import assert from 'node:assert/strict'
import { InvariantError } from '../../../lib/base/errors.ts'
import { isFailedCheck } from '../../simulation/mutants/verdict.ts'

describe('a test failure under a mutant', () => {
  const wrap = (cause: Error): Error => new Error('property failed', { cause })

  it('is a kill if an assertion or an invariant failed', () => {
    for (const error of [new assert.AssertionError({ message: 'wrong' }), new InvariantError('broken')])
      assert.deepEqual([isFailedCheck(error), isFailedCheck(wrap(error))], [true, true])
  })

  it('is no kill if the code crashed or the test timed out', () => {
    const timeout = Object.assign(new Error('timeout'), { code: 'ERR_MOCHA_TIMEOUT' })
    for (const error of [new SyntaxError('x'), new ReferenceError('x'), new TypeError('x'), timeout])
      assert.deepEqual([isFailedCheck(error), isFailedCheck(wrap(error))], [false, false])
  })
})
