/** Finds the tests that run other cases in the full run than in the gate. */
import { readdirSync, readFileSync } from 'node:fs'
import { importersOfAll, reachedBy } from '../repo/near/imports.ts'

const readsSettings = /from 'fast-check'|process\.env\['(?:START|SEEDS|CI_FULL)'\]/

/** Returns the files that read a seed or `CI_FULL`, and all files that import one of them. */
export function seededFiles(): ReadonlySet<string> {
  const readers = readdirSync('test', { recursive: true, encoding: 'utf8' })
    .map((name) => `test/${name.replaceAll('\\', '/')}`)
    .filter((file) => file.endsWith('.ts') && readsSettings.test(readFileSync(file, 'utf8')))
  return new Set(reachedBy(readers, importersOfAll()).keys())
}
