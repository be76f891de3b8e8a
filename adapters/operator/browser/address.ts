/**
 * Hash-based routing. The URL fragment selects the view: `#jobs/mails` for a job queue, or `#/config/app` for a znode.
 * Parameters after a `?` hold the search and the page, as in `#jobs/mails?search=ann&from=100`.
 */

export interface Address {
  readonly view: string
  /** The path or name of the item to show in the view, such as a znode or a job queue. */
  readonly of: string | undefined
}

const encoded = (text: string): string => text.split('/').map(encodeURIComponent).join('/')

/** A parameter that is undefined, empty or 0 is left out of the address. */
export type Params = Readonly<Record<string, string | number | undefined>>

export const paramsOf = (hash: string): URLSearchParams => new URLSearchParams(hash.replace(/^[^?]*/, ''))

/** Returns a link with some of its parameters changed. */
export function withParams(href: string, changes: Params): string {
  const all = Object.entries({ ...Object.fromEntries(paramsOf(href)), ...changes })
  const query = `${new URLSearchParams(all.flatMap(([name, value]): [string, string][] => (value ? [[name, `${value}`]] : [])))}`
  return `${href.split('?')[0] || '#'}${query && '?'}${query}`
}

/** The link to a node in the tree view. */
export const hrefOf = (path: string): string => `#${encoded(path)}`

/** Returns the link to the detail page of one item in a view, such as `#jobs/mails`. */
export const hrefIn = (view: string, of: string): string => `#${view}/${encoded(of)}`

/**
 * The route of a single job in the `jobs` view. The separator `//` cannot occur in a queue name, and the id is encoded
 * because it may contain any character.
 */
export const jobAddress = (name: string, id: string): string => `${name}//${encodeURIComponent(id)}`

/** Splits a route of the `jobs` view into the queue name and, if present, the job id. */
export function jobIn(of: string): { readonly name: string; readonly id: string | undefined } {
  const end = of.lastIndexOf('//')
  if (end < 1) return { name: of, id: undefined }
  try {
    return { name: of.slice(0, end), id: decodeURIComponent(of.slice(end + 2)) }
  } catch {
    return { name: of.slice(0, end), id: undefined }
  }
}

export function addressOf(hash: string): Address {
  const [, view = '', of] = /^#?([^/?]*)(?:\/([^?]*))?/.exec(hash) ?? []
  if (of === undefined) return { view, of }
  try {
    const text = decodeURIComponent(of)
    return view === '' ? { view: 'tree', of: `/${text}` } : { view, of: text }
  } catch {
    return { view, of: undefined }
  }
}
