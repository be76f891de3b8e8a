/**
 * The JSON format of configuration revisions and rollouts. This file is part of the browser client, so it must not use
 * Node.js APIs.
 */
import { isObject, namesOf } from '../../api/options/checks.ts'
import { base64Of, bytesOfBase64 } from '../../base/bytes.ts'
import { fromJson } from '../common/json.ts'
import type { HandleOptions } from '../common/options.ts'
import { checkAudience, type RollOutAudience } from './rollout.ts'

export { historyName, rollOutName } from '../../core/tree/path.ts'

/** Encoded values by key. Undefined means that the key has no value. */
export type Values = ReadonlyMap<string, Uint8Array | undefined>

/** A gradual rollout in progress: the new values and the members that receive them. */
export interface RollOut {
  readonly audience: RollOutAudience
  /**
   * A random salt, unique to each rollout. It is hashed with a member's name to decide whether that member falls within
   * the rollout percentage.
   */
  readonly salt: string
  readonly values: Values
}

/** Values as stored in a record: base64, or null for a key without a value. */
type Stored = Readonly<Record<string, string | null>>

/** Decodes the data of a `.rollout` node. Returns undefined if the data is missing or invalid. */
export function rollOutOf(data: Uint8Array | undefined): RollOut | undefined {
  const { audience, salt, values: stored } = Object(fromJson(data)) as Readonly<Record<keyof RollOut, unknown>>
  const values = valuesIn(stored)
  if (values === undefined || typeof salt !== 'string' || !isObject(audience)) return undefined
  try {
    checkAudience(audience)
  } catch {
    return undefined
  }
  return { audience, salt, values }
}

/** Options of the methods that publish a configuration revision. */
export interface PublishOptions extends HandleOptions {
  /** The reason for the change, recorded in the revision history. Truncated to 200 characters. */
  readonly reason?: string | undefined
}

export const publishOptions: readonly string[] = namesOf<PublishOptions>({ reason: true, signal: true })

/** The author of a revision and the reason for it, for display. */
export interface Author {
  /**
   * Who made the change: an operator, or the name and pid of a process. Undefined in records written by older releases.
   */
  readonly by?: string | undefined
  /** The reason that the author gave. */
  readonly reason?: string | undefined
}

export function stored(values: Values): Stored {
  const encode = (data: Uint8Array | undefined): string | null => (data === undefined ? null : base64Of(data))
  return Object.fromEntries([...values].map(([key, data]) => [key, encode(data)]))
}

export function valuesIn(stored: unknown): Map<string, Uint8Array | undefined> | undefined {
  if (!isObject(stored) || Array.isArray(stored)) return undefined
  const values = new Map<string, Uint8Array | undefined>()
  for (const [key, value] of Object.entries(stored)) {
    if (value !== null && !isBase64(value)) return undefined
    values.set(key, value === null ? undefined : bytesOfBase64(value))
  }
  return values
}

/** Whether a value is strictly valid base64. Browsers throw when decoding malformed input. */
const isBase64 = (value: unknown): value is string =>
  typeof value === 'string' && value.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(value)
