/** Reads the hard memory limits of this process, and the size of its machine. */
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { minOf } from '../../base/arrays.ts'
import { hasHeapLimit, isNode, mayInspectSystem } from '../../system/platform.ts'
import type { MemoryLimits } from './memory-budget.ts'

const MiB = 2 ** 20
const youngGenerationMax = 192 * MiB
const none = Number.POSITIVE_INFINITY

/** A worker thread that has its own `execArgv` must pass that of the process, whose heap flags still apply. */
export function readMemoryLimits(execArgv: readonly string[] = process.execArgv): MemoryLimits {
  // Bun reports the physical memory as its constraint.
  const reported = (): number | undefined => (isNode() ? process.constrainedMemory() : undefined)
  const heap = hasHeapLimit() ? limitFrom(() => readOldSpaceLimit(execArgv)) : none
  if (!mayInspectSystem()) return { heap, memory: none }
  const memory = limitFrom(() => hardLimitOf(reported(), tryRead))
  const bytes = limitFrom(() => machineSizeOf(tryRead))
  return { heap, memory, machine: bytes < memory ? { bytes, readProcessBytes } : undefined }
}

/** Returns a field of a file such as `/proc/meminfo` in bytes, or NaN if it is missing. */
function bytesIn(text: string | undefined, field: string): number {
  const [, count, unit] = new RegExp(`^${field}:?\\s+(\\d+)( kB)?$`, 'm').exec(text ?? '') ?? []
  return Number(count) * (unit === undefined ? 1 : 1024)
}

function readProcessBytes(): number | undefined {
  const bytes = limitFrom(() => {
    const status = tryRead('/proc/self/status')
    return bytesIn(status, 'VmRSS') + (bytesIn(status, 'VmSwap') || 0)
  })
  return bytes === none ? undefined : bytes
}

/**
 * Returns the physical memory plus swap, on Linux only, because other systems enlarge their swap on demand. ECS limits a
 * task in a cgroup v1 above the container, which shows only in the container's `memory.stat`.
 */
export function machineSizeOf(read: (path: string) => string | undefined): number {
  const [machine, group] = [read('/proc/meminfo'), read('/sys/fs/cgroup/memory/memory.stat')]
  const limitIn = (text: string | undefined, field: string): number => limitFrom(() => bytesIn(text, field))
  const memory = Math.min(limitIn(machine, 'MemTotal'), limitIn(group, 'hierarchical_memory_limit'))
  return Math.min(memory + (bytesIn(machine, 'SwapTotal') || 0), limitIn(group, 'hierarchical_memsw_limit'))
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

function readOldSpaceLimit(execArgv: readonly string[]): number {
  return oldSpaceLimitOf(getHeapStatistics().heap_size_limit, {
    flags: isNode() ? `${process.env['NODE_OPTIONS']} ${execArgv.join(' ')}` : '',
    workerYoungBytes: (resourceLimits?.maxYoungGenerationSizeMb ?? 0) * MiB,
    readMemoryBytes: () => {
      const constraint = limitFrom(() => process.constrainedMemory())
      return constraint === none ? totalmem() : constraint
    },
  })
}

interface HeapSettings {
  readonly flags: string
  /** The size of a worker thread's young generation, or 0. */
  readonly workerYoungBytes: number
  /** Returns the memory to which a percentage refers. */
  readonly readMemoryBytes: () => number
}

/** Subtracts the young generation, which cannot hold the tree, from `heap_size_limit`. */
export function oldSpaceLimitOf(limit: number, { flags, workerYoungBytes, readMemoryBytes }: HeapSettings): number {
  const numberOf = (flag: string): number =>
    Number([...flags.replaceAll('_', '-').matchAll(new RegExp(`${flag}[= ]"?([\\d.]+)`, 'g'))].at(-1)?.[1] ?? 0)
  const percentage = numberOf('--max-old-space-size-percentage')
  const stated =
    MiB * (percentage > 0 ? Math.floor((percentage * readMemoryBytes()) / 100 / MiB) : numberOf('--max-old-space-size'))
  // V8 reserves three semi-spaces, and rounds their size up to a power of two.
  const statedYoung = 3 * MiB * 2 ** Math.ceil(Math.log2(numberOf('--max-semi-space-size')))
  // The application may have set NODE_OPTIONS only for its children, so a flag must agree with the real limit.
  if (stated > 0 && stated <= limit && stated >= limit - Math.max(statedYoung, youngGenerationMax)) return stated
  const young = [statedYoung, workerYoungBytes].find((bytes) => bytes > 0 && bytes < limit)
  return limit - (young ?? Math.min(youngGenerationMax, 0.05 * limit))
}

/** A file may be missing, or denied by Node's permission model or a sandbox. The other sources of a limit still count. */
function tryRead(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return undefined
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
  return minOf(limitsIn(hard), limitsIn(soft).includes(constraint) ? none : constraint)
}
