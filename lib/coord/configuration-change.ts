/** Validates the argument of `reconfigure` and converts it to a membership request. */
import { checkOptions, isObject, namesOf, requireSeats } from '../api/options/checks.ts'
import type { MembershipRequest } from '../runtime/member.ts'

/** A membership change for `coord.reconfigure`. */
export interface ReconfigureOptions {
  /** The names of members to promote to voters. Use `{ name, role: 'observer' }` to demote a voter. */
  readonly add?: readonly (string | { readonly name: string; readonly role: 'voter' | 'observer' })[] | undefined
  /** The names of members to remove from the ensemble. */
  readonly remove?: readonly string[] | undefined
  /** The new maximum number of voting members. Must be odd. */
  readonly voters?: number | undefined
}

const changeNames = namesOf<ReconfigureOptions>({ add: true, remove: true, voters: true })

export function changeRequestOf(change: ReconfigureOptions): Extract<MembershipRequest, { kind: 'change' }> {
  if (!isObject(change)) throw new TypeError('reconfigure takes { add?, remove?, voters? }')
  checkOptions('reconfigure', change, changeNames)
  const { add = [], remove = [], voters } = change as ReconfigureOptions
  if (!Array.isArray(add) || !Array.isArray(remove))
    throw new TypeError('the add and remove options must be arrays of member names')
  const choices = add.map((choice) => (typeof choice === 'string' ? { name: choice, role: 'voter' as const } : choice))
  for (const choice of choices) {
    const isChoice = isObject(choice) && typeof choice['name'] === 'string'
    if (!isChoice || (choice['role'] !== 'voter' && choice['role'] !== 'observer'))
      throw new TypeError("each entry in the add option must be a member name or { name, role: 'voter' | 'observer' }")
  }
  for (const name of remove)
    if (typeof name !== 'string') throw new TypeError('each entry in the remove option must be a member name')
  requireSeats('voters', voters)
  return { kind: 'change', add: choices.map(({ name, role }) => ({ name, role })), remove: [...remove], seats: voters }
}
