/**
 * Remembers the services that have lost their last instance. The node of such a service is deleted within a minute, and
 * operators would then see nothing. The list is not stored, so it leaves no data behind for a service that is retired.
 */
import type { TreeChange } from '../../core/tree/operation.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Replica } from '../replica.ts'

const keptMs = 86_400_000
const servicesMax = 100

const slash = 47
/** The length of an instance's name, with the slash before it. */
const nameLength = 33
const instancePath = /\/services\/[^/]+\/[\da-f]{32}$/

export class EmptiedServices {
  readonly #clock: Pick<Clock, 'now'>
  /** When each service is forgotten, earliest first. */
  readonly #ends = new Map<string, number>()

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock
  }

  get paths(): readonly string[] {
    const now = this.#clock.now()
    return [...this.#ends].flatMap(([path, end]) => (end > now ? [path] : []))
  }

  onChanged(changes: readonly TreeChange[], replica: Pick<Replica, 'state'>): void {
    for (const { type, path } of changes) {
      if (path.charCodeAt(path.length - nameLength) !== slash || !instancePath.test(path)) continue
      const service = path.slice(0, -nameLength)
      this.#ends.delete(service)
      const node = type === 'deleted' ? replica.state.tree.find(service) : undefined
      if (node?.mode !== 'container' || node.numChildren > 0) continue
      this.#ends.set(service, this.#clock.now() + keptMs)
      if (this.#ends.size > servicesMax) this.#ends.delete(this.#ends.keys().next().value as string)
    }
  }
}
