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

/** Call this before anything that quotes `path`, because a URL may have a password or a signature. */
export function rejectUrl(option: string, path: string, expected = 'the path of a file'): void {
  // An env file may have left its quotes or a space.
  if (/^[\s"']*[a-z][a-z\d+.-]+:\/\//i.test(path))
    throw new TypeError(`${option} must be ${expected}, not the URL ${shown(withoutCredentials(path))}`)
}

export function requireAbsolute(option: string, directory: string): void {
  rejectUrl(option, directory, 'an absolute path')
  requireExactDirectory(option, directory)
  if (!isAbsolute(directory))
    throw new TypeError(
      `${option} must be an absolute path, so that it does not depend on the working directory. In this process, '${directory}' means ${resolve(directory)}`,
    )
}
