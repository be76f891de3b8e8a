/**
 * The dashboard's static files. When running from source, esbuild bundles them on first use. In the published package,
 * scripts/build.ts replaces this module with the prebuilt strings, so that application bundlers include them.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

export interface PageFile {
  /** The value of the Content-Type header. */
  readonly type: string
  readonly text: string
}

type PageFiles = Readonly<Record<string, PageFile | undefined>>

let files: Promise<PageFiles> | undefined

export function pageFiles(): Promise<PageFiles> {
  files ??= bundlePage()
  return files
}

/** The attribution that the licenses of the bundled libraries require. */
const notice = '/* Contains preact (MIT, (c) 2015-present Jason Miller) and htm (Apache-2.0, (c) 2018 Google Inc.). */'

async function bundlePage(): Promise<PageFiles> {
  const folder = join(import.meta.dirname, 'browser')
  const { build } = await import('esbuild')
  const { outputFiles } = await build({
    entryPoints: [join(folder, 'page.ts'), join(folder, 'page.css')],
    outdir: folder,
    bundle: true,
    minify: true,
    write: false,
    format: 'iife',
    target: ['chrome123', 'firefox121', 'safari17.5'],
    banner: { js: notice },
    logLevel: 'warning',
  })
  const built = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))?.text ?? ''
  return {
    'page.html': { type: 'text/html; charset=utf-8', text: await readFile(join(folder, 'page.html'), 'utf8') },
    'page.js': { type: 'text/javascript; charset=utf-8', text: built('.js') },
    'page.css': { type: 'text/css; charset=utf-8', text: built('.css') },
    'icon.svg': { type: 'image/svg+xml', text: await readFile(join(folder, 'icon.svg'), 'utf8') },
  }
}
