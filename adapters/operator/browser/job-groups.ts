/** The groups of a job queue: their counts, limits and actions, and links to what holds a job back. */

import type { ComponentChild } from 'preact'
import { groupState, limitsText } from '../../../lib/operator/run-text.ts'
import type { GroupListOptions, GroupsView, JobView } from '../answers.ts'
import { hrefIn, jobAddress, withParams } from './address.ts'
import { type Action, usePage } from './context.ts'
import { count, plural } from './format.ts'
import { html } from './html.ts'
import { againText, changingJobs } from './job-actions.ts'
import { alarming } from './kind.ts'
import { Section } from './section.ts'
import { usePolled } from './server.ts'
import { stateCell } from './state.ts'
import { answered, type Cells, NamePages, table, usePosition, useStart } from './table.ts'

type Group = GroupsView['groups'][number]

/** A page is short, because the queue's jobs follow it. */
const pageSize = 20

const filters = {
  '': 'All groups',
  any: 'With any trouble',
  failing: 'Failing',
  blocked: 'Blocked',
  paused: 'Paused',
} as const satisfies Partial<Record<NonNullable<GroupListOptions['trouble']> | '', string>>

const groupHref = (name: string, group: string): string => withParams(hrefIn('jobs', name), { group })

export const GroupLink = ({ name, group }: { name: string; group: string }): ComponentChild =>
  html`<a href=${groupHref(name, group)}>${group}</a>`

/** Links to the job or group that holds a waiting job back. */
export function Blocker({ name, of: next }: { name: string; of: JobView['next'] }): ComponentChild {
  const blocker = next?.blockedBy
  if (blocker?.type === 'job')
    return html` <a class="whole" href=${hrefIn('jobs', jobAddress(name, blocker.id))}>(show that job)</a>`
  return blocker?.group && html` <a class="whole" href=${groupHref(name, blocker.group)}>(show the group)</a>`
}

const hasLimits = (limits: object): boolean => Object.values(limits).some((limit) => limit !== undefined)

export function groupCells({ waiting, running, failed, limits }: Group): Cells {
  return {
    Waiting: waiting,
    Running: running,
    Failed: alarming(failed),
    'Own limits': hasLimits(limits) ? limitsText(limits) : undefined,
  }
}

export const emptyGroup = (name: string): Group => ({
  name,
  waiting: 0,
  running: 0,
  failed: 0,
  paused: undefined,
  heldUntil: undefined,
  limits: {},
  troubles: [],
})

const pauseEffect = 'No new jobs of the group start until it is resumed. Running jobs and other groups continue.'

/** Pauses a group by its name, because a group without jobs is not listed. */
export function pausingGroup(queue: string): Action {
  const shown = { title: `Pause a group of ${queue}?`, text: pauseEffect, verb: 'Pause a group', of: `of ${queue}` }
  const named = (group: string): Action => changingJobs(queue, 'pauseGroup', group, shown)
  return {
    ...shown,
    isUnconditional: true,
    input: { label: 'Group', isRequired: true },
    command: (group) => (group === '' ? undefined : named(group).command(group)),
    run: (confirmation) => named(confirmation.input).run(confirmation),
  }
}

export function groupActions(queue: string, { name, waiting, running, failed, paused, heldUntil }: Group): Action[] {
  const of = `group ${name}`
  const total = waiting + running + failed
  const pausing = changingJobs(queue, 'pauseGroup', name, {
    title: `Pause the ${of} of ${queue}?`,
    text: pauseEffect,
    verb: 'Pause',
    of,
    isUnconditional: true,
  })
  const resuming = changingJobs(queue, 'resumeGroup', name, {
    title: `Resume the ${of} of ${queue}?`,
    text: 'Its waiting jobs may start again. This also ends a wait that a job has requested with retryAfter.',
    verb: 'Resume',
    of,
  })
  const retrying = changingJobs(
    queue,
    'retryGroup',
    name,
    {
      title: `Retry ${plural(failed, 'job')} of the ${of}?`,
      text: `The group's failed jobs are ${againText}.`,
      verb: 'Retry failed',
      of,
    },
    failed,
  )
  const cancelling = changingJobs(
    queue,
    'cancelGroup',
    name,
    {
      title: `Cancel ${plural(total, 'job')} of the ${of}?`,
      text: `${count(waiting)} waiting, ${count(running)} running and ${count(failed)} failed jobs are deleted with their values, and the signals of the running jobs are aborted. Newer jobs stay.`,
      verb: 'Cancel all',
      choices: ['Keep jobs', 'Cancel jobs'],
      of,
      isDangerous: true,
    },
    total,
  )
  return [
    ...(paused === undefined ? [pausing] : []),
    ...((paused ?? heldUntil) === undefined ? [] : [resuming]),
    ...(failed > 0 ? [retrying] : []),
    ...(total > 0 ? [cancelling] : []),
  ]
}

/** Lists a queue's limits and groups. Renders nothing if the queue has neither. */
export function Groups({ name }: { name: string }): ComponentChild {
  const start = useStart()
  const search = usePosition().search || undefined
  const { params, setParams } = usePage()
  const trouble = params.get('trouble') ?? undefined
  const list = usePolled<GroupsView>('groups', 2000, { name, search, trouble, after: start.after, limit: pageSize + 1 })
  const { groups = [], limits = {} } = list.value ?? {}
  if (groups.length === 0 && !hasLimits(limits) && start.typed === '' && trouble === undefined) return undefined
  const next = groups[pageSize]?.name
  const note = hasLimits(limits) ? `the queue has ${limitsText(limits)}` : undefined
  return html`<${Section} title="Groups" note=${note} command=${{ args: ['jobs', name], flags: { groups: true } }}>
    <select class="filter" aria-label="Filter the groups" value=${trouble ?? ''}
      onChange=${(event: Event) => setParams({ trouble: (event.target as HTMLSelectElement).value, start: '' })}>
      ${Object.entries(filters).map(([value, label]) => html`<option value=${value}>${label}</option>`)}
    </select>
    ${answered(list, () =>
      table({
        rows: groups.slice(0, pageSize),
        cells: (group, now) => ({
          Group: html`<${GroupLink} name=${name} group=${group.name} />`,
          ...groupCells(group),
          State: stateCell(group, groupState(group), now),
        }),
        actions: (group) => groupActions(name, group),
        keyOf: (group) => group.name,
        none: trouble ? 'No matches.' : start.typed === '' ? 'No group has jobs.' : 'There are no more groups.',
        isSearched: true,
      }),
    )}
    <${NamePages} list=${start} next=${next} />
  <//>`
}
