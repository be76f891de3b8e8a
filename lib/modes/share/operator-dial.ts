/**
 * Connects an administrative client, such as the CLI, to the process that hosts a shared member. Such a client never
 * hosts the member itself.
 */

import { readdirSync, statSync } from 'node:fs'
import { maxOf } from '../../base/arrays.ts'
import { CoordError } from '../../base/errors.ts'
import { isAbsent } from '../../base/system-errors.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Channel } from '../../remote/protocol/channel.ts'
import type { OperatorPurpose } from '../../runtime/links/operator-links.ts'
import { sleep } from '../../system/sleep.ts'
import type { ChannelRequest } from '../member-proxy/member-view.ts'
import { foreignAccessReason, SharedDirectory, silentHost } from './directory.ts'
import { HostSocket, numberOf } from './host-socket.ts'
import { channelToHost } from './socket-channel.ts'

/** How often an administrative client retries while another process is taking over the shared member. */
const pollIntervalMs = 50

/**
 * Whether the directory is, or has been, used for a member that several processes share. An unreadable directory that
 * the user chose explicitly counts as shared, so that the connection attempt reports the real error.
 * @param isGuess True if the directory is a default location rather than the user's choice. A default directory counts
 * as shared only if it belongs to the current user.
 */
export function isShared(directory: string, isGuess: boolean): boolean {
  try {
    const found = statSync(directory)
    // Ignore the group write bit, because the member clears that bit when it opens the directory (permissions.ts).
    if (isGuess && foreignAccessReason({ uid: found.uid, mode: found.mode & ~0o020 }) !== undefined) return false
    return readdirSync(directory).some((name) => numberOf(name) !== undefined)
  } catch (error) {
    return !isGuess && !isAbsent(error)
  }
}

interface OperatorDialOptions {
  readonly clock: Clock
  readonly purpose: OperatorPurpose
  /** How long to wait for a process to start hosting the shared member. */
  readonly timeoutMs: number
}

/**
 * Opens a channel for administrative commands to the process that hosts the shared member. Rejects with
 * `COORD_CONNECTION_LOSS` if there is no such process.
 */
export async function dialSharedMember(
  path: string,
  { clock, purpose, timeoutMs }: OperatorDialOptions,
): Promise<Channel> {
  await using directory = await SharedDirectory.openForOperator(path)
  const names = new HostSocket(directory)
  const deadline = clock.now() + timeoutMs
  for (;;) {
    const numbers = await names.list()
    if (numbers.length === 0) throw unhosted(path, 'no shared member is running in the directory')
    const probe = await names.probe(maxOf(numbers))
    if (probe.type === 'alive') {
      const channel = channelToHost(probe.connection)
      channel.send({ kind: 'operate', purpose } satisfies ChannelRequest)
      return channel
    }
    const reason = probe.type === 'dead' ? 'the last host process has exited' : probe.reason
    if (clock.now() > deadline) throw unhosted(path, reason)
    await sleep(clock, pollIntervalMs)
  }
}

/**
 * Returns an error message that identifies an unresponsive host process by its pid. Returns `undefined` if there is no
 * pid file.
 */
export async function silentHostReason(path: string): Promise<string | undefined> {
  await using directory = await SharedDirectory.openForOperator(path)
  const pid = await directory.readPid()
  return pid === undefined ? undefined : silentHost(pid)
}

const unhosted = (path: string, reason: string): CoordError =>
  new CoordError('COORD_CONNECTION_LOSS', `no process hosts a shared member in ${path}: ${reason}`)
