/** Lists the entry points of the package, with the subpath patterns of package.json's `exports` expanded. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

interface Conditions {
  readonly default: string
  /** The Node.js target, if it differs from the browser target. */
  readonly node?: Conditions
}

export interface EntryPoint {
  /** The subpath as `exports` would spell it, such as `./adapters/metrics`. */
  readonly subpath: string
  /** What applications import, such as `embedded-coord/adapters/metrics`. */
  readonly specifier: string
  /** The source file, such as `adapters/metrics/index.ts`. The build writes it to the same path in `dist`. */
  readonly source: string
}

/** Lists the entry points of the sources in the directory `root`. A pattern matches each folder that has its file. */
export function listEntryPoints(root = '.'): EntryPoint[] {
  const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    name: string
    exports: Record<string, string | Conditions>
  }
  const entryPoint = (subpath: string, source: string): EntryPoint => ({
    subpath,
    specifier: name + subpath.slice(1),
    source,
  })
  return Object.entries(exports).flatMap(([subpath, target]) => {
    if (typeof target === 'string') return []
    const source = (target.node ?? target).default.replace(/^\.\/dist\/(.*)\.js$/, '$1.ts')
    if (!subpath.includes('*')) return [entryPoint(subpath, source)]
    return readdirSync(join(root, source.slice(0, source.indexOf('*'))))
      .sort()
      .map((folder) => entryPoint(subpath.replace('*', folder), source.replace('*', folder)))
      .filter((entry) => existsSync(join(root, entry.source)))
  })
}
