/**
 * Builds the browser client from the same sources as the Node.js client. Modules that depend on Node.js are swapped for
 * the replacements in this directory, and any other `node:` import fails the build. The `cbor` value encoding is a
 * separate, lazily loaded chunk, because few pages use it.
 */
import { join, resolve } from 'node:path'
import { type BuildOptions, type BuildResult, build, type Plugin } from 'esbuild'

const root = resolve(import.meta.dirname, '../../..')
const here = import.meta.dirname

/** Maps the absolute path of each Node.js-specific source module to its browser replacement. */
const substitutes: ReadonlyMap<string, string> = new Map([
  [resolve(root, 'lib/system/ambient.ts'), 'ambient.ts'],
  [resolve(root, 'lib/base/bytes.ts'), 'bytes.ts'],
  [resolve(root, 'lib/api/events/emitter.ts'), 'events.ts'],
  [resolve(root, 'lib/api/values/cbor.ts'), 'late-cbor.ts'],
])

const inBrowsers: Plugin = {
  name: 'in-browsers',
  setup(bundler) {
    bundler.onResolve({ filter: /^node:/ }, ({ path }) =>
      path === 'node:events'
        ? { path: join(here, 'events.ts') }
        : { errors: [{ text: `the browser client must not import ${path}` }] },
    )
    bundler.onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) => {
      // Imports from this directory are not substituted, so a replacement can load the module that it replaces.
      const substitute = resolveDir === here ? undefined : substitutes.get(resolve(resolveDir, path))
      return substitute === undefined ? undefined : { path: join(here, substitute) }
    })
  },
}

/** Credits the bundled libraries. The package's THIRD-PARTY-NOTICES.txt has their license texts. */
const notice = '/* Contains croner (MIT, (c) 2015-2026 Hexagon) and cbor-x (MIT, (c) 2020 Kris Zyp). */'

/**
 * Writes `client.js` and its lazily loaded chunks to `outdir`. With `write: false`, returns the files in the result
 * instead.
 */
export function bundleClient(options: BuildOptions): Promise<BuildResult<{ metafile: true }>> {
  return build({
    absWorkingDir: root,
    entryPoints: [join(here, 'client.ts')],
    bundle: true,
    format: 'esm',
    splitting: true,
    minify: true,
    platform: 'browser',
    target: ['chrome123', 'firefox121', 'safari17.5'],
    chunkNames: '[name]-[hash]',
    plugins: [inBrowsers],
    banner: { js: notice },
    logLevel: 'warning',
    ...options,
    metafile: true,
  })
}
