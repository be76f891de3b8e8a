/**
 * A fixed log of rate-limit operations that each feature level evaluates differently: mixed periods, invalid keys, legacy
 * nodes, ACLs and quotas.
 */
import { createHash } from 'node:crypto'
import { zxidOf } from '../../../../lib/base/zxid.ts'
import type { Operation } from '../../../../lib/core/tree/operation.ts'
import { formatLimits, limitsPathOf } from '../../../../lib/core/tree/quota.ts'
import { Random } from '../../../../lib/testing/random.ts'
import { bytes, create, Fixture } from '../tree/fixture.ts'

/** Returns a digest of all answers and changes. */
export function replayAtLevel(level: number): string {
  const random = new Random(4, 'limits')
  const below = (max: number): number => Math.floor(random.random() * max)
  const fixture = new Fixture()
  const digest = createHash('sha256')
  let [counter, clockMs] = [10, 10]
  const apply = (operation: Operation): void => {
    counter += 1
    const stamp = { zxid: zxidOf(1, counter), timeMs: 1000 + clockMs, clockMs, level }
    const { result, changes } = fixture.state.apply(stamp, fixture.writeRequest(operation))
    const outcome = result.type === 'decide' ? result.answer : result.type
    digest.update(JSON.stringify([outcome, changes.map(({ type, path, data }) => [type, path, [...(data ?? [])]])]))
  }
  const key = (): string => random.pick(['a', 'a', 'a', 'b', 'c', 'd', 'e', 'x/y', ''])
  const period = (): number => random.pick([100, 1000, 1000, 1000, 20_000])
  const acl = () => [{ scheme: 'world', id: 'anyone', permissions: random.pick(['acdrw', 'acdrw', 'acdr', 'acrw']) }]
  apply(create('/app'))
  apply(create(limitsPathOf('/app'), { data: bytes(formatLimits({ hardCount: 4 })), parents: true }))
  for (let step = 0; step < 5000; step += 1) {
    clockMs += below(random.chance(0.01) ? 30_000 : 30)
    const terms = { limit: random.pick([2, 50, 500]), perMs: period(), lateMs: below(40), uses: below(3) }
    const grant = random.pick([
      { serial: 0, end: 0, uses: below(3) },
      { serial: step - below(20) + 20, end: clockMs + terms.perMs - below(60), uses: 1 },
    ])
    const back = random.chance(0.2) ? [{ key: key(), ...grant }] : []
    const items = Array.from({ length: below(4) }, () => ({ key: key(), calls: below(3) }))
    apply({
      type: 'decide',
      path: '/app',
      request: { of: 'limit', ...terms, isFixed: random.chance(0.2), back, items },
    })
    if (random.chance(0.02)) apply({ type: 'setAcl', path: '/app', acl: acl(), version: -1 })
    if (random.chance(0.02)) apply({ type: 'delete', path: `/app/${key()}`, version: -1 })
    if (!random.chance(0.03)) continue
    const data = bytes(JSON.stringify({ perMs: period(), slices: [], last: [10, below(3)] }))
    apply(create(`/app/${key()}`, { data, mode: 'persistent-ttl', ttlMs: period() + 10_000, acl: acl() }))
  }
  return digest.digest('hex').slice(0, 16)
}
