/** Only a shell expands `~`. Expanding it here would hide the data that is already in a folder of that name. */
import { emitWarning } from './warnings.ts'

export const tildeAdvice = "a leading ~ is not expanded, so use os.homedir() for the user's home directory"

export function warnOfTilde(directory: string): void {
  if (!directory.startsWith('~')) return
  const message = `the store ${directory} is below the working directory: ${tildeAdvice}`
  emitWarning('COORD_WARN_STORE', message, 'Move any existing data when you change the path.')
}
