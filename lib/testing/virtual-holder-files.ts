/**
 * Simulates a machine's holder files, which list the sessions that may hold locks so that the next process can wait for
 * them after a restart. The files outlive processes, and a simulated machine runs one process at a time.
 */

import type {
  EndpointClaim,
  EndpointClaimHandlers,
  FoundHolderFile,
  HolderFile,
  HolderFiles,
  OwnHolderFile,
} from '../runtime/grace/holder-files.ts'
import type { Endpoint } from '../system/endpoint.ts'
import type { Scheduler } from './scheduler.ts'

export class VirtualHolderFiles implements HolderFiles {
  readonly #scheduler: Scheduler
  readonly #written = new Map<string, { readonly holderFile: HolderFile; readonly at: number }>()
  readonly #machine: string
  #last = ''
  #count = 0

  constructor(scheduler: Scheduler, machine: string) {
    this.#machine = machine
    this.#scheduler = scheduler
  }

  claim(_endpoint: Endpoint, _handlers: EndpointClaimHandlers): EndpointClaim {
    return { waiting: undefined, isContended: false, release: () => {} }
  }

  begin(): OwnHolderFile {
    this.#count += 1
    const name = `${this.#count}`
    this.#last = name
    return {
      id: `${this.#machine} ${name}`,
      write: (holderFile) => void this.#written.set(name, { holderFile, at: this.#scheduler.now }),
      remove: () => void this.#written.delete(name),
    }
  }

  markSoleMember(): () => void {
    return () => {}
  }

  hasSoleMember(): boolean {
    return false
  }

  find(): readonly FoundHolderFile[] {
    return [...this.#written]
      .filter(([name]) => name !== this.#last)
      .map(([name, { holderFile, at }]) => ({
        ...holderFile,
        name,
        ageMs: this.#scheduler.now - at,
        isRenewed: () => (this.#written.get(name)?.at ?? at) !== at,
        remove: () => void this.#written.delete(name),
      }))
  }
}
