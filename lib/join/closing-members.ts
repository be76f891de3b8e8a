/** Explains a join that fails beside a member whose `close()` was not awaited, as in a hot reload. */
import { CoordError } from '../base/errors.ts'
import type { Coord } from '../coord/coord.ts'

/** The set is global, because a hot reload may load this module again. */
const key = Symbol.for('embedded-coord.closingMembers')
const globals = globalThis as { [key]?: Set<object> }

export async function joinBesideClosingMembers(join: () => Promise<Coord<unknown>>): Promise<Coord<unknown>> {
  globals[key] ??= new Set()
  const closing = globals[key]
  const isAnyClosing = closing.size > 0
  try {
    const coord = await join()
    coord.listWhileClosing(closing)
    return coord
  } catch (error) {
    const isInUse = error instanceof CoordError && ['COORD_STORE_LOCKED', 'COORD_ADDRESS_IN_USE'].includes(error.code)
    if (!isAnyClosing || !isInUse) throw error
    const advice = 'a member of this process was still closing: await its close() before you join again'
    throw new CoordError(error.code, `${advice}. If that is not the cause, ${error.message}`, { cause: error.cause })
  }
}
