/**
 * Classifies system call errors, so that safety checks can distinguish a definite result, such as "the file does not
 * exist", from an inconclusive failure.
 */

/** libuv has no name for EDQUOT, which is 122 on Linux, and 69 on macOS and the BSDs. */
export function isUnnamedQuotaError(error: unknown): boolean {
  const { code, errno } = (error ?? {}) as NodeJS.ErrnoException
  return (errno === -122 || errno === -69) && /^unknown/i.test(`${code}`)
}

export const codeOf = (error: unknown): string | undefined =>
  isUnnamedQuotaError(error) ? 'EDQUOT' : (error as NodeJS.ErrnoException | undefined)?.code

/** Whether the error means that the path does not exist. */
export const isAbsent = (error: unknown): boolean => codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR'

/** A rejection handler for a file that need not exist. */
export function ignoreAbsence(error: unknown): undefined {
  if (!isAbsent(error)) throw error
}

/** Whether the permission model of Node.js or Deno rejected the call. */
export const isDeniedByRuntime = (error: unknown): boolean =>
  codeOf(error) === 'ERR_ACCESS_DENIED' || (error instanceof Error && error.name === 'NotCapable')

/**
 * The error codes that indicate a denied operation. EAFNOSUPPORT is how systemd's `RestrictAddressFamilies` reports a
 * forbidden socket type.
 */
const deniedCodes: ReadonlySet<string | undefined> = new Set(['EACCES', 'EPERM', 'EROFS', 'EAFNOSUPPORT'])

/**
 * Whether file permissions or a sandbox denied the call. Unlike other failures, a denial is permanent, so a retry
 * cannot succeed.
 */
export const isDenied = (error: unknown): boolean => isDeniedByRuntime(error) || deniedCodes.has(codeOf(error))
