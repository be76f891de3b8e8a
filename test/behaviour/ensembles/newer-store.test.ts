/** A newer release writes commands and records that this one cannot decode. Its store must not be taken for a damaged one. */
import assert from 'node:assert/strict'
import { zxidOf, zxidZero } from '../../../lib/base/zxid.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import type { LoggedConfiguration } from '../../../lib/core/zab/configuration.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import type { StoredState } from '../../../lib/ports/index.ts'
import { encodeBatch } from '../../../lib/wire/log.ts'
import { encodeSnapshotHead } from '../../../lib/wire/stored.ts'
import { stored } from '../../unit/wire/samples.ts'

const [first, second] = [zxidOf(1, 1), zxidOf(1, 2)]
/** A list with one variant of a union that has no such index. */
const unknown = Uint8Array.of(0x81, 0x82, 0x17, 0x80)
const configurationAt = (features: number) => ({
  ...(stored.snapshotHead.configurations[0] as LoggedConfiguration).configuration,
  features,
})

const stores: Record<string, (level: number) => Omit<StoredState, 'values'>> = {
  checkpoint: (level) => {
    const configurations = [{ zxid: first, configuration: configurationAt(level), settledAt: first }]
    const chunks = [encodeSnapshotHead({ zxid: first, configurations, marks: [] }), unknown]
    return { checkpoint: { zxid: first, chunks }, records: [] }
  },
  log: (level) => {
    const requests = [{ type: 'reconfigure', configuration: configurationAt(level) }] as const
    const bytes = encodeBatch({ first, previous: zxidZero, timeMs: 1, clockMs: 1, settled: zxidZero, requests })
    const records = [
      { first, last: first, bytes },
      { first: second, last: second, bytes: unknown },
    ]
    return { checkpoint: undefined, records }
  },
}

for (const [part, storeAt] of Object.entries(stores))
  describe(`a store whose ${part} cannot be decoded`, () => {
    for (const [level, code] of [
      [featureLevel, 'COORD_STORE_DAMAGED'],
      [featureLevel + 1, 'COORD_PROTOCOL'],
    ] as const)
      it(`fails with ${code} at feature level ${level}, and is not written`, async () => {
        let commits = 0
        const storage = {
          durable: true,
          open: async () => ({ values: new Map(), ...storeAt(level) }),
          commit: async () => {
            commits += 1
          },
          close: async () => {},
        }
        await assert.rejects(joinEnsemble({ storage }), { code })
        assert.equal(commits, 0)
      })
  })
