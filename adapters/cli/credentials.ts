/**
 * Reads the CLI's secrets from environment variables or files, because arguments are visible to other users in the
 * process list.
 */
import { readFileSync } from 'node:fs'
import { secretIn, textOfFile } from '../../lib/base/text-file.ts'
import { UsageError } from './exits.ts'

/**
 * Returns the environment variable `name`, or else the content of the file at `<name>_FILE`. Returns undefined if
 * neither is set.
 */
export function credentialIn(environment: NodeJS.ProcessEnv, name: string): string | undefined {
  const value = environment[name]
  if (value !== undefined && value !== '') return value
  const file = environment[`${name}_FILE`]
  if (file === undefined || file === '') return undefined
  try {
    const text = secretIn(textOfFile(readFileSync(file)))
    if (text === '') throw new Error('the file is empty')
    // Such a space may be a slip of an editor or a part of the secret, so it is neither trimmed nor kept.
    if (/^[^\S\r\n]|[^\S\r\n]$/m.test(text))
      throw new Error(`a line begins or ends with a space: remove it, or set ${name} if it belongs to the secret`)
    return text
  } catch (error) {
    throw new UsageError(`${name}_FILE cannot be read: ${(error as Error).message}`)
  }
}

/** Redacts user names, passwords and queries from all URLs in a message. */
export const withoutPasswords = (text: string): string =>
  text.replace(/(?<=\b[a-z][a-z\d+.-]*:\/\/)\S+/gi, (rest) => {
    const [start, query] = [rest.lastIndexOf('@'), rest.indexOf('?')]
    return `${start === -1 ? '' : '…'}${rest.slice(Math.max(0, start), query === -1 ? undefined : query)}${query === -1 ? '' : '?…'}`
  })
