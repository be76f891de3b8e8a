/** Builds the sidebars from the generated pages, so that a new page needs no configuration. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { generated } from '../repository.js'

const textOf = (page) => readFileSync(join(generated, page), 'utf8')

/** Returns the list items of a page that begin with a link. */
const listedIn = (text) => [...text.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, text, link]) => ({ text, link }))

/**
 * The manual's sidebar, which has the same groups, order and titles as the lists in docs/README.md. Only the first group
 * starts expanded, and a last group collects the pages that the index does not list.
 */
export function manualSidebar() {
  const index = textOf('index.md')
  const groups = index
    .split('\n## ')
    .slice(1)
    .map((section) => ({ text: section.split('\n')[0], items: listedIn(section) }))
    .filter(({ text }) => text !== 'Common questions')
  const unlisted = ['guides', 'operations', 'reference']
    .flatMap((folder) => readdirSync(join(generated, folder)).map((name) => `/${folder}/${name}`))
    .filter((link) => link.endsWith('.md') && !index.includes(`](${link})`))
    .map((link) => ({ text: /^# (.+)$/m.exec(textOf(link))[1], link }))
  return [...groups, { text: 'Other pages', items: unlisted }]
    .filter(({ items }) => items.length > 0)
    .map((group, position) => ({ ...group, collapsed: position > 0 }))
}

/** The API reference's sidebar, with one item per entry point. */
export function apiSidebar() {
  const items = listedIn(textOf('api/index.md')).map(({ text, link }) => ({
    text: text.replace('embedded-coord/', ''),
    link: `/api/${link}`,
  }))
  const isAdapter = ({ text }) => text.startsWith('adapters/')
  return [
    { text: 'Entry points', items: items.filter((item) => !isAdapter(item)) },
    { text: 'Adapters', items: items.filter(isAdapter) },
  ]
}
