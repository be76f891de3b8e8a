/** Applies a stored log to a state outside a running member. */

import { featureLevel } from '../../core/features.ts'
import type { ReplicatedState } from '../../core/state/apply.ts'
import { TreeMachine } from '../../core/state/tree-machine.ts'
import { type Batch, batchChangesMax, lastOf } from '../../core/zab/batch.ts'
import { configurationText } from '../../core/zab/configuration.ts'
import type { ConfigurationHistory } from '../../core/zab/configuration-history.ts'

export function requireKnownLevel({ latest }: ConfigurationHistory): void {
  const level = latest?.configuration.features ?? 0
  if (level > featureLevel)
    throw new Error(`a newer release wrote it at feature level ${level}: deploy a newer version`)
}

export class LogReplay {
  readonly #configurations: ConfigurationHistory
  readonly #machine: TreeMachine

  constructor(state: ReplicatedState, configurations: ConfigurationHistory) {
    const ignore = (): void => {}
    this.#configurations = configurations
    this.#machine = new TreeMachine(state, batchChangesMax, {
      changed: ignore,
      applied: ignore,
      replaced: ignore,
      levelAt: (zxid) => configurations.levelAt(zxid),
      configurationAt: (zxid) => {
        const logged = configurations.of(zxid)
        return logged && configurationText(logged.configuration, zxid)
      },
    })
  }

  /** Applies the batch that follows the state, and yields after each slice of the work. */
  *apply(batch: Batch): Generator<void, void, undefined> {
    const last = lastOf(batch)
    if (this.#configurations.append(batch)) requireKnownLevel(this.#configurations)
    while (this.#machine.lastZxid < last) {
      this.#machine.deliver(batch, batchChangesMax)
      yield
    }
    this.#configurations.prune(last)
  }
}
