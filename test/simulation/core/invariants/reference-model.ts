/**
 * Every member produces the same result for each entry as a small, independent reference model. A failed entry changes
 * nothing.
 */

import { formatZxid, type Zxid, zxidZero } from '../../../../lib/base/zxid.ts'
import { ReplicatedState } from '../../../../lib/core/state/apply.ts'
import type { Applied } from '../../../../lib/core/tree/operation.ts'
import { digestOf } from '../../../unit/core/tree/digest.ts'
import { walk } from '../../../unit/core/tree/state.ts'
import { ModelEnsemble } from '../../world/model/ensemble.ts'
import type { CoreWorld } from '../core-world.ts'
import type { SimMember } from '../sim-member.ts'
import { type Invariant, Violation } from './invariant.ts'

export class ReferenceModel implements Invariant {
  readonly #model = new ModelEnsemble()
  /** The model's result for each entry. */
  readonly #answers = new Map<Zxid, string>()
  /** The feature level of each entry, and the nodes that it changed, in order, as watches see them. */
  readonly #changes = new Map<Zxid, string>()
  #last: Zxid = zxidZero

  onApplied(_world: CoreWorld, member: SimMember, { stamp, request, result, changes }: Applied): void {
    // The configuration text comes from the protocol, not the model. `DigestEquality` compares it across members.
    if (request.type === 'publishConfiguration' || member.isDiverged) return
    if (stamp.zxid > this.#last) {
      this.#last = stamp.zxid
      this.#answers.set(stamp.zxid, digestOf([this.#model.apply(request, stamp).result]))
    }
    if (result.type === 'error' && changes.length > 0) {
      throw new Violation('ReferenceModel', `${formatZxid(stamp.zxid)} fails and changes ${changes[0]?.path}`)
    }
    const changed = digestOf([stamp.level, changes])
    const known = this.#changes.get(stamp.zxid)
    this.#changes.set(stamp.zxid, known ?? changed)
    if (known !== undefined && known !== changed) {
      throw new Violation(
        'ReferenceModel',
        `${member.name} changes other nodes, in another order or at another feature level at ${formatZxid(stamp.zxid)}`,
      )
    }
    if (this.#answers.get(stamp.zxid) === digestOf([result])) return
    const what = request.type === 'write' ? request.operation.type : request.type
    throw new Violation(
      'ReferenceModel',
      `${member.name} answers ${formatZxid(stamp.zxid)} (${what}) with ${result.type}, the model does not`,
    )
  }

  /** Compares the whole trees. */
  onEnd(world: CoreWorld): void {
    const { tree: model } = this.#model
    const state = world.leader?.peer?.state
    if (!(state instanceof ReplicatedState)) return
    const there = [...walk(state.tree, '/')].map(({ path }) => path).filter((path) => path !== '/zookeeper/config')
    const wanted = model.paths().filter((path) => path !== '/zookeeper/config')
    const different = there.find((path) => !wanted.includes(path)) ?? wanted.find((path) => !there.includes(path))
    if (different !== undefined)
      throw new Violation('ReferenceModel', `${different} is in one tree and not in the other`)
    for (const path of wanted) {
      const node = state.tree.find(path)
      if (digestOf([node?.stat(), node?.data]) !== digestOf([model.stat(path), model.data(path)])) {
        throw new Violation('ReferenceModel', `${path} is not as in the model`)
      }
    }
  }
}
