/**
 * Runs documentation programs as users would paste them: as JavaScript files in a folder that contains only the
 * package.
 */

import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { listEntryPoints } from '../../../scripts/entry-points.ts'
import { Bundle } from '../../support/bundle.ts'
import { root } from './pages.ts'

export class EmptyFolder implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'embedded-coord-pasted-'))
  readonly #bundle: Bundle

  private constructor(bundle: Bundle) {
    this.#bundle = bundle
  }

  /** Creates a folder with the package built from the sources and laid out as `npm install` would. */
  static async withPackage(): Promise<EmptyFolder> {
    const sources = new Map(listEntryPoints(root).map(({ subpath, source }) => [subpath, source]))
    const bundle = await Bundle.of([...sources.values()])
    const exports = Object.fromEntries(
      [...sources].map(([name, source]) => [name, `./${source.replace(/\.ts$/, '.mjs')}`]),
    )
    writeFileSync(join(bundle.folder, 'package.json'), JSON.stringify({ name: 'embedded-coord', exports }))
    const folder = new EmptyFolder(bundle)
    mkdirSync(join(folder.#folder, 'node_modules'))
    symlinkSync(bundle.folder, join(folder.#folder, 'node_modules/embedded-coord'), 'junction')
    return folder
  }

  /** Saves a program in a folder of its own, and returns its path. */
  paste(name: string, code: string): string {
    const file = join(this.#folder, name, 'program.mjs')
    mkdirSync(join(this.#folder, name))
    writeFileSync(file, code)
    return file
  }

  [Symbol.dispose](): void {
    rmSync(this.#folder, { recursive: true, force: true })
    this.#bundle[Symbol.dispose]()
  }
}
