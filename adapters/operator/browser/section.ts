/** Components that all views share: headings with the equivalent CLI command, and labels for nodes and processes. */
import type { ComponentChild } from 'preact'
import { processName, workerName } from '../../../lib/operator/process-name.ts'
import type { ChangeView, ProcessView } from '../answers.ts'
import { hrefOf } from './address.ts'
import { type Command, commandLine } from './command.ts'
import { count, withoutGeneratedNames } from './format.ts'
import { html } from './html.ts'
import { type Cells, Search, type TableProps, table, written } from './table.ts'

interface SectionProps {
  readonly title: string
  /** A short annotation after the title, such as a count. */
  readonly note?: ComponentChild
  /** The arguments of the equivalent CLI command, or the command with its flags. */
  readonly command?: readonly string[] | Command | undefined
  readonly children?: ComponentChild
}

interface ViewProps extends SectionProps {
  /** The name and title of the parent view, for the back link. */
  readonly up?: readonly [view: string, title: string] | undefined
  /** Set if the view places the search field by itself. */
  readonly placesSearch?: boolean
}

/** The common layout of a view: a back link, the title, the search and the content. The title is the page's only `h1`. */
export function View({ title, note, command, up, placesSearch = false, children }: ViewProps): ComponentChild {
  return html`
    ${up !== undefined && html`<a class="up" href=${`#${up[0]}`}>‹ ${up[1]}</a>`}
    <div class="title">
      <h1>${title}</h1>
      <${Aside} note=${note} command=${command} />
    </div>
    ${!placesSearch && html`<${Search} />`}
    ${children}
  `
}

export function Section({ title, note, command, children }: SectionProps): ComponentChild {
  return html`<section data-title=${title}>
    <div class="title">
      <h2>${title}</h2>
      <${Aside} note=${note} command=${command} />
    </div>
    ${children}
  </section>`
}

/**
 * Renders a table with a heading. If there are no rows, renders the `none` placeholder text, or nothing if that is not
 * set. `children` follow the table.
 */
export function listed<T>({ title, note, children, ...list }: TableProps<T> & SectionProps): ComponentChild {
  if (list.rows.length === 0 && list.none === undefined) return undefined
  return html`<${Section} title=${title} note=${note}>${table(list)}${children}<//>`
}

function Aside({ note, command }: Pick<SectionProps, 'note' | 'command'>): ComponentChild {
  const line = command && commandLine('args' in command ? command : { args: command })
  return html`
    ${note !== undefined && html`<span class="soft">${note}</span>`}
    ${line !== undefined && html`<code>${line}</code>`}
  `
}

/** Links to the sections with these titles, which can be far down the page. An `href` would change the view. */
export function Contents({ of: titles }: { of: readonly string[] }): ComponentChild {
  const show = (title: string): void => document.querySelector(`section[data-title="${title}"]`)?.scrollIntoView()
  return html`<nav class="contents" aria-label="Sections"><span class="soft">Go to</span>${titles.map(
    (title) => html`<button class="quiet" onClick=${() => show(title)}>${title}</button>`,
  )}</nav>`
}

/** Renders a view's summary statistics as a description list. */
export const figures = (cells: Cells): ComponentChild =>
  html`<dl class="facts">${Object.entries(cells).map(
    ([title, cell]) => html`<div><dt>${title}</dt><dd>${written(cell)}</dd></div>`,
  )}</dl>`

/** Renders the first items of a long list in a table cell, and links the number of omitted items to `href`. */
export function firstOf(shown: readonly ComponentChild[], total: number, href?: string): ComponentChild {
  const more = total - shown.length
  return html`
    <ul class="stack">${shown.map((item) => html`<li>${item}</li>`)}</ul>
    ${more > 0 && html` <${href === undefined ? 'span' : 'a'} class=${href === undefined ? 'soft' : 'whole'} href=${href}>and ${count(more)} more<//>`}
  `
}

/**
 * Renders the id of a job, task or queue item. Line wrapping is disabled for ids of up to 40 characters, so
 * auto-generated ids always stay on one line.
 */
export function Id({ of: id }: { of: string }): ComponentChild {
  return html`<span class=${id.length > 40 ? 'mono' : 'mono whole'}>${id}</span>`
}

/**
 * Renders a process as its member name and pid. For a remote client, renders its address and the member that it
 * connects through.
 */
export const Process = ({ of: process }: { of: ProcessView }): ComponentChild => withSoftDetails(processName(process))

/** Renders the process that is running a job or task. */
export const WorkerOf = ({ of: run }: { of: Parameters<typeof workerName>[0] }): ComponentChild =>
  withSoftDetails(workerName(run) || '–')

function withSoftDetails(name: string): ComponentChild {
  const [first, ...rest] = name.split(/ (?=pid |through )/)
  return html`<span>${first} <span class="soft">${rest.join(' ')}</span></span>`
}

/** Renders the author of a change, and the reason if one was given. */
export function Author({ of: { by = 'unknown', reason } }: { of: Recorded }): ComponentChild {
  return html`<span>${by}</span>${reason !== undefined && html`<br /><span class="soft">${reason}</span>`}`
}

type Recorded = Pick<ChangeView, 'by' | 'reason'>

/** Renders a path as a link to the tree view. */
export function Path({ of: path }: { of: string }): ComponentChild {
  const short = withoutGeneratedNames(path)
  return html`<a class="mono" href=${hrefOf(path)} title=${short === path ? undefined : path}>${short}</a>`
}
