/** Describes a member's memory usage for the CLI and the operator dashboard. */
import { bytesText } from '../base/byte-text.ts'
import type { MemoryUsage } from '../ports/metrics.ts'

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
