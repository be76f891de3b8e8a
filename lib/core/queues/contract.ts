import type { AuditedWrite, CommandContract } from '../tree/command-contract.ts'
import type { DecisionAnswer, DecisionRequest } from '../tree/decisions.ts'
import { writesOf } from './protocol.ts'

/** A claim, lease or take is recorded as its transaction. One that has taken nothing has only read. */
function audited(path: string, request: DecisionRequest, answer: DecisionAnswer | undefined): readonly AuditedWrite[] {
  if (answer === undefined) return [{ type: 'create', path, mode: 'ephemeral' }]
  const writes = writesOf(path, request, answer)
  if (writes.length === 0) return [{ type: 'check', path }]
  return writes.map((write) =>
    write.type === 'delete' ? write : { type: 'create', path: write.path, mode: write.mode },
  )
}

export const claim: CommandContract<'claim'> = {
  levelOf: () => 12,
  addedFields: () => 0,
  createsEphemeral: () => true,
  whenFull: { freesRoom: [] },
  confine: (request) => request,
  revealed: () => [],
  written: writesOf,
  audited,
}

export const lease: CommandContract<'lease'> = {
  levelOf: () => 12,
  addedFields: () => 0,
  createsEphemeral: () => true,
  whenFull: { freesRoom: [] },
  confine: (request, rootLength) => ({ ...request, containersAfter: Math.max(request.containersAfter, rootLength) }),
  revealed: () => [],
  written: writesOf,
  audited,
}

export const take: CommandContract<'take'> = {
  levelOf: () => 13,
  addedFields: () => 0,
  createsEphemeral: () => true,
  whenFull: { freesRoom: [] },
  confine: (request, rootLength) => ({ ...request, containersAfter: Math.max(request.containersAfter, rootLength) }),
  revealed: () => [],
  written: writesOf,
  audited,
}
