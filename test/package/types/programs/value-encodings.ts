/** Values by `cbor`, a store that survives `close`, and an orchestrator's options. */
import { type Coord, type EnvironmentMember, joinEnsemble, memberFromEnvironment } from 'embedded-coord'
import { createTestEnsemble, memoryStorage } from 'embedded-coord/testing'

interface Limits {
  readonly since: Date
  readonly perUser: Map<string, bigint>
}

const storage = memoryStorage()
const coord: Coord<unknown> = await joinEnsemble({
  storage,
  valueEncoding: 'cbor',
  onWaiting: (reason) => reason.length,
})
const limits = coord.namespace<Limits>('/limits')
await limits.create('/all', { since: new Date(), perUser: new Map([['ann', 5n]]) })
const left: bigint | undefined = (await limits.getData('/all')).data?.perUser.get('ann')
console.log(left)

// A held lock has a signal, and a stat a version.
const lock = await coord.lock('/lock')
const { stat } = await limits.getData('/all', lock)
await limits.setData('/all', undefined, stat)
await coord.close({ timeoutMs: 100 })

const given: EnvironmentMember = await memberFromEnvironment({ size: 3 })
await joinEnsemble({ ...given, secret: 'of all members', valueEncoding: 'cbor' })

await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'cbor' })
await ensemble.coords[0].create('/a', new Set([1]))
