/** Reads the hard memory limits of this process. */
import { readFileSync } from 'node:fs'
import { getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { hasHeapLimit, isNode, mayInspectSystem } from '../../base/platform.ts'
import type { MemoryLimits } from './memory-budget.ts'

const MiB = 2 ** 20
const youngGenerationMax = 192 * MiB
const none = Number.POSITIVE_INFINITY

export function readMemoryLimits(): MemoryLimits {
  // Bun reports the physical memory as its constraint.
  const reported = (): number | undefined => (isNode() ? process.constrainedMemory() : undefined)
  return {
    heap: hasHeapLimit() ? limitFrom(readOldSpaceLimit) : none,
    memory: mayInspectSystem() ? limitFrom(() => hardLimitOf(reported(), readIfExists)) : none,
  }
}

/** Depending on its source, "no limit" is undefined, 0, `max`, about 2⁶³ or an exception. */
function limitFrom(read: () => unknown): number {
  try {
    const limit = Number(read())
    return limit > 0 && limit < Number.MAX_SAFE_INTEGER ? limit : none
  } catch {
    return none
  }
}

/** `heap_size_limit` includes the young generation, which cannot hold the tree. */
function readOldSpaceLimit(): number {
  const { heap_size_limit: limit } = getHeapStatistics()
  const flags = isNode() ? `${process.env['NODE_OPTIONS']} ${process.execArgv.join(' ')}` : ''
  const stated = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]) * MiB
  // The application may have set NODE_OPTIONS only for its children, so a flag must be close to the real limit.
  if (stated <= limit && stated >= limit - youngGenerationMax) return stated
  const young = (resourceLimits?.maxYoungGenerationSizeMb ?? 0) * MiB
  return limit - (young > 0 && young < limit ? young : Math.min(youngGenerationMax, 0.05 * limit))
}

function readIfExists(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

/**
 * Returns the smallest hard limit of the process's cgroup and its ancestors. The limit that Node.js reports counts too,
 * unless it is a soft limit, which a healthy process may exceed.
 */
export function hardLimitOf(reported: number | undefined, read: (path: string) => string | undefined): number {
  const groups = read('/proc/self/cgroup') ?? ''
  const version1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1]
  const [mount, hard, soft] =
    version1 === undefined
      ? ['/sys/fs/cgroup', 'memory.max', 'memory.high']
      : ['/sys/fs/cgroup/memory', 'memory.limit_in_bytes', 'memory.soft_limit_in_bytes']
  const names = (version1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? '').split('/').filter((name) => name !== '')
  const limitsIn = (file: string): number[] =>
    Array.from({ length: names.length + 1 }, (_, depth) => {
      const text = read([mount, ...names.slice(0, depth), file].join('/'))
      return limitFrom(() => text)
    })
  const constraint = limitFrom(() => reported)
  return Math.min(...limitsIn(hard), limitsIn(soft).includes(constraint) ? none : constraint)
}
