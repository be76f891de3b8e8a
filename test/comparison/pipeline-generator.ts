/** Generates a pipeline of jobs, child jobs, tasks and queue items from a seed. */
const [KiB, MiB, minute] = [2 ** 10, 2 ** 20, 60_000]

export interface Stage {
  readonly kind: 'jobs' | 'children' | 'tasks' | 'items'
  readonly queue: string
  /** How many items of this stage one item of the previous stage submits. */
  readonly fanOut: number
  readonly bytes: number
  /** How the previous stage submits: one by one, all at once, or one by one with its own retries after a rejection. */
  readonly style: 'serial' | 'parallel' | 'retrying'
  readonly hasIds: boolean
  readonly goesFirst: boolean
  readonly keptMs: number
  readonly resultBytes: number
  readonly writesReceipt: boolean
  readonly workMs: number
  /** The options of the queue's worker. Stages that share a queue use those of the first. */
  readonly capacity: number
  readonly attempts: number | undefined
  readonly timeoutMs: number | undefined
  trouble: 'none' | 'dead letters' | 'late worker' | 'no worker'
}

export interface Pipeline {
  readonly budget: number
  /**
   * - `few`: a few small items fan out.
   * - `backlog`: producers fill the first queue before the workers start.
   * - `steady`: the producers then keep it at its limit, until they have submitted half as much again.
   */
  readonly source: 'few' | 'backlog' | 'steady'
  readonly roots: number
  readonly stages: readonly Stage[]
}

function randomOf(seed: number) {
  let state = Math.imul(seed, 0x9e3779b1)
  const next = () => {
    state = (state + 0x6d2b79f5) | 0
    let bits = Math.imul(state ^ (state >>> 15), state | 1)
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61)
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32
  }
  return {
    pick: <const T extends unknown[]>(...choices: T) => choices[Math.floor(next() * choices.length)] as T[number],
    chance: (share: number) => next() < share,
  }
}

export function pipelineOf(seed: number): Pipeline {
  const { pick, chance } = randomOf(seed)
  const budget = pick(2, 2, 4, 4, 4, 8, 8, 12) * MiB
  const clamp = (bytes: number) => Math.round(Math.min(Math.max(bytes, 20), 300 * KiB))
  const source = pick('few', 'few', 'backlog', 'backlog', 'steady')
  const length = source === 'few' ? pick(2, 2, 3) : pick(1, 2, 2, 2, 2, 3, 3)
  const roots = source === 'few' ? pick(1, 1, 2, 6) : pick(40, 40, 60, 100)
  const stages: Stage[] = []
  for (let index = 0, count: number = roots; index < length; index += 1) {
    const parent = stages.at(-1)
    const isJob = parent?.kind === 'jobs' || parent?.kind === 'children'
    const sharesQueue = parent !== undefined && chance(0.3)
    let kind: Stage['kind'] = pick('jobs', 'jobs', 'jobs', 'tasks', index === 0 && source === 'few' ? 'tasks' : 'items')
    if (sharesQueue) kind = isJob ? 'jobs' : parent.kind
    if (isJob && kind === 'jobs' && chance(0.25)) kind = 'children'

    let [fanOut, bytes] = [0, source === 'few' ? pick(100, 20 * KiB) : clamp(budget / roots)]
    if (index === 1 && source === 'few') {
      const total = kind === 'children' ? pick(40, 80) : chance(0.06) ? 2000 : pick(60, 100, 150)
      fanOut = Math.ceil(total / roots)
      bytes = clamp((pick(0.6, 1, 1, 1.5, 2.5) * budget) / total)
    } else if (parent !== undefined) {
      fanOut = Math.min(pick(1, 1, 1, 2, 4, 12, chance(0.3) ? 0 : 1), Math.max(1, Math.floor(250 / count)))
      bytes = clamp((pick(0.05, 0.5, 1, 1.1, 1.25, 1.25, 2, 4) * parent.bytes) / Math.max(fanOut, 1))
    }
    if (index > 0) count *= fanOut

    stages.push({
      kind,
      queue: sharesQueue ? parent.queue : `stage-${index}`,
      fanOut,
      bytes,
      style: pick('serial', 'serial', 'serial', 'parallel', 'retrying'),
      hasIds: chance(0.5),
      goesFirst: sharesQueue && chance(0.5),
      keptMs: pick(1, minute, minute),
      resultBytes: pick(0, 0, 0, 1000),
      writesReceipt: chance(0.4),
      workMs: count <= 100 && chance(0.15) ? 20_000 : pick(10, 50, 200, 1000),
      capacity: pick(1, 2, 4, 8),
      attempts: pick(1, 3, undefined),
      timeoutMs: chance(0.12) ? 30_000 : undefined,
      trouble:
        index === 0 || sharesQueue
          ? 'none'
          : pick(
              'none',
              'none',
              'none',
              'none',
              'none',
              'dead letters',
              'late worker',
              index === length - 1 ? 'no worker' : 'none',
            ),
    })
  }
  // Nobody could finish a parent whose child has no worker.
  const last = stages.at(-1) as Stage
  if (last.trouble === 'no worker' && last.kind === 'children') last.trouble = 'late worker'
  for (const stage of stages)
    if (stage.trouble === 'dead letters' && !['jobs', 'children'].includes(stage.kind)) stage.trouble = 'none'
  return { budget, source, roots: source === 'steady' ? 1.5 * roots : roots, stages }
}

export function describePipeline({ budget, source, roots, stages }: Pipeline): string {
  const describeStage = (stage: Stage, index: number) =>
    [
      `${index === 0 ? roots : `×${stage.fanOut}`} ${stage.kind} of ${Math.ceil(stage.bytes / KiB)}K`,
      stage.queue === `stage-${index}` ? `cap ${stage.capacity}` : 'same queue',
      `${stage.workMs} ms`,
      index > 0 && stage.kind !== 'children' && stage.style,
      index > 0 && stage.hasIds && 'ids',
      stage.goesFirst && 'first',
      stage.writesReceipt && 'receipt',
      stage.queue === `stage-${index}` && stage.timeoutMs && 'timeout',
      stage.trouble !== 'none' && stage.trouble,
    ]
      .filter(Boolean)
      .join(', ')
  return `${budget / MiB} MiB ${source}: ${stages.map(describeStage).join(' > ')}`
}
