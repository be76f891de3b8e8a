/** Serves only the rolling upgrade from 0.5.0. Delete this file once `oldestCompatibleLevel` is 8. */
import { featureLevels } from './features.ts'
import type { Link } from './zab.ts'

/** Whether the peer sends and understands the messages `place` and `missingVoters`. */
export function exchangesPlaces({ presence }: Link): boolean {
  return (presence?.features ?? 0) >= featureLevels['0.6.0']
}
