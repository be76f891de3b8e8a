/** The `embedded-coord` command as a function, for applications that ship as a single executable. */
import { isCompiledBunBinary } from '../../lib/system/platform.ts'
import { UsageError } from './exits.ts'
import { runAsProcess } from './process.ts'

/**
 * Runs the command-line tool in place of the application, as `embedded-coord ...args` would. It uses this process's
 * environment and standard streams. Resolves with the exit code, and sets `process.exitCode` to it.
 *
 * Call it before the application starts anything, because the `lock` command starts the executable a second time.
 * @param args - The last arguments of this process's command line, such as `['status', '--json']`.
 * @example
 * if (process.argv[2] === 'coord') await runCli(process.argv.slice(3))
 */
export async function runCli(args: readonly string[]): Promise<number> {
  if (!Array.isArray(args) || args.some((arg) => typeof arg !== 'string'))
    throw new TypeError('runCli expects an array of strings, such as process.argv.slice(3)')
  return await runAsProcess(args, () => argumentsBefore(args))
}

/** Returns the arguments with which `process.execPath` reaches the same call of `runCli` again. */
function argumentsBefore(args: readonly string[]): readonly string[] {
  const [, script, ...given] = process.argv
  const start = given.length - args.length
  if (script === undefined || args.some((arg, index) => arg !== given[start + index]))
    throw new UsageError("this command needs runCli to receive the end of the process's own command line")
  const before = given.slice(0, start)
  return isSingleExecutable() ? before : [...process.execArgv, script, ...before]
}

function isSingleExecutable(): boolean {
  if (process.versions['bun'] !== undefined) return isCompiledBunBinary()
  return process.getBuiltinModule?.('node:sea')?.isSea() === true
}
