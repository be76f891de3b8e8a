/** The commands `jobs NAME --groups` and `jobs NAME limit`, which list a queue's groups and change its limits. */

import { limitsText } from '../../../lib/operator/run-text.ts'
import { troubleKinds } from '../../../lib/recipes/common/troubles.ts'
import type { GroupView } from '../../../lib/recipes/jobs/group-troubles.ts'
import type { JobRate } from '../../../lib/recipes/jobs/job-limits.ts'
import type { Flags, Invocation } from '../command.ts'
import { UsageError } from '../exits.ts'
import { safe, table } from '../text.ts'
import { unitMs } from '../times.ts'
import { troubleTexts } from '../troubles.ts'
import { printReport, reasonIn } from './change.ts'

const pageSize = 100
/** A filter may have to examine every group. */
const listTimeoutMs = 30_000

export async function groups({ flags, ensemble, json, print, note }: Invocation, name: string): Promise<void> {
  const kinds = ['any', ...troubleKinds] as const
  const trouble = kinds.find((kind) => kind === flags['trouble'])
  if (trouble !== flags['trouble']) throw new UsageError(`--trouble must be one of ${kinds.join(', ')}`)
  const { address } = await ensemble.bestToRead(note)
  const after = flags['after'] as string | undefined
  const found = await ensemble.requestWithin(listTimeoutMs, address, 'jobGroups', name, {
    after,
    trouble,
    limit: pageSize,
  })
  if (json) return print(JSON.stringify(found))
  note(safe(`${name} has ${limitsText(found.limits)}`))
  if (found.groups.length === 0) return note(`there are no ${trouble === undefined ? '' : 'such '}groups`)
  print(groupTable(found.groups))
  if (found.groups.length === pageSize) note("for the next page, pass the last group's name to --after")
}

export function groupTable(all: readonly GroupView[]): string {
  const rows = all.map((group) => {
    const { name, waiting, running, failed, limits } = group
    const hasLimits = (limits.rate ?? limits.sizeMax) !== undefined
    const counts = [waiting, running, failed].map(String)
    return [name, ...counts, hasLimits ? limitsText(limits) : '', troubleTexts(group).join('; ')]
  })
  return table(['GROUP', 'WAITING', 'RUNNING', 'FAILED', 'LIMITS', 'STATE'], rows)
}

export async function limit(invocation: Invocation, name: string, group: string | undefined): Promise<number> {
  const { flags, ensemble } = invocation
  const [rate, ratePerGroup] = [rateIn(flags, 'rate'), rateIn(flags, 'rate-per-group')]
  const [sizeMax, sizeMaxPerGroup] = [sizeIn(flags, 'size-max'), sizeIn(flags, 'size-max-per-group')]
  if (group === undefined && sizeMax !== undefined)
    throw new UsageError('--size-max needs --group. To limit every group, use --size-max-per-group')
  if (group !== undefined && (ratePerGroup !== undefined || sizeMaxPerGroup !== undefined))
    throw new UsageError('with --group, use --rate and --size-max')
  const changes = { rate, ratePerGroup, sizeMax, sizeMaxPerGroup }
  if (Object.values(changes).every((value) => value === undefined))
    throw new UsageError(
      `limit needs a limit to change. \`${ensemble.commandLine('jobs', name, '--groups')}\` shows the limits`,
    )
  const { address } = await ensemble.best({ isChange: true })
  return printReport(
    invocation,
    await ensemble.request(address, 'limitJobs', name, { ...changes, group, reason: reasonIn(flags) }),
  )
}

function rateIn(flags: Flags, flag: string): JobRate | null | undefined {
  const text = flags[flag]
  if (text === undefined || text === 'none') return text === undefined ? undefined : null
  const [, count, periods = '1', unit] = /^([1-9]\d{0,11})\/([1-9]\d{0,8})?(ms|[smhd])$/.exec(String(text)) ?? []
  if (count === undefined)
    throw new UsageError(
      `--${flag} must be a rate such as 10/s, 100/5m or 1/250ms, or none, not ${JSON.stringify(text)}`,
    )
  return { limit: Number(count), perMs: Number(periods) * (unit === 'ms' ? 1 : unitMs[unit as keyof typeof unitMs]) }
}

function sizeIn(flags: Flags, flag: string): number | null | undefined {
  const text = flags[flag]
  if (text === undefined || text === 'none') return text === undefined ? undefined : null
  if (/^[1-9]\d{0,11}$/.test(String(text))) return Number(text)
  throw new UsageError(`--${flag} must be a positive whole number, or none, not ${JSON.stringify(text)}`)
}
