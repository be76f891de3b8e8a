/**
 * Loads `ws` and `node:http` lazily with `require`. Importing `ws` would initialize Node's CommonJS lexer, which adds
 * about 50 ms and 4 MiB to application startup on Node 20 and 22.
 *
 * `#ws` in package.json selects the loader. Bundlers and CommonJS get `ws-static.ts`, and Bun gets a bundled copy of
 * `ws` (scripts/build.ts).
 */
import type * as Http from 'node:http'
import { createRequire } from 'node:module'
import type * as Ws from 'ws'

type Package = Pick<typeof Ws, 'WebSocket' | 'WebSocketServer'>

let loaded: Package | undefined

/** @internal */
export function ws(): Package {
  if (loaded !== undefined) return loaded
  // File tracers, such as Nitro's, follow only a `require` that is bound to a variable.
  const load = createRequire(import.meta.url)
  loaded = load('ws') as Package
  return loaded
}

let loadedHttp: typeof Http | undefined

/**
 * @internal Loads `node:http` with `require`. An `import` reads every export, and since Node.js 22 that loads all of
 * undici for `http.WebSocket`.
 */
export function http(): typeof Http {
  loadedHttp ??= createRequire(import.meta.url)('node:http') as typeof Http
  return loadedHttp
}
