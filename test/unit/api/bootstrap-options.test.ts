import assert from 'node:assert/strict'
import { checkJoinOptions } from '../../../lib/api/options/join-option-checks.ts'
import type { JoinOptions } from '../../../lib/api/options/join-options.ts'

const bootstrap = { description: 'a test lease', read: async () => undefined, replace: async () => false }
const valid = { bootstrap, listen: { port: 7400 } }

const rejected: readonly (readonly [title: string, options: object, name: string, message: RegExp])[] = [
  ['an undefined lease', { ...valid, bootstrap: undefined }, 'TypeError', /bootstrap must be a BootstrapLease/],
  ['a string as the lease', { ...valid, bootstrap: 'orders' }, 'TypeError', /such as kubernetesLease/],
  [
    'an undefined lease with a thread module',
    { ...valid, bootstrap: undefined, thread: new URL('file:///a.js') },
    'TypeError',
    /BootstrapLease/,
  ],
  ['a lease without listen', { bootstrap }, 'TypeError', /bootstrap option requires the listen option/],
  ['a lease with peers', { ...valid, peers: ['ws://a:1'] }, 'TypeError', /either bootstrap or peers/],
  ['a lease with storage', { ...valid, storage: {} }, 'TypeError', /either bootstrap or storage/],
  ['a lease with a directory', { ...valid, storage: '/coord' }, 'TypeError', /either bootstrap or storage/],
  ['a lease with share', { ...valid, share: '/coord' }, 'TypeError', /either bootstrap or share/],
  ['a lease with restoreFrom', { ...valid, restoreFrom: 'backup' }, 'TypeError', /either bootstrap or restoreFrom/],
  ['a lease with the observer role', { ...valid, role: 'observer' }, 'TypeError', /may become the only voter/],
  ['replaceAfterMs without a lease', { replaceAfterMs: 30_000 }, 'TypeError', /needs the bootstrap option/],
  [
    'an infinite replaceAfterMs',
    { ...valid, replaceAfterMs: Number.POSITIVE_INFINITY },
    'TypeError',
    /milliseconds, not Infinity/,
  ],
  ['a replaceAfterMs below 1 s', { ...valid, replaceAfterMs: 30 }, 'RangeError', /must be from 1000/],
  [
    'a session timeout above half of replaceAfterMs',
    { ...valid, sessionTimeoutMs: 15_001 },
    'RangeError',
    /at most half/,
  ],
]

describe('bootstrap option validation', () => {
  for (const [title, options, name, message] of rejected)
    it(`rejects ${title}`, () => assert.throws(() => checkJoinOptions(options as JoinOptions), { name, message }))

  it('accepts a sessionTimeoutMs that is unset or exactly half of replaceAfterMs', () => {
    assert.doesNotThrow(() => checkJoinOptions({ ...valid, sessionTimeoutMs: 15_000 }))
    assert.doesNotThrow(() => checkJoinOptions({ ...valid, replaceAfterMs: 4000 }))
  })
})
