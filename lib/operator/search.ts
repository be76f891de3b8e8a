/** The search that all lists share. This file is bundled for the browser, so it may import only types. */

/** Whether one of the texts of an entry matches. */
export type Finder = (...texts: readonly (string | undefined)[]) => boolean

/**
 * Returns a predicate that finds `search` in a string. It ignores case, and the escapes and spaces by which the same
 * JSON differs between a table, an indented view and the operator's keyboard.
 */
export function finderOf(search: string = ''): Finder {
  if (search === '') return () => true
  const [sought, plain] = [search.toLowerCase(), withoutLayout(search.toLowerCase())]
  // Most searches are a single word, for which the slower comparison finds nothing more.
  const hasLayout = plain.trim() !== '' && /[\s\\"{}[\]:,]/.test(sought)
  const isIn = (text: string): boolean => text.includes(sought) || (hasLayout && withoutLayout(text).includes(plain))
  return (...texts) => texts.some((text) => text !== undefined && isIn(text.toLowerCase()))
}

const withoutLayout = (text: string): string =>
  text
    .replace(/\\[nrt]/g, ' ')
    .replaceAll('\\', '')
    .replace(/\s+/g, ' ')
    .replace(/ ?([{}[\]:,]) ?/g, '$1')
