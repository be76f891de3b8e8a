/** Handles a `parse` option that returns a promise. The library does not await it, so a rejection would end the process. */
import { textOfError, warnOf } from '../../api/events/emit.ts'

/** Returns the result of `parse`. The application can still await it, and then receives the rejection. */
export function catchRejection<T>(parsed: T, onRejected: (error: unknown) => void = () => {}): T {
  // Other thenables, such as query builders, may run again for each call of `then`.
  if (Object.prototype.toString.call(parsed) === '[object Promise]') Promise.resolve(parsed).catch(onRejected)
  return parsed
}

/** Returns the result of `parse`, and warns if it rejects, because the value has been accepted by then. */
export function warnOfRejection<T>(parsed: T, path: string): T {
  return catchRejection(parsed, (error) => {
    const message = `${path} accepted an invalid value, because parse must be synchronous: ${textOfError(error)}`
    warnOf('COORD_WARN_INVALID_VALUE', message, error)
  })
}
