/**
 * Simulates the holder files and endpoints of a machine on which processes come and go (holder-files.ts). Several
 * processes may be alive at once, but only one can claim an endpoint. Without this fixture, each simulated machine is a
 * separate host.
 */

import {
  type EndpointClaim,
  type EndpointClaimHandlers,
  type FoundHolderFile,
  type HolderFile,
  type HolderFiles,
  type OwnHolderFile,
  slackMs,
} from '../../../lib/runtime/grace/holder-files.ts'
import type { Endpoint } from '../../../lib/system/endpoint.ts'
import type { VirtualProcess } from '../../../lib/testing/process.ts'
import type { Machine } from '../../../lib/testing/world.ts'
import type { VirtualFleet } from './fleet.ts'

interface Claimant {
  readonly process: VirtualProcess
  readonly place: Endpoint
  readonly handlers: EndpointClaimHandlers
  readonly askers: Set<Claimant>
}

interface Written {
  readonly register: HolderFile
  readonly at: number
  readonly by: VirtualProcess
}

const askAgainMs = 10

export class VirtualHost {
  readonly #fleet: Pick<VirtualFleet, 'now' | 'sleep'>
  readonly #claimed = new Map<string, Claimant>()
  readonly #written = new Map<string, Written>()
  readonly #soleMembers = new Set<VirtualProcess>()
  #count = 0

  constructor(fleet: Pick<VirtualFleet, 'now' | 'sleep'>) {
    this.#fleet = fleet
  }

  /** Returns the holder files as seen by the processes of `machine`. */
  registersOf(machine: Machine): HolderFiles {
    return {
      claim: (place, handlers) => this.#claim({ process: machine.process, place, handlers, askers: new Set() }),
      begin: () => this.#begin(machine.process),
      find: () => this.#find(machine.process),
      markSoleMember: () => {
        const { process } = machine
        this.#soleMembers.add(process)
        return () => void this.#soleMembers.delete(process)
      },
      hasSoleMember: () => [...this.#soleMembers].some(({ isDead }) => !isDead),
    }
  }

  #claim(own: Claimant): EndpointClaim {
    const { name } = own.place
    let isReleased = false
    const isOurs = (): boolean => {
      const owner = this.#claimed.get(name)
      if (owner === undefined || owner.process.isDead) this.#claimed.set(name, own)
      return this.#claimed.get(name) === own
    }
    const wait = async (): Promise<void> => {
      while (!isReleased && !own.process.isDead && !isOurs()) {
        await this.#fleet.sleep(askAgainMs)
        const owner = this.#claimed.get(name)
        if (owner === undefined) continue
        if (owner.place.isOpen() && own.place.isOpen()) break
        if (!owner.place.isOpen() && !owner.askers.has(own)) {
          owner.askers.add(own)
          owner.process.enter('input', () => {
            const cluster = owner.handlers.contended()
            own.process.enter('input', () => own.handlers.held(cluster))
          })
        }
      }
      for (const { askers } of this.#claimed.values()) askers.delete(own)
      await new Promise<void>((resolve) => own.process.enter('input', resolve))
    }
    return {
      waiting: isOurs() ? undefined : wait(),
      get isContended() {
        return [...own.askers].some(({ process }) => !process.isDead)
      },
      release: () => {
        isReleased = true
        if (this.#claimed.get(name) === own) this.#claimed.delete(name)
      },
    }
  }

  #begin(by: VirtualProcess): OwnHolderFile {
    this.#count += 1
    const name = `${this.#count}`
    return {
      id: name,
      write: (register) => void this.#written.set(name, { register, at: this.#fleet.now, by }),
      remove: () => void this.#written.delete(name),
    }
  }

  #find(process: VirtualProcess): readonly FoundHolderFile[] {
    return [...this.#written]
      .filter(([, { by }]) => by !== process)
      .filter(([, { register, at }]) =>
        register.holders.some(({ timeoutMs }) => this.#fleet.now - at <= timeoutMs + slackMs),
      )
      .map(([name, { register, at }]) => ({
        ...register,
        name,
        ageMs: this.#fleet.now - at,
        isRenewed: () => (this.#written.get(name)?.at ?? at) !== at,
        remove: () => void this.#written.delete(name),
      }))
  }
}
