/**
 * Checks that a key-value store is linearizable under crashes, partitions, stalls and expiry. SEEDS=300 START=1 runs
 * more seeds, and MEMBER=remote runs them over connections.
 */
import assert from 'node:assert/strict'
import { seedsToRun } from '../../support/seeds.ts'
import { thresholdsOf } from '../../support/thresholds/index.ts'
import { isLinearizable, type KeyCall, type RecordedCall } from './key-history.ts'
import { keyValue } from './key-value.ts'
import { runSeed } from './world.ts'

const seeds = seedsToRun(2)

describe('a key-value store under random faults', () => {
  for (const seed of seeds)
    it(`has a linearizable history (seed ${seed})`, async () => {
      using _thresholds = thresholdsOf(seed)
      await runSeed(seed, [keyValue])
    })
})

describe('the linearizability checker for keys', () => {
  const at = (began: number, call: KeyCall, result: unknown, ended = began + 1): RecordedCall => ({
    ...{ call, result },
    ...{ began, ended },
  })
  const get = (began: number, result: number | undefined) => at(began, { type: 'get' }, result)
  const set = at(0, { type: 'set', value: 5, ttlMs: 100 }, true)
  const unknownAdd = at(2, { type: 'add' }, undefined, Number.POSITIVE_INFINITY)
  const won = at(0, { type: 'set', value: 1, ifAbsent: true }, true)
  const cases: Record<string, readonly [isValid: boolean, ...history: RecordedCall[]]> = {
    'an expiry after the TTL': [true, set, get(50, 5), get(100, undefined)],
    'an add with an unknown outcome that takes effect late': [true, set, unknownAdd, get(10, 5), get(20, 6)],
    'an expiry before the TTL': [false, set, get(50, undefined)],
    'a key that reappears': [false, set, get(100, undefined), get(110, 5)],
    'an add that counts twice': [false, set, unknownAdd, get(10, 7)],
    'a stale read': [false, set, at(10, { type: 'add' }, 6), get(20, 5)],
    'two winners of ifAbsent': [false, won, won],
  }
  for (const [label, [isValid, ...history]] of Object.entries(cases))
    it(`${isValid ? 'accepts' : 'rejects'} ${label}`, () => assert.equal(isLinearizable(history), isValid))
})
