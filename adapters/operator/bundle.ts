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
  files ??= bundlePage().then((page) => page.files)
  return files
}

/** Credits the bundled libraries. The package's THIRD-PARTY-NOTICES.txt has their license texts. */
const notice = '/* Contains preact (MIT, (c) 2015-present Jason Miller) and htm (Apache-2.0, (c) 2018 Google Inc.). */'

/** Returns the page's files, and the paths of their sources. */
export async function bundlePage(): Promise<{ readonly files: PageFiles; readonly inputs: readonly string[] }> {
  const folder = join(import.meta.dirname, 'browser')
  const { build } = await import('esbuild')
  const { outputFiles, metafile } = await build({
    entryPoints: [join(folder, 'page.ts'), join(folder, 'page.css')],
    outdir: folder,
    bundle: true,
    minify: true,
    write: false,
    metafile: true,
    format: 'iife',
    target: ['chrome123', 'firefox121', 'safari17.5'],
    banner: { js: notice },
    logLevel: 'warning',
  })
  const built = (extension: string): string => outputFiles.find(({ path }) => path.endsWith(extension))?.text ?? ''
  const page = {
    'page.html': { type: 'text/html; charset=utf-8', text: await readFile(join(folder, 'page.html'), 'utf8') },
    'page.js': { type: 'text/javascript; charset=utf-8', text: built('.js') },
    'page.css': { type: 'text/css; charset=utf-8', text: built('.css') },
    'icon.svg': { type: 'image/svg+xml', text: await readFile(join(folder, 'icon.svg'), 'utf8') },
  }
  return { files: page, inputs: Object.keys(metafile.inputs) }
}
