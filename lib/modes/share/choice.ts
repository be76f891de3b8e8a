/**
 * Elects the host process of a shared member. Each host claims a numbered name in the directory (`host-1`, `host-2` and
 * so on). The name points to a socket on which the host listens until it exits. The process that owns the highest
 * number is the current host.
 *
 * A dead host's name is never rebound. The successor claims the next number, with a socket that is already listening. A
 * name therefore belongs to exactly one process, and never refuses connections while that process is alive.
 *
 * Old names are eventually removed, so a stalled process could claim a name that was used before. To guard against
 * this, a process lists the names again after claiming its own, and becomes the host only if no higher number exists.
 */
import { maxOf } from '../../base/arrays.ts'

/**
 * Operations on the numbered `host-<number>` entries in the shared directory. Other processes may change the directory
 * between any two calls.
 */
export interface HostNames<Connection> {
  /** Returns the number of each `host-<number>` entry. */
  list(): Promise<readonly number[]>
  /**
   * Connects to the process that owns the entry `host-<number>`. `dead` means that the process has definitely exited,
   * and `unsure` means that the caller should retry.
   */
  probe(number: number): Promise<HostProbe<Connection>>
  /**
   * Atomically creates the entry `host-<number>` for this process's listening socket. Returns false if the entry
   * already exists.
   */
  take(number: number): Promise<boolean>
  remove(number: number): Promise<void>
}

export type HostProbe<Connection> =
  | { readonly type: 'alive'; readonly connection: Connection }
  | { readonly type: 'dead' }
  | { readonly type: 'unsure'; readonly reason: string }

export type Choice<Connection> =
  /** This process won the election, and hosts the shared member until it exits or closes its socket. */
  | { readonly type: 'host'; readonly number: number }
  /** Another process hosts the shared member, and `connection` is connected to that process. */
  | { readonly type: 'guest'; readonly number: number; readonly connection: Connection }
  /** The election has no result yet, so the caller should retry after a backoff. */
  | { readonly type: 'unsure'; readonly reason: string }

/**
 * The number of recent `host-<number>` entries to keep. One is enough for safety, but keeping more makes it unlikely
 * that a process probes an entry that was just removed.
 */
const keptNames = 16

/**
 * Makes one attempt to find the process that hosts the shared member. If there is none and `mayHost` is true, tries to
 * take over as the host process.
 */
export async function chooseHost<C>(names: HostNames<C>, mayHost: boolean = true): Promise<Choice<C>> {
  const last = highest(await names.list())
  if (last > 0) {
    const probe = await names.probe(last)
    if (probe.type === 'alive') return { type: 'guest', number: last, connection: probe.connection }
    if (probe.type === 'unsure') return probe
  }
  const number = last + 1
  if (!mayHost || !(await names.take(number))) return { type: 'unsure', reason: 'another process was faster' }
  if (highest(await names.list()) !== number) return { type: 'unsure', reason: 'this process was too late' }
  return { type: 'host', number }
}

/**
 * Removes all but the `kept` most recent `host-<number>` entries. `number` is the calling host's own number, and its
 * entry is never removed.
 */
export async function removeOldNames(
  names: Pick<HostNames<unknown>, 'list' | 'remove'>,
  number: number,
  kept: number = keptNames,
): Promise<void> {
  for (const old of await names.list()) if (old <= number - kept) await names.remove(old)
}

const highest = (numbers: readonly number[]): number => maxOf(numbers, 0)
