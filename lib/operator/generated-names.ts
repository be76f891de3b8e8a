/** Hides the random names of recipes' nodes. This file is bundled for the browser, so it may import only types. */

/**
 * Shortens the paths in a string by removing the random node names that recipes generate. For example, the path of a
 * waiter's node under `/locks/ledger` becomes `/locks/ledger`.
 */
export const withoutGeneratedNames = (text: string): string =>
  text.replace(/(\/[^\s/,]+)\/[\da-f]{32}(?:[^\s/,]*?\d{10}(?!\d)|(?<=\/workers\/[\da-f]{32})(?![^\s/,]))/g, '$1')
