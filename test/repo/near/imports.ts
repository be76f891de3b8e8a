/** The reverse import graph, which shows the files that a change may break. */

import { readdirSync, readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { listEntryPoints } from '../../../scripts/entry-points.ts'

const folders = ['lib', 'adapters', 'test', 'examples', 'benchmarks', 'scripts']
/** Matches runtime imports only. Type imports are erased, and `npm run check` covers them. */
const importing = /^(?:import|export) (?!type\b)(?:[^'"]*? from )?'([^']+)'|\bimport\('([^']+)'\)/gm

/** Maps each file to the files that import it at runtime. */
export function importersOfAll(): ReadonlyMap<string, readonly string[]> {
  const entries = new Map(listEntryPoints().map(({ specifier, source }) => [specifier, source]))
  const importers = new Map<string, string[]>()
  for (const folder of folders)
    for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
      if (!name.endsWith('.ts') || name.includes('node_modules')) continue
      const file = posix.join(folder, name.replaceAll('\\', '/'))
      for (const [, from, dynamic] of readFileSync(file, 'utf8').matchAll(importing)) {
        const given = from ?? dynamic ?? ''
        const found = given.startsWith('.') ? posix.join(posix.dirname(file), given) : entries.get(given)
        if (found !== undefined) importers.set(found, [...(importers.get(found) ?? []), file])
      }
    }
  return importers
}

/** Returns the files that transitively import any file in `changed`, with their import distance, nearest first. */
export function reachedBy(
  changed: readonly string[],
  importers: ReadonlyMap<string, readonly string[]>,
): ReadonlyMap<string, number> {
  const distances = new Map(changed.map((file) => [file, 0]))
  // Breadth-first search: iterating a Map also visits entries that are added during the iteration.
  for (const [file, distance] of distances)
    for (const importer of importers.get(file) ?? [])
      if (!distances.has(importer)) distances.set(importer, distance + 1)
  return distances
}
