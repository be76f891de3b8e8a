/** Connects the parts of the archive to a member's lease loop. */
import type { Input } from '../../core/input.ts'
import type { LeaseMember, LeaseProtocol } from '../../core/lease/protocol.ts'
import type { Peer } from '../../core/peer.ts'
import type { Durability } from '../../ports/session-link.ts'
import type { MemberOptions } from '../member-options.ts'
import { type ArchiveSettings, ArchiveStore } from './archive-store.ts'
import { Archiver } from './archiver.ts'
import { Confirmations, type ConfirmationsContext } from './confirmations.ts'
import { Failover, type FailoverContext } from './failover.ts'
import { Restorer } from './restorer.ts'
import { isLeading } from './source.ts'

/** A member's view of its archive. */
export interface ArchiveStatus {
  /** The name of the archive in its store. */
  readonly description: string
  /** How long the archive has been behind the leader, in milliseconds. */
  readonly lagMs: number
  /** Why the leader does not write to the archive, or why this member cannot use it. Undefined if all is well. */
  readonly failure: string | undefined
  /** Whether this member is restoring the data from the archive, or has just done so. */
  readonly isRestoring: boolean
}

export interface MemberArchiveContext
  extends Pick<ConfirmationsContext, 'peer' | 'send'>,
    Pick<FailoverContext, 'request'> {
  readonly options: Pick<MemberOptions, 'clock' | 'entropy'>
  readonly archive?: ArchiveSettings | undefined
  readonly step: (input: Input) => void
  readonly warn: (message: string) => void
}

export class MemberArchive {
  readonly confirmations: Confirmations
  /** Undefined without the `archive` option, like `restorer` and `failover`. */
  readonly archiver: Archiver | undefined
  readonly restorer: Restorer | undefined
  readonly failover: Failover | undefined
  readonly #context: MemberArchiveContext
  readonly #protocol: LeaseProtocol
  #isStarted = false

  /** `wake` makes the lease loop take its next action. */
  constructor(context: MemberArchiveContext, protocol: LeaseProtocol, wake: () => void) {
    const { options, archive: settings, peer, send, warn } = context
    const { clock } = options
    this.#context = context
    this.#protocol = protocol
    const store = settings && new ArchiveStore(settings.store, clock)
    if (settings !== undefined && store !== undefined) {
      this.restorer = new Restorer({ clock, store, settings, warn, onRestored: wake })
      this.archiver = new Archiver({
        ...context,
        store,
        settings,
        record: () => protocol.latest,
        isAwaited: () => this.confirmations.isAwaited,
        onChange: () => {
          if (protocol.isMarkDue(this.archiver?.mark)) wake()
          this.confirmations.update()
        },
      })
    }
    const renewedMark: ConfirmationsContext['renewedMark'] = () => protocol.renewedMark(clock.now())
    this.confirmations = new Confirmations({ clock, archiver: this.archiver, peer, send, renewedMark })
    this.failover = store && new Failover({ ...context, store, confirmations: this.confirmations })
  }

  get status(): ArchiveStatus | undefined {
    const { archive } = this.#context
    if (archive === undefined) return undefined
    const { inactivity, failure, lagMs = 0 } = this.#isStarted ? this.confirmations : ({} as Partial<Confirmations>)
    const maintenance = this.#isStarted && isLeading(this.#context.peer()) ? this.archiver?.maintenance : undefined
    return {
      description: archive.store.description,
      lagMs,
      failure:
        inactivity ??
        failure ??
        this.archiver?.failure ??
        this.failover?.accessFailure ??
        this.restorer?.failure ??
        maintenance?.failure,
      isRestoring: this.restorer?.isProgressing === true,
    }
  }

  get durability(): Durability {
    if (this.archiver === undefined) return 'volatile'
    if (!this.#isStarted || this.confirmations.inactivity !== undefined) return 'inactive'
    if (this.confirmations.failure !== undefined) return 'failing'
    return this.#protocol.isCrashing(this.#context.options.clock.wallNow()) ? 'crashing' : 'archived'
  }

  /** What the lease protocol needs to know about the archive. */
  get view(): Pick<LeaseMember, 'archived' | 'reading' | 'dropsMark'> {
    const quietMs = this.#context.options.clock.now() - this.confirmations.queriedAt
    const { status }: Peer = this.#context.peer()
    const dropsMark = this.archiver === undefined && status.serving && quietMs >= this.#protocol.replaceAfterMs
    return { archived: this.archiver?.mark, reading: this.restorer?.reading, dropsMark }
  }

  start(): void {
    this.#isStarted = true
    this.archiver?.start()
    this.confirmations.start()
  }

  onServingChanged(): void {
    this.restorer?.onServingChanged(this.#context.peer().status.serving)
    this.archiver?.onServingChanged(this.#context.peer())
    this.confirmations.onServingChanged()
    this.failover?.onServingChanged()
  }

  stop(): void {
    this.restorer?.reset()
    this.restorer?.stopWatching()
    this.archiver?.stop()
    this.failover?.stop()
    this.confirmations.stop()
  }
}
