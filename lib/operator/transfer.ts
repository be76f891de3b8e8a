/** Transfers leadership, and waits until the new leader is serving. */
import { CoordError } from '../base/errors.ts'
import type { Clock } from '../ports/clock.ts'
import { sleep } from '../system/sleep.ts'
import { type ChangeReport, changed, unchanged } from './change-report.ts'
import type { OperatorCall } from './server.ts'

interface TransferOptions {
  /** The name of the new leader. If undefined, the current leader chooses. */
  readonly name: string | undefined
  readonly reason: string | undefined
  /** How long to wait for the new leader to start serving after the leadership transfer. */
  readonly timeoutMs: number
}

interface TransferReport extends ChangeReport {
  readonly leader: string | undefined
  readonly epoch: number
}

const pollIntervalMs = 50

export async function transferLeadership(
  call: OperatorCall,
  clock: Clock,
  { name, reason, timeoutMs }: TransferOptions,
): Promise<TransferReport> {
  const before = await call('overview')
  const names = before.members.map((member) => member.name)
  if (before.serving && name !== undefined && !names.includes(name))
    throw new CoordError(
      'COORD_BAD_ARGUMENTS',
      `unknown member ${JSON.stringify(name)} (known members: ${names.join(', ')})`,
    )
  if (before.serving && name !== undefined && before.leader === name)
    return { leader: name, epoch: before.epoch, ...unchanged(`${name} is already the leader (epoch ${before.epoch})`) }
  await call('transferLeadership', name, reason)
  const deadline = clock.now() + timeoutMs
  for (;;) {
    const { leader, epoch, serving } = await call('overview')
    if (serving && (epoch > before.epoch || leader === name)) {
      const report = { leader, epoch, ...changed(`${leader ?? '?'} is the leader (epoch ${epoch})`) }
      if (name === undefined || leader === name) return report
      return { ...report, message: `${report.message}: ${name} did not win the election`, rejected: true }
    }
    if (clock.now() > deadline) throw new CoordError('COORD_TIMEOUT', 'no other member has become the leader yet')
    await sleep(clock, pollIntervalMs)
  }
}
