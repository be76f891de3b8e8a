/** Renders the state of a recipe or a group, with the troubles that the member reports. */
import type { ComponentChild } from 'preact'
import { troubleText } from '../../../lib/operator/run-text.ts'
import type { Trouble, Troubled } from '../answers.ts'
import { hrefIn, jobAddress, withParams } from './address.ts'
import { clock, plural } from './format.ts'
import { html } from './html.ts'

export const colourOf = ({ severity }: Pick<Trouble, 'severity'>): string => (severity === 'error' ? 'bad' : 'warn')

export const textOf = (trouble: Trouble, now: number): string => troubleText(trouble, (at) => clock(at, now))

/** The State cell of a list: the troubles, or else `healthy`. A member of 0.14.0 does not report them. */
export function stateCell({ troubles }: Troubled, healthy: string, now: number): ComponentChild {
  if (!troubles?.length) return troubles && healthy
  return html`<ul class="stack reasons">${troubles.map(
    (trouble) => html`<li class=${`cut ${colourOf(trouble)}`}>${textOf(trouble, now)}</li>`,
  )}</ul>`
}

/** The State figure of a recipe's own page, below which `troubleList` gives the reasons. */
export function stateFigure({ troubles }: Troubled, healthy: string): ComponentChild {
  if (!troubles?.length) return troubles && healthy
  const colour = troubles.map(colourOf).includes('bad') ? 'bad' : 'warn'
  return html`<span class=${colour}>${plural(troubles.length, 'problem')}</span>`
}

/** Lists the troubles on a recipe's own page. Those of the job queue `queue` link to their culprits. */
export function troubleList({ troubles = [] }: Troubled, now: number, queue?: string): ComponentChild {
  const linkTo = ({ job, group }: Trouble): ComponentChild => {
    if (queue === undefined || (group ?? job) === undefined) return undefined
    const href = group ? withParams(hrefIn('jobs', queue), { group }) : hrefIn('jobs', jobAddress(queue, job as string))
    return html`<a class="soft whole" href=${href}>${group ? 'Show the group' : 'Show the job'}</a>`
  }
  return (
    troubles.length > 0 &&
    html`<ul class="incidents">${troubles.map(
      (trouble) => html`<li class="line trouble">
        <i class=${`dot ${colourOf(trouble)}`} /><span>${textOf(trouble, now)}</span>${linkTo(trouble)}
      </li>`,
    )}</ul>`
  )
}
