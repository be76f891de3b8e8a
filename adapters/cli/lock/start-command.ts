/**
 * Spawns the command that runs under a lock. On Windows, many commands are batch scripts, such as `npm.cmd`. They must
 * run through `cmd.exe`, so their arguments are escaped to keep the shell from interpreting them.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { win32 } from 'node:path'
import { isWindows } from '../../../lib/system/platform.ts'

export function startCommand(command: string, words: readonly string[], env: NodeJS.ProcessEnv): ChildProcess {
  const script = isWindows() ? scriptOf(command, process.env) : undefined
  if (script === undefined) return spawn(command, words, { stdio: 'inherit', env })
  const shell = process.env['ComSpec'] ?? 'cmd.exe'
  const line = shellLine(script, words)
  return spawn(shell, ['/d', '/s', '/c', `"${line}"`], { stdio: 'inherit', env, windowsVerbatimArguments: true })
}

/**
 * Resolves a command as Windows does. Returns the path if it is a batch script, and undefined if it is an executable or
 * is not found.
 */
export function scriptOf(
  command: string,
  { PATH = '', PATHEXT = '.COM;.EXE;.BAT;.CMD' }: NodeJS.ProcessEnv,
  exists: (path: string) => boolean = existsSync,
): string | undefined {
  const endings = win32.extname(command) === '' ? PATHEXT.split(';') : ['']
  const directories = /[\\/]/.test(command) ? [''] : ['.', ...PATH.split(';')]
  const files = directories.flatMap((folder) => endings.map((ending) => win32.join(folder, `${command}${ending}`)))
  const found = files.find(exists)
  return found !== undefined && /\.(?:bat|cmd)$/i.test(found) ? found : undefined
}

/** Builds a `cmd.exe` command line that passes each argument to the script unchanged. */
export function shellLine(script: string, words: readonly string[]): string {
  // npm's `.bin` shims pass their arguments through the shell again, so escape them twice.
  const isTwice = /node_modules[\\/]\.bin[\\/]/i.test(script)
  const all = words.map((word) => (isTwice ? escaped(escaped(quoted(word))) : escaped(quoted(word))))
  return [escaped(quoted(script)), ...all].join(' ')
}

/** Quotes an argument by the Windows rules, in which a backslash is literal unless it precedes a quotation mark. */
const quoted = (word: string): string => `"${word.replace(/(\\*)"/g, '$1$1\\"').replace(/(\\+)$/, '$1$1')}"`

const escaped = (text: string): string => text.replace(/[()[\]%!^"`<>&|;, *?]/g, '^$&')
