/** Lowers thresholds in a bundle, so that they also apply in its worker threads and child processes. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Plugin } from 'esbuild'
import { withSetters } from './hooks.js'
import type { Table } from './table.ts'

/** An object in `table` replaces only the properties that it has. */
export function bundledThresholds(table: Table): Plugin {
  const js = `globalThis[Symbol.for('thresholds')] = {
    connect(file, name, usual, set) {
      const small = ${JSON.stringify(table)}[file][name]
      set(typeof small === 'object' ? { ...usual, ...small } : small)
    },
  };`
  return {
    name: 'thresholds',
    setup(bundler) {
      bundler.initialOptions.banner = { js }
      for (const [file, values] of Object.entries(table))
        bundler.onLoad({ filter: new RegExp(`${file}$`) }, ({ path }) => {
          const names = Object.keys(values)
          const contents = withSetters(readFileSync(path, 'utf8'), path, { [file]: names })
          for (const name of names) assert.ok(contents.includes(`'${file}', '${name}'`), `${file} has no ${name}`)
          return { contents, loader: 'ts' }
        })
    },
  }
}
