/** An in-memory bootstrap lease on virtual time. Tests can make it slow, stale, read-only or unreachable, or delete it. */
import type { BootstrapLease } from '../../lib/ports/bootstrap-lease.ts'
import type { VirtualProcess } from '../../lib/testing/process.ts'
import type { Scheduler } from '../../lib/testing/scheduler.ts'

/**
 * The delay or failure to inject into one call to the simulated bootstrap lease. By default, the call succeeds without
 * delay.
 */
export interface LeaseCallFault {
  /** The time until the call takes effect. The call takes effect even if the caller has timed out or died by then. */
  readonly requestMs?: number | undefined
  /** The delay between the moment the call takes effect and the arrival of its reply. */
  readonly replyMs?: number | undefined
  /** Makes the call fail without changing the record: `rejected` returns an error, and `dropped` never responds. */
  readonly failure?: 'rejected' | 'dropped' | undefined
  /** Makes a read return a stale value, this many writes behind the current value. */
  readonly staleBy?: number | undefined
}

/** The number of previous values that are kept for stale reads. */
const historyMax = 16

export class VirtualLease {
  /** Chooses the fault for each call, given the name of the calling process. */
  faultOf: (process: string, call: 'read' | 'replace') => LeaseCallFault | undefined = () => undefined
  /** Called after each successful write. */
  onWrite: (process: string, text: string) => void = () => {}
  readonly #scheduler: Scheduler
  #history: readonly (string | undefined)[] = [undefined]

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler
  }

  /** The current contents of the bootstrap lease record, or undefined if the record does not exist. */
  get text(): string | undefined {
    return this.#history.at(-1)
  }

  /** Overwrites the record as an operator would. Passing undefined deletes the record. */
  set(text: string | undefined): void {
    this.#history = [...this.#history, text].slice(-historyMax)
  }

  /** Returns the `BootstrapLease` through which a simulated process accesses this record. */
  portFor(process: VirtualProcess): BootstrapLease {
    return {
      description: 'a virtual lease',
      read: () => this.#call(process, 'read', ({ staleBy = 0 }) => this.#history.at(-1 - staleBy)),
      replace: (expected, next) =>
        this.#call(process, 'replace', () => {
          if (this.text !== expected) return false
          this.set(next)
          this.onWrite(process.name, next)
          return true
        }),
    }
  }

  #call<T>(process: VirtualProcess, call: 'read' | 'replace', perform: (fault: LeaseCallFault) => T): Promise<T> {
    const fault = this.faultOf(process.name, call) ?? {}
    const { requestMs = 0, replyMs = 0, failure } = fault
    return new Promise((resolve, reject) => {
      if (failure === 'dropped') return
      this.#scheduler.schedule(requestMs, () => {
        const result = failure === 'rejected' ? undefined : { value: perform(fault) }
        const reply = (): void => (result === undefined ? reject(new Error('access denied')) : resolve(result.value))
        this.#scheduler.schedule(replyMs, () => process.enter('input', reply))
      })
    })
  }
}
