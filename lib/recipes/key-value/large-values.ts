/**
 * Deletes and reads values that are too large for a write's response (`returnedBytesMax`). The client reads the values
 * in advance and sends them as `expected`, so the response only has to confirm them. If a value has changed in the
 * meantime, the state machine returns it or stops there, so later commands never overtake the command.
 */
import { valuesReadMax } from '../../api/values/size-limits.ts'
import {
  actions,
  commandsMax,
  type KeyCommand,
  type KeyResult,
  outcomes,
  returnedBytesMax,
} from '../../core/key-value/protocol.ts'
import type { ChildValue } from '../../ports/session-link.ts'

/** The approximate size limit of a batch of commands, in bytes. A larger command is sent alone. */
export const batchBytesMax = 0x8_0000

export const commandSize = ({ name, value, expected }: KeyCommand): number =>
  name.length + (value?.length ?? 0) + (expected?.length ?? 0)

const returnsValue = ({ action, expected }: KeyCommand): boolean =>
  action === actions.get || (action === actions.delete && expected === undefined)

interface StoreAccess {
  /** Reads the values of at least the first name. */
  read(names: readonly string[]): Promise<readonly ChildValue[]>
  write(commands: readonly KeyCommand[], signal: AbortSignal | undefined): Promise<readonly KeyResult[]>
}

/** A command, and the value that it is expected to return if that value does not fit into the response. */
interface Prediction {
  readonly command: KeyCommand
  readonly value: Uint8Array | undefined
}

export class LargeValues {
  /** Whether the store's recent values were too large to return. Only then is reading in advance worth its cost. */
  areLikely = false
  readonly #store: StoreAccess

  constructor(store: StoreAccess) {
    this.#store = store
  }

  /** Sends a prefix of the commands, and resolves with the results of those that were evaluated, possibly none. */
  async write(commands: readonly KeyCommand[], signal?: AbortSignal): Promise<readonly KeyResult[]> {
    if (this.areLikely && commands.some(returnsValue))
      return await this.#writePredicted(await this.#predict(commands), signal)
    const results = await this.#store.write(commands, signal)
    this.areLikely ||= results.length < commands.length
    return results
  }

  async #predict(commands: readonly KeyCommand[]): Promise<readonly Prediction[]> {
    const values = new Map<string, Uint8Array | undefined>()
    const predictions: Prediction[] = []
    let [bytes, count, returnedBytes] = [0, 0, 0]
    for (const [index, command] of commands.entries()) {
      const { action, name } = command
      if (returnsValue(command) && !values.has(name)) await this.#readAhead(commands.slice(index), values)
      const returned = returnsValue(command) ? values.get(name) : undefined
      returnedBytes += returned?.length ?? 0
      const prediction = { command, value: returnedBytes > returnedBytesMax ? returned : undefined }
      bytes += commandSize(command) + (prediction.value?.length ?? 0)
      count += commandsOf(prediction).length
      if (index > 0 && (bytes > batchBytesMax || count > commandsMax)) break
      predictions.push(prediction)
      if (action === actions.set || action === actions.setKeepingTtl || action === actions.delete)
        values.set(name, command.value)
    }
    this.areLikely = returnedBytes > returnedBytesMax
    return predictions
  }

  async #readAhead(commands: readonly KeyCommand[], values: Map<string, Uint8Array | undefined>): Promise<void> {
    const unknown = commands.filter((command) => returnsValue(command) && !values.has(command.name))
    const names = [...new Set(unknown.map(({ name }) => name))].slice(0, valuesReadMax)
    for (const [index, value] of (await this.#store.read(names)).entries())
      values.set(names[index] as string, value === null || value === 'denied' ? undefined : value)
  }

  async #writePredicted(predictions: readonly Prediction[], signal?: AbortSignal): Promise<readonly KeyResult[]> {
    const answers = await this.#store.write(predictions.flatMap(commandsOf), signal)
    const results: KeyResult[] = []
    let next = 0
    for (const prediction of predictions) {
      const first = answers[next]
      next += commandsOf(prediction).length
      const isConfirmed = prediction.value !== undefined && first?.outcome === outcomes.applied
      const result = isConfirmed ? { ...first, value: first.value ?? prediction.value } : answers[next - 1]
      if (result === undefined) break
      results.push(result)
    }
    this.areLikely ||= results.length < predictions.length
    return results
  }
}

/** A conditional delete is followed by the original delete, which takes effect only if the prediction was wrong. */
function commandsOf({ command, value: expected }: Prediction): readonly KeyCommand[] {
  if (expected === undefined) return [command]
  return command.action === actions.get ? [{ ...command, expected }] : [{ ...command, expected }, command]
}
