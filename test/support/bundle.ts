/** Bundles test programs that run in child processes. A bundled program starts five times faster than with tsx. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { build, type Plugin } from 'esbuild'
import { applyEdit, type Edit } from '../simulation/mutants/mutant.ts'

const root = resolve(import.meta.dirname, '../..')
const threadProgram = 'lib/modes/thread/worker.ts'

export class Bundle implements Disposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'embedded-coord-bundle-'))

  /**
   * Bundles `sources`, which are relative to the project root. `edit` patches the library to simulate another version.
   */
  static async of(sources: readonly string[], edit?: Edit, plugins: readonly Plugin[] = []): Promise<Bundle> {
    const bundle = new Bundle()
    symlinkSync(join(root, 'node_modules'), join(bundle.folder, 'node_modules'), 'junction')
    await build({
      absWorkingDir: root,
      entryPoints: [...sources, threadProgram],
      outdir: bundle.folder,
      outbase: root,
      outExtension: { '.js': '.mjs' },
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      target: 'node20.19',
      packages: 'external',
      logLevel: 'warning',
      plugins: [threadIn(bundle), ...(edit === undefined ? [] : [edited(edit)]), ...plugins],
    })
    return bundle
  }

  /** Returns the path of the bundled program for a source file. */
  programOf(source: string): string {
    return join(this.folder, relative(root, resolve(root, source)).replace(/\.ts$/, '.mjs'))
  }

  [Symbol.dispose](): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}

const bundled = new Map<string, Promise<Bundle>>()

/**
 * Bundles a source file, relative to the project root, and returns the program's path. The file exists until this
 * process exits.
 */
export async function built(source: string): Promise<string> {
  const known = bundled.get(source) ?? Bundle.of([source])
  bundled.set(source, known)
  const bundle = await known
  process.once('exit', () => bundle[Symbol.dispose]())
  return bundle.programOf(source)
}

/** Points the thread starter at the bundled worker script, whose path differs from that in the sources. */
function threadIn(bundle: Bundle): Plugin {
  const file = JSON.stringify(bundle.programOf(threadProgram))
  const contents = `
    import { Worker } from 'node:worker_threads'
    import { workerOptions } from './worker-options.ts'
    export const startThread = (workerData) => new Worker(${file}, workerOptions(workerData))`
  return {
    name: 'thread',
    setup: (bundler) =>
      bundler.onLoad({ filter: /[\\/]modes[\\/]thread[\\/]start\.ts$/ }, () => ({
        contents,
        resolveDir: join(root, 'lib/modes/thread'),
      })),
  }
}

function edited(edit: Edit): Plugin {
  const file = join(root, edit.file)
  return {
    name: 'edited',
    setup(bundler) {
      bundler.onLoad({ filter: /\.ts$/ }, ({ path }) =>
        path === file
          ? { contents: applyEdit('a version', edit, readFileSync(path, 'utf8')), loader: 'ts' }
          : undefined,
      )
    },
  }
}
