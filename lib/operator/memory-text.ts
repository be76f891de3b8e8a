/** Describes a member's memory and disk usage for the CLI and the operator dashboard. */
import { bytesText } from '../base/byte-text.ts'
import type { DiskUsage, MemoryUsage } from '../ports/metrics.ts'

export function memoryText({ usedBytes, budgetBytes }: MemoryUsage): string {
  return `${bytesText(usedBytes)}${budgetBytes === undefined ? ', no budget' : ` of ${bytesText(budgetBytes)}`}`
}

export function memoryWarnings(usage: MemoryUsage | undefined): readonly string[] {
  const { usedBytes = 0, restartBytes = Number.POSITIVE_INFINITY, rejects } = usage ?? {}
  return [
    ...(rejects === 'growth' ? ['the memoryBudget is used up, so all growth is rejected'] : []),
    ...(rejects === 'backlog' ? ['the memoryBudget is nearly used up, so long queues reject new work'] : []),
    ...(usedBytes > restartBytes
      ? [`a restart can run out of memory with more than ${bytesText(restartBytes)} of data`]
      : []),
  ]
}

export function diskWarnings(usage: DiskUsage | undefined): readonly string[] {
  if (usage?.rejects === undefined) return []
  const [state, effect] =
    usage.rejects === 'growth'
      ? ['used up', 'all growth is rejected']
      : ['nearly used up', 'long queues reject new work']
  return [`the disk budget is ${state} (${memoryText(usage)}), so ${effect} unless a majority of the voters has room`]
}
