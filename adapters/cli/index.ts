/** The `embedded-coord` command as a function, for a single executable, or for custom adapters. */
import { checkOptions } from '../../lib/api/options/checks.ts'
import { checkTransport } from '../../lib/api/options/join-option-checks.ts'
import { isCompiledBunBinary } from '../../lib/system/platform.ts'
import type { CliAdapters } from './command.ts'
import { UsageError } from './exits.ts'
import { runAsProcess } from './process.ts'

export type { PathHistory, RecentAction } from '../../lib/operator/actions.ts'
export type { ChangeView, History } from '../../lib/operator/audit-log.ts'
export type { ChangeReport } from '../../lib/operator/change-report.ts'
export type { GroupsView } from '../../lib/operator/job-groups.ts'
export type { JobsSummary, JobsView } from '../../lib/operator/job-lists.ts'
export type { JobView } from '../../lib/operator/job-view.ts'
export type {
  ChildView,
  ContenderView,
  EventView,
  FreeResult,
  LockList,
  LockView,
  NodeView,
  ProcessList,
  ProcessSum,
  SessionList,
  SessionView,
  StatView,
} from '../../lib/operator/shapes.ts'
export type { Usage } from '../../lib/operator/usage.ts'
export type { EntitiesView, OwnerView, QueueView, WorkersView } from '../../lib/operator/work.ts'
export type { ConfigurationOverview } from '../../lib/recipes/config/overview.ts'
export type { ScheduleOverview } from '../../lib/recipes/schedules/overview.ts'
export type { ServiceOverview } from '../../lib/recipes/services/overview.ts'
export type * from './json-output.ts'
export type { CliAdapters }

/**
 * Runs the command-line tool in place of the application, as `embedded-coord ...args` would. It uses this process's
 * environment and standard streams. Resolves with the exit code, and sets `process.exitCode` to it.
 *
 * Call it before the application starts anything, because the `lock` command starts the executable a second time.
 * @param args - The last arguments of this process's command line, such as `['status', '--json']`.
 * @param adapters - The application's custom transport and store, if it has any.
 * @example
 * if (process.argv[2] === 'coord') await runCli(process.argv.slice(3))
 * @example
 * await runCli(process.argv.slice(2), { transport: new MyTransport(), storage: (file) => new MyStorage(file) })
 */
export async function runCli(args: readonly string[], adapters: CliAdapters = {}): Promise<number> {
  if (!Array.isArray(args) || args.some((arg) => typeof arg !== 'string'))
    throw new TypeError('runCli expects an array of strings, such as process.argv.slice(3)')
  checkOptions('runCli', adapters, ['transport', 'storage'])
  checkTransport(adapters.transport)
  if (adapters.storage !== undefined && typeof adapters.storage !== 'function')
    throw new TypeError('the storage of runCli must be a function, such as (file) => new MyStorage(file)')
  const before = argumentsBefore(args)
  const selfArguments = (): readonly string[] => {
    if (before !== undefined) return before
    throw new UsageError("this command needs runCli to receive the end of the process's own command line")
  }
  const isCustom = (adapters.transport ?? adapters.storage) !== undefined
  const placeholder = isCustom ? ['node', 'YOUR_RUNCLI_SCRIPT'] : undefined
  const program = before ? [isSingleExecutable() ? process.execPath : process.argv0, ...before] : placeholder
  return await runAsProcess(args, selfArguments, { adapters, program })
}

/**
 * Returns the arguments with which `process.execPath` reaches the same call of `runCli` again, or undefined if `args`
 * is not the end of this process's command line.
 */
function argumentsBefore(args: readonly string[]): readonly string[] | undefined {
  const [, script, ...given] = process.argv
  const start = given.length - args.length
  if (script === undefined || args.some((arg, index) => arg !== given[start + index])) return undefined
  const before = given.slice(0, start)
  return isSingleExecutable() ? before : [...process.execArgv, script, ...before]
}

function isSingleExecutable(): boolean {
  if (process.versions['bun'] !== undefined) return isCompiledBunBinary()
  return process.getBuiltinModule?.('node:sea')?.isSea() === true
}
