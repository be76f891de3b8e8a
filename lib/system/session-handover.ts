/**
 * Records that the application has read the password of a client's own session. A later process may then attach that
 * session, so it must outlive a normal exit. The flag is global, because all copies of the package share an incarnation.
 */
const key = Symbol.for('embedded-coord.sessionHandover')

export function notePossibleHandover(): void {
  Reflect.set(globalThis, key, true)
}

export const isHandoverPossible = (): boolean => key in globalThis
