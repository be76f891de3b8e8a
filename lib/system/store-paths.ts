/** Checks of a store's path. A process that resolves it differently would start a second, empty ensemble. */
import { isAbsolute, resolve } from 'node:path'
import { withoutCredentials } from '../base/errors.ts'
import { requireExact } from '../base/exact-text.ts'
import { shown } from '../base/foreign-text.ts'

export const tildeAdvice = "a leading ~ is not expanded, so use os.homedir() for the user's home directory"

/** Only a shell expands `~`. Expanding it here would hide the data that is already in a folder of that name. */
export function requireExactDirectory(option: string, directory: string): void {
  requireExact(option, directory, shown(resolve(directory)))
  if (directory.startsWith('~'))
    throw new TypeError(
      `${directory} is no home directory: ${tildeAdvice}. Any existing data is in ${resolve(directory)}`,
    )
}

export function requireAbsolute(option: string, directory: string): void {
  // The messages below would quote the password in a database's URL.
  if (/^[a-z][a-z\d+.-]+:\/\//i.test(directory))
    throw new TypeError(`${option} must be an absolute path, not the URL ${shown(withoutCredentials(directory))}`)
  requireExactDirectory(option, directory)
  if (!isAbsolute(directory))
    throw new TypeError(
      `${option} must be an absolute path, so that it does not depend on the working directory. In this process, '${directory}' means ${resolve(directory)}`,
    )
}
