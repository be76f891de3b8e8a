/** What a row of the overload table consists of. */
import type { WaitOptions } from '../../lib/api/waiting/wait-options.ts'
import type { Client } from '../../lib/index.ts'
import type { FleetOptions, VirtualFleet } from '../../test/behaviour/remote-clients/fleet.ts'

export interface Scene {
  readonly fleet: VirtualFleet
  /** The callers' processes. */
  readonly clients: readonly Client<unknown>[]
  /** A further process, for the other side of the calls, such as a queue's producer. */
  readonly other: Client<unknown>
  /** Limits the bandwidth of the members' disks. */
  readonly limitDisks: (bytesPerMs: number) => void
  /** Never resolves once the measurement is over, which ends any loop. */
  readonly sleep: (ms: number) => Promise<void>
}

/** Makes one call with these limits. It resolves once the caller is served, and leaves any work to the background. */
export type Call = (client: Client<unknown>, limits: WaitOptions) => Promise<unknown>

export interface Scenario {
  /** Describes the row in the published table. */
  readonly input: string
  readonly prepare: (scene: Scene) => Call | Promise<Call>
  /**
   * How long a caller waits.
   * @defaultValue 200
   */
  readonly limitMs?: number
  /**
   * The number of callers without a limit that keep the resource busy, for measuring its capacity.
   * @defaultValue 8
   */
  readonly saturating?: number
  /**
   * After how many limits counting begins.
   * @defaultValue 2.5
   */
  readonly warmUp?: number
  /** Overrides the ensemble of three members, with 1 ms per link and 2 ms per sync. */
  readonly fleet?: FleetOptions
}
