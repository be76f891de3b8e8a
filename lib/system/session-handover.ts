/**
 * Records that the application has read the password of a client's own session. A later process may then attach that
 * session, so it must outlive a normal exit. The flag is global, because all copies of the package share an incarnation.
 */
const key = Symbol.for('embedded-coord.sessionHandover')
const globals = globalThis as { [key]?: true | (() => void) }

export function notePossibleHandover(): void {
  if (typeof globals[key] === 'function') globals[key]()
  globals[key] = true
}

/** Calls `act` unless the password has been read, and `undo` if it is read afterwards, as in a later exit listener. */
export function unlessHandedOver(act: () => void, undo: () => void): void {
  if (globals[key] === true) return
  act()
  globals[key] = undo
}
