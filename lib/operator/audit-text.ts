/** Formats entries of the audit log. This file is bundled for the browser, so it may import only types. */
import type { RecentAction } from './actions.ts'

type Texts = Pick<RecentAction, 'action' | 'target' | 'outcome'>

/** Returns the verb, target and outcome of an entry. A member of release 0.14.0 does not send all of them. */
export function entryTexts({
  action = 'change',
  path,
  id,
  target,
  outcome = 'not recorded',
}: Partial<RecentAction>): Texts {
  return { action: action.replace(/Group$/, ' group'), target: target ?? [path, id].join(' ').trim(), outcome }
}
