import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { retryAfterStall, StallError } from '../../support/stalls.ts'

const never = Number.POSITIVE_INFINITY
const block = (ms: number): unknown => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

describe('retryAfterStall', () => {
  /** Returns the scales of the attempts, all of which fail by calling `fail`. */
  async function attemptsOf(stallMs: number, fail: () => never): Promise<number[]> {
    const scales: number[] = []
    const log = mock.method(console, 'log', () => {})
    const attempt = async (scale: number): Promise<void> => {
      scales.push(scale)
      fail()
    }
    await assert.rejects(retryAfterStall(stallMs, attempt), /wrong/).finally(() => log.mock.restore())
    return scales
  }

  it('does not repeat an attempt that fails without a stall', async () => {
    assert.deepEqual(await attemptsOf(never, () => assert.fail('wrong')), [1])
  })

  it('repeats an attempt that fails after a stall, at most twice', async () => {
    const failLate = (): never => {
      block(30)
      assert.fail('wrong')
    }
    assert.deepEqual(await attemptsOf(20, failLate), [1, 4, 16])
  })

  it('accepts a stall that the attempt has measured', async () => {
    const fail = (): never => {
      throw new StallError('wrong')
    }
    assert.deepEqual(await attemptsOf(never, fail), [1, 4, 16])
  })
})
