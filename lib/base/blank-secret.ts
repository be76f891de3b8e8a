/** Rejects a secret or password that is the result of a missing environment variable. */

/** The error does not quote the value. A template literal turns a missing variable into the word `undefined`. */
export function requireSecret(name: string, secret: unknown): void {
  if (typeof secret === 'string' && !/^(?:undefined|null)?$/.test(secret.trim())) return
  throw new TypeError(
    `${name} must be a non-empty string, and not only whitespace or 'undefined': is an environment variable missing?`,
  )
}
