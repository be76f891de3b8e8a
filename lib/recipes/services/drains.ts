/**
 * The drain state in the record of a service instance. The application and an operator drain independently, and the
 * instance is picked again only when both have resumed it. Consumers read only the combined flag, `draining`.
 */
import { isObject } from '../../api/options/checks.ts'
import { fromJson, toJson } from '../common/json.ts'

export interface Drains {
  readonly application: boolean
  readonly operator: boolean
  /** A zxid that was applied just before the operator's drain, in decimal digits. It tells one drain from a later one. */
  readonly after?: string | undefined
}

type Fields = Readonly<Record<string, unknown>>

function fieldsOf(data: Uint8Array | undefined): Fields {
  const stored = fromJson(data)
  return isObject(stored) ? stored : {}
}

export const drainsIn = (data: Uint8Array | undefined): Drains => drainsOf(fieldsOf(data))

function drainsOf({ draining, drainedBy }: Fields): Drains {
  if (draining !== true) return { application: false, operator: false }
  // Up to release 0.5.0, applications omit `drainedBy`, and operators leave it unchanged. A drain of unknown origin
  // counts as the application's, because the instance may be shutting down.
  if (!isObject(drainedBy)) return { application: true, operator: false }
  const application = drainedBy['application'] === true
  const { after } = drainedBy
  return {
    application,
    operator: drainedBy['operator'] === true || !application,
    ...(typeof after === 'string' && { after }),
  }
}

/** Returns an instance's record with the given drains set or cleared. */
export function withDrains(data: Uint8Array | undefined, changes: Partial<Drains>): Uint8Array {
  const fields = fieldsOf(data)
  return encodeInstance(fields, { ...drainsOf(fields), ...changes })
}

export function encodeInstance(fields: Fields, drainedBy: Drains): Uint8Array {
  return toJson({ ...fields, draining: drainedBy.application || drainedBy.operator, drainedBy })
}
