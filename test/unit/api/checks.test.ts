import assert from 'node:assert/strict'
import { checkOptions } from '../../../lib/api/options/checks.ts'

describe('checkOptions', () => {
  const known = ['timeoutMs', 'shared', 'signal']

  it('accepts missing, empty and known options', () => {
    checkOptions('lock', undefined, known)
    checkOptions('lock', {}, known)
    checkOptions('lock', { timeoutMs: 5, shared: true }, known)
  })

  it('ignores an unknown option whose value is undefined', () => {
    checkOptions('lock', { ttl: undefined }, known)
  })

  for (const [options, message] of [
    [{ timeout: 5 }, "unknown option 'timeout' of lock: did you mean 'timeoutMs'?"],
    [{ Shared: true }, "unknown option 'Shared' of lock: did you mean 'shared'?"],
    [{ sared: true }, "unknown option 'sared' of lock: did you mean 'shared'?"],
    [{ sharred: true }, "unknown option 'sharred' of lock: did you mean 'shared'?"],
    [{ shaerd: true }, "unknown option 'shaerd' of lock: did you mean 'shared'?"],
    [{ signel: null }, "unknown option 'signel' of lock: did you mean 'signal'?"],
    [{ signals: null }, "unknown option 'signals' of lock: did you mean 'signal'?"],
    [{ ttl: 5 }, "unknown option 'ttl' of lock: valid options are timeoutMs, shared, signal"],
    [{ constructor: 5 }, "unknown option 'constructor' of lock: valid options are timeoutMs, shared, signal"],
    [{ ['__proto__']: 5 }, "unknown option '__proto__' of lock: valid options are timeoutMs, shared, signal"],
    [5000, 'the options of lock must be an object, not 5000'],
    [null, 'the options of lock must be an object, not null'],
  ]) {
    it(`rejects ${JSON.stringify(options)}`, () => {
      assert.throws(() => checkOptions('lock', options, known), { name: 'TypeError', message })
    })
  }
})
