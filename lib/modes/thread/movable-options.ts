/** Selects the options to pass to the member's thread, and checks that they can be cloned. */
import { roundDurations } from '../../api/options/checks.ts'
import { type OptionRule, pickOptions } from '../../api/options/join-option-scopes.ts'
import type { JoinOptions } from '../../api/options/join-options.ts'

const staysInMainThread = ({ scope, isRelayed }: OptionRule): boolean => scope === 'client' || isRelayed === true

const remedy =
  "move this option to a module's default export, and set the thread option to that module's URL, for example new URL('./coord-options.js', import.meta.url)"

/** Returns the options for the member's thread. Throws a `TypeError` that names any option that cannot be cloned. */
export function movableOptions(options: JoinOptions): JoinOptions {
  const movable = pickOptions(options, (rule) => !staysInMainThread(rule))
  for (const [name, value] of Object.entries(movable)) {
    const found = unmovable(name, value)
    if (found === undefined) continue
    if (found.startsWith('listen.server')) {
      throw new TypeError(
        "listen.server cannot be moved to the member's thread: use listen: { port }, or remove the thread option",
      )
    }
    throw new TypeError(`${found} cannot be copied to another thread: ${remedy}`)
  }
  return movable
}

/**
 * Merges in the options that a module exports. Throws a `TypeError` if the export is invalid or conflicts with
 * `options`.
 */
export function withExported(options: JoinOptions, exported: unknown, module: string): JoinOptions {
  if (typeof exported !== 'object' || exported === null)
    throw new TypeError(`${module} must export the options: export default { storage, transport, … }`)
  const misplaced = pickOptions(exported, staysInMainThread)
  for (const [name, value] of Object.entries(exported)) {
    if (value === undefined) continue
    if (name in misplaced)
      throw new TypeError(`${module} exports ${name}, which must be passed directly to joinEnsemble`)
    if (name in options)
      throw new TypeError(`${name} is both passed to joinEnsemble and exported by ${module}: remove one of them`)
  }
  return { ...roundDurations(exported), ...options }
}

/**
 * Returns the property path, such as `listen.server`, of the first value that structured cloning would reject or alter.
 * Returns `undefined` if the whole option can be cloned.
 */
function unmovable(name: string, value: unknown): string | undefined {
  if (typeof value === 'function' || typeof value === 'symbol') return name
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined
  const prototype: unknown = Object.getPrototypeOf(value)
  // Check the length of the prototype chain instead of comparing with `Object.prototype`, which is different for
  // objects from another realm, such as a test framework's sandbox.
  const isPlain = prototype === null || Object.getPrototypeOf(prototype) === null
  if (!Array.isArray(value) && !isPlain) return name
  for (const [key, part] of Object.entries(value)) {
    const found = unmovable(Array.isArray(value) ? `${name}[${key}]` : `${name}.${key}`, part)
    if (found !== undefined) return found
  }
  return undefined
}
