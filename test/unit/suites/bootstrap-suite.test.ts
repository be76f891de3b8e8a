/** Checks that the bootstrap suite accepts a correct adapter and detects faulty adapters. */
import type { BootstrapLease } from '../../../lib/ports/index.ts'
import { type BootstrapFixture, bootstrapSuite } from '../../../lib/suites/index.ts'
import { expectKilled, testTogether } from './run-suite.ts'

interface Store {
  text: string | undefined
  isAvailable: boolean
}

type Fault = (correct: BootstrapLease, store: Store) => Partial<BootstrapLease>

function fixtureWith(fault: Fault): BootstrapFixture {
  const store: Store = { text: undefined, isAvailable: true }
  const check = (signal: AbortSignal): void => {
    signal.throwIfAborted()
    if (!store.isAvailable) throw new Error('the store is unavailable')
  }
  const correct: BootstrapLease = {
    description: 'a test lease',
    read: async (signal) => {
      check(signal)
      return store.text
    },
    replace: async (expected, next, signal) => {
      check(signal)
      if (store.text !== expected) return false
      store.text = next
      return true
    },
  }
  return {
    lease: () => ({ ...correct, ...fault(correct, store) }),
    remove: async () => {
      store.text = undefined
    },
    fail: async () => {
      store.isAvailable = false
    },
    recover: async () => {
      store.isAvailable = true
    },
  }
}

/** A `replace` that compares and writes in two steps whenever `isAffected` accepts the expected text. */
const nonAtomic =
  (isAffected: (expected: string | undefined) => boolean): Fault =>
  (correct, store) => ({
    replace: async (expected, next, signal) => {
      if (!isAffected(expected)) return correct.replace(expected, next, signal)
      if ((await correct.read(signal)) !== expected) return false
      store.text = next
      return true
    },
  })

const unavailable = 'calls reject while the store is unavailable, and succeed afterwards'

const faults: readonly (readonly [what: string, killer: string, fault: Fault])[] = [
  [
    'a first write that is not atomic',
    'exactly one concurrent writer creates the record',
    nonAtomic((expected) => expected === undefined),
  ],
  [
    'an update that is not atomic',
    'exactly one of several concurrent writers replaces the record',
    nonAtomic((expected) => expected !== undefined),
  ],
  [
    'an unconditional write',
    'replace writes nothing if the stored text differs from the expected text',
    (correct, store) => ({ replace: (_expected, next, signal) => correct.replace(store.text, next, signal) }),
  ],
  [
    'an update that recreates a deleted record',
    'replace with an expected value does not recreate a deleted record',
    (correct, store) => ({
      replace: (expected, next, signal) => correct.replace(store.text && expected, next, signal),
    }),
  ],
  [
    'a comparison against a cached text',
    'replace can overwrite a value written by another process without reading it first',
    (correct) => {
      let cached: string | undefined
      return {
        replace: async (expected, next, signal) => {
          if (cached !== undefined && cached !== expected) return false
          cached = next
          return correct.replace(expected, next, signal)
        },
      }
    },
  ],
  [
    'a read that stays stale forever',
    'read returns undefined before the first write, and the latest value afterwards',
    () => ({ read: async () => undefined }),
  ],
  [
    'a truncated text',
    'replace stores the text unchanged',
    (correct) => ({ replace: (expected, next, signal) => correct.replace(expected, next.slice(0, 255), signal) }),
  ],
  [
    'an outage that is reported as a missing record',
    unavailable,
    (correct) => ({ read: (signal) => correct.read(signal).catch(() => undefined) }),
  ],
  [
    'an outage that is reported as a conflict',
    unavailable,
    (correct) => ({ replace: (expected, next, signal) => correct.replace(expected, next, signal).catch(() => false) }),
  ],
  [
    'an ignored abort signal',
    'calls reject if their signal is already aborted',
    (correct) => ({ read: () => correct.read(new AbortController().signal) }),
  ],
]

describe('the bootstrap suite, with a correct in-memory adapter', () => {
  bootstrapSuite({ test: it, factory: () => fixtureWith(() => ({})) })
})

describe('the bootstrap suite detects @slow', () => {
  testTogether(
    faults.map(([what, killer, fault]) => [
      what,
      () => expectKilled((test) => bootstrapSuite({ test, factory: () => fixtureWith(fault) }), killer),
    ]),
  )
})
