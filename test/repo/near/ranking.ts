/** Selects the tests for a change, and orders them by how likely each is to catch a mistake in it. */
import { existsSync, readFileSync } from 'node:fs'
import { transformSync } from 'esbuild'
import { reachedBy } from './imports.ts'

type Importers = ReadonlyMap<string, readonly string[]>

const isQuick = (file: string): boolean =>
  /^test\/(?:unit|behaviour|repo|integration\/adapters)\/.*\.test\.ts$/.test(file)

const isSource = (file: string): boolean => /^(?:lib|adapters)\/.*\.ts$/.test(file) && existsSync(file)

const hasCode = (file: string): boolean =>
  transformSync(readFileSync(file, 'utf8'), { loader: 'ts', minify: true }).code.trim() !== ''

const wordsOf = (file: string): string[] => [
  ...new Set(file.replace(/^(?:lib|adapters|test\/\w+)\/|(?:\.test)?\.ts$/g, '').split(/[/-]/)),
]

/**
 * Returns the quick tests that import a changed file. Changed tests come first, and then those whose paths share most
 * words with a changed file. The number of imports between them only breaks ties, because most tests reach the whole
 * library through its entry points.
 */
export function nearestTests(changed: readonly string[], importers: Importers): string[] {
  const changedWords = changed.filter((file) => importers.has(file)).map(wordsOf)
  const likenessOf = (test: string): number =>
    changed.includes(test)
      ? Number.MAX_SAFE_INTEGER
      : Math.max(0, ...changedWords.map((words) => wordsOf(test).filter((word) => words.includes(word)).length))
  const tests = [...reachedBy(changed, importers).keys()].filter(isQuick)
  const likeness = new Map(tests.map((test) => [test, likenessOf(test)]))
  return tests.sort((one, other) => (likeness.get(other) as number) - (likeness.get(one) as number))
}

/** Returns the changed source files that no quick test imports. `npm run check` covers files that have only types. */
export function untestedSources(changed: readonly string[], importers: Importers): string[] {
  return changed.filter((file) => isSource(file) && nearestTests([file], importers).length === 0 && hasCode(file))
}
