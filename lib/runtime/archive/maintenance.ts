/**
 * The leader's background work (rule A9): checks that the archive is intact, writes a snapshot when the log has grown
 * long, and deletes garbage. None of the three waits for another, and their failures delay no confirmation.
 */
import { allSettled } from '../../base/all-settled.ts'
import { formatZxid, type Zxid } from '../../base/zxid.ts'
import type { LeaseRecord } from '../../core/lease/record.ts'
import type { Clock } from '../../ports/clock.ts'
import { type ArchiveStore, describeFailure } from './archive-store.ts'
import { type Chain, findChain, findGarbage, type Listing, objectBytes, seriesOf } from './layout.ts'
import { findOtherSeries } from './series.ts'
import type { Source } from './source.ts'

interface MaintenanceContext {
  readonly clock: Clock
  readonly store: ArchiveStore
  readonly signal: AbortSignal
  readonly record: () => LeaseRecord
  readonly warn: (message: string) => void
  readonly uploadSnapshot: (source: Source, onFailed: (error: unknown) => void) => Promise<unknown>
  readonly onObjectsMissing: () => void
}

type Task = 'check' | 'snapshot' | 'cleanup'

export const maintenanceMs = 60_000
/** A snapshot is due when the log outweighs the last snapshot and `logMin`. A segment weighs at least `segmentMin`. */
const weightKiB = { segmentMin: 16, logMin: 16 * 1024 }
const concurrentDeletes = 8
/** A cleanup that takes longer is not keeping up with the uploads. */
const cleanupWarningMs = 10 * maintenanceMs

const weigh = (kib: number): number => Math.max(kib, weightKiB.segmentMin)

function isSnapshotDue({ head, segments }: Chain): boolean {
  const weight = segments.reduce((sum, { number }) => sum + weigh(number), 0)
  return weight >= Math.max(weightKiB.logMin, (head.number * objectBytes) / 1024)
}

export class Maintenance {
  readonly #context: MaintenanceContext
  /** The start time of each running task. */
  readonly #running = new Map<Task, number>()
  readonly #failures = new Map<Task, string>()
  readonly #reportedSeries = new Set<string>()
  #dueAt = 0
  #weight = 0

  constructor(context: MaintenanceContext) {
    this.#context = context
  }

  get failure(): string | undefined {
    return [...this.#failures.values()][0]
  }

  checkSoon(): void {
    this.#dueAt = 0
  }

  onSegment(kib: number): void {
    this.#weight += weigh(kib)
  }

  /** `uploaded` is the zxid that the chain must reach. */
  runIfDue(source: Source, uploaded: Zxid): void {
    const { clock, record } = this.#context
    if (this.#running.has('check') || record().archive?.directory !== source.directory) return
    if (clock.now() < this.#dueAt && this.#weight < weightKiB.logMin) return
    this.#dueAt = clock.now() + maintenanceMs
    this.#weight = 0
    void this.#run('check', () => this.#check(source, uploaded))
  }

  async sweep(source: Source, listing: Listing, signal: AbortSignal): Promise<void> {
    const { store, record } = this.#context
    const { cluster, archive } = record()
    if (cluster !== source.peer.status.cluster) return
    const garbage = findGarbage(listing, source, archive?.directory).values()
    const deleteNext = async (): Promise<void> => {
      for (const { name } of garbage) await store.delete(name, signal)
    }
    const results = await allSettled(Array.from({ length: concurrentDeletes }, deleteNext))
    for (const result of results) if ('reason' in result) throw result.reason
  }

  async #check(source: Source, uploaded: Zxid): Promise<void> {
    const { clock, store, signal, warn, uploadSnapshot, onObjectsMissing } = this.#context
    // The listing may miss a snapshot that ends in the meantime.
    const hasNewSnapshot = this.#running.has('snapshot')
    const listing = await store.list(signal)
    const chain = findChain(listing, source.directory)
    if (chain === undefined || chain.end < uploaded) {
      onObjectsMissing()
      warn(
        `maintenance of the archive (${store.description}): objects up to zxid ${formatZxid(uploaded)} have disappeared, and are being written again`,
      )
      return
    }
    this.#reportOtherSeries(source, listing)
    if (!hasNewSnapshot && !isSnapshotDue(chain)) this.#failures.delete('snapshot')
    else if (!hasNewSnapshot)
      void this.#run('snapshot', () => uploadSnapshot(source, (error) => this.#onFailed('snapshot', error)))
    const cleanupSince = this.#running.get('cleanup')
    if (cleanupSince === undefined) void this.#run('cleanup', () => this.sweep(source, listing, signal))
    else if (clock.now() - cleanupSince > cleanupWarningMs)
      this.#onFailed('cleanup', `deletes are too slow, and the archive has grown to ${listing.objects.length} objects`)
  }

  async #run(task: Task, work: () => Promise<unknown>): Promise<void> {
    this.#running.set(task, this.#context.clock.now())
    try {
      await work()
      this.#failures.delete(task)
    } catch (error) {
      this.#onFailed(task, error)
    } finally {
      this.#running.delete(task)
    }
  }

  /** Warns once, until the task has succeeded again. */
  #onFailed(task: Task, error: unknown): void {
    const { store, signal, warn } = this.#context
    if (signal.aborted) return
    const failure = `the periodic ${task} is failing: ${describeFailure(error)}`
    if (!this.#failures.has(task)) warn(`maintenance of the archive (${store.description}): ${failure}`)
    this.#failures.set(task, failure)
  }

  #reportOtherSeries({ series }: Source, listing: Listing): void {
    for (const { name, chain } of findOtherSeries(listing, series)) {
      if (this.#reportedSeries.has(name)) continue
      this.#reportedSeries.add(name)
      const advice = listing.objects.some((object) => seriesOf(object) === name && object.zxid > chain.end)
        ? 'It has writes that cannot be restored, because an object is missing. Keep it until you have accepted their loss'
        : 'Delete those objects, unless other replicas are writing them. In that case, give each environment its own archive'
      this.#context.warn(
        `the archive (${this.#context.store.description}) also holds the series v1/${name}/, which this ensemble does not use. ${advice}`,
      )
    }
  }
}
