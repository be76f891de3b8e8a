/** Translates the errors of `server.listen` into errors that suggest a remedy. */
import { CoordError } from '../../lib/base/errors.ts'
import { isWindows } from '../../lib/system/platform.ts'

/**
 * Converts `EADDRINUSE` and `EACCES` to `COORD_ADDRESS_IN_USE`, and returns any other error unchanged. `hint` is
 * appended to the message if the port is in use.
 */
export function listenError(error: NodeJS.ErrnoException, host: string, port: number, hint = ''): Error {
  const where = `${host}:${port}`
  const why: string | undefined = {
    EADDRINUSE: `another process listens on ${where}${hint}`,
    EACCES: isWindows()
      ? `Windows has reserved ${where}: choose a port that is not listed by netsh interface ipv4 show excludedportrange protocol=tcp`
      : `this process has no permission to listen on ${where} (ports below 1024 usually require elevated privileges)`,
  }[error.code ?? '']
  return why === undefined ? error : new CoordError('COORD_ADDRESS_IN_USE', why, { cause: error })
}
