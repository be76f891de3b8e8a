/** Formats values for traces, compactly and deterministically. */

import { formatZxid, type Zxid } from '../../../lib/base/zxid.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import type { Output, Status } from '../../../lib/core/output.ts'
import type { TreeRequest } from '../../../lib/core/tree/operation.ts'
import type { Batch, LogRequest, RequestChunk } from '../../../lib/core/zab/batch.ts'
import type { MemberId } from '../../../lib/core/zab/configuration.ts'
import type { MembershipRequest } from '../../../lib/core/zab/membership/membership-request.ts'
import type { Message, ReplicaReport } from '../../../lib/core/zab/message.ts'
import type { PersistChange } from '../../../lib/core/zab/output.ts'

export function formatRequest(request: LogRequest | TreeRequest): string {
  if (request.type === 'reconfigure') {
    const { voters, observers } = request.configuration
    const [those, others] = [voters, observers].map((list) => list.map(({ id }) => id).join(' '))
    return `reconfigure [${those}]${others === '' ? '' : ` observers [${others}]`}`
  }
  if (request.type === 'changeMembers') {
    const { voters, gone, joined } = request
    const list = (ids: readonly string[], before: string): string =>
      ids.length === 0 ? '' : ` ${before}[${ids.join(' ')}]`
    const idsOf = (records: typeof joined): readonly string[] => records.map(({ id }) => id)
    return `changeMembers${list(idsOf(voters ?? []), '')}${list(gone, '-')}${list(idsOf(joined), '+')}`
  }
  if (request.type !== 'write') return 'session' in request ? `${request.type} ${request.session}` : request.type
  const { operation } = request
  return `${operation.type}${'path' in operation ? ` ${operation.path}` : ''}`
}

function formatBatch(batch: Batch): string {
  return `${formatZxid(batch.first)} [${batch.requests.map(formatRequest).join(', ')}]`
}

export function formatMessage(message: Message): string {
  const { type, ...fields } = message
  return [type, ...Object.entries(fields).map(([key, value]) => formatField(key, value))]
    .filter((text) => text !== '')
    .join(' ')
}

function formatField(key: string, value: unknown): string {
  if (value === undefined || (key === 'preferredRole' && value === 'auto')) return ''
  if (key === 'majorityLost' && value === false) return ''
  if (key === 'features' && value === featureLevel) return ''
  if (key === 'seats') return value === 5 ? '' : `seats=${JSON.stringify(value)}`
  if (key === 'configured' && value === 0n) return ''
  if (key === 'to') return `to=${(value as { name: string }).name}`
  if (key === 'request') return describeRequest(value as MembershipRequest)
  if (key === 'outcome') return (value as { code?: string }).code ?? 'done'
  if (key === 'batch') return formatBatch(value as Batch)
  if (key === 'chunk') return `[${(value as RequestChunk).requests.map(formatRequest).join(', ')}]`
  if (key === 'records' && Array.isArray(value)) return `${(value as unknown[]).length} records`
  if (key === 'configurations' || key === 'marks' || key === 'mark') return ''
  if (key === 'replica') return formatReplica(value as ReplicaReport)
  if (key === 'cluster') return value === '' ? '' : 'cluster'
  if (key === 'leader') return `leader=${(value as { name: string }).name}`
  if (key === 'members') return `[${(value as { id: string }[]).map(({ id }) => id).join(' ')}]`
  if (Array.isArray(value)) return `${key}=[${value.join(' ')}]`
  return `${key}=${typeof value === 'bigint' ? formatZxid(value as Zxid) : JSON.stringify(value)?.replaceAll('"', '')}`
}

/** Omits the digest, which would change whenever an evaluation rule changes. */
function formatReplica({ zxid, health }: ReplicaReport): string {
  return health === 'sound' ? '' : `${health} at ${formatZxid(zxid)}`
}

function describeRequest(request: MembershipRequest): string {
  const { kind, ...fields } = request
  return [
    kind,
    ...Object.entries(fields).map(([key, value]) => (value === undefined ? '' : `${key}=${JSON.stringify(value)}`)),
  ]
    .filter((text) => text !== '')
    .join(' ')
}

function formatPersist({ epochs, membershipState, truncateAfter, install, append, doubtedAt }: PersistChange): string {
  const parts: string[] = []
  if (membershipState !== undefined) parts.push(membershipState.presence)
  if (epochs !== undefined) parts.push(`accepted=${epochs.accepted} current=${epochs.current}`)
  if (truncateAfter !== undefined) parts.push(`a cut after ${formatZxid(truncateAfter)}`)
  if (install !== undefined) parts.push(`a snapshot at ${formatZxid(install.zxid)}`)
  if (append !== undefined) parts.push(formatBatch(append))
  if (doubtedAt !== undefined) parts.push(doubtedAt === 0n ? 'no doubt' : `a doubt at ${formatZxid(doubtedAt)}`)
  return parts.join(', ')
}

/**
 * Describes a member's output, or returns `undefined` to omit it. The world prints messages and probes itself, because
 * it knows their route.
 */
export function formatOutput(output: Output, nameOf: (id: MemberId) => string | undefined): string | undefined {
  switch (output.type) {
    case 'persist':
      return `writes ${formatPersist(output.change)}`
    case 'closeLink':
      return `closes its link to ${nameOf(output.to)}: ${output.reason}`
    case 'status':
      return formatStatus(output.status)
    case 'membershipReply':
      return `is told: ${output.outcome.code ?? 'done'} ${output.outcome.reason}`.trimEnd()
    case 'forgotten':
      return `has forgotten: ${output.reason}`
    case 'superseded':
      return `is superseded: ${output.reason}`
    case 'refused':
      return `is refused: ${output.code}, ${output.reason}`
    case 'readReady':
      return `may read at ${formatZxid(output.zxid)}`
    case 'heartbeatConfirmed': {
      const but = output.ended.length > 0 ? `, but for ${output.ended.join()}` : ''
      return `heartbeat ${output.id} is confirmed${but}`
    }
    default:
      return undefined
  }
}

function formatStatus({ role, serving, epoch, leader, isVoter, reason }: Status): string {
  if (role === 'outside') return 'belongs to no ensemble'
  if (!serving) return `is ${role} (${reason})`
  const what = role === 'leading' ? 'leads' : `follows ${leader?.name}`
  return `${what} in epoch ${epoch}${isVoter ? '' : ', without a vote'}`
}
