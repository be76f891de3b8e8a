/** Applies mutants to a copy of the sources in a temporary directory. */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { applyEdit, type Mutant } from './mutant.ts'

const root = fileURLToPath(new URL('../../../', import.meta.url))

/** The paths that the simulators need. */
const parts = [
  'package.json',
  'tsconfig.json',
  'lib',
  'adapters',
  'test/simulation/core',
  'test/simulation/search',
  'test/simulation/world',
  'test/simulation/swarm',
  'test/support/bad-paths.ts',
  'test/support/bare.ts',
  'test/support/reduced.ts',
  'test/support/thresholds',
  'test/unit/core/tree/digest.ts',
  'test/unit/core/tree/model.ts',
  'test/unit/core/tree/state.ts',
]

/** Returns the mutated content of each edited file in `folder`. Throws if an edit does not apply. */
export function changedFiles({ id, edits }: Mutant, folder: string = root): Map<string, string> {
  const texts = new Map<string, string>()
  for (const edit of edits) {
    texts.set(edit.file, applyEdit(id, edit, texts.get(edit.file) ?? readFileSync(join(folder, edit.file), 'utf8')))
  }
  return texts
}

/** A snapshot of the sources. All mutants use the same directory, because tsx caches compiled files by their path. */
export class Copy {
  readonly folder = mkdtempSync(join(tmpdir(), 'embedded-coord-mutants-'))
  readonly #originals = new Map<string, Buffer>()

  constructor() {
    for (const part of parts) cpSync(join(root, part), join(this.folder, part), { recursive: true })
    symlinkSync(join(root, 'node_modules'), join(this.folder, 'node_modules'), 'dir')
  }

  /** Reverts the previous mutant, and applies this one. */
  apply(mutant: Mutant): void {
    for (const [path, original] of this.#originals) writeFileSync(path, original)
    this.#originals.clear()
    for (const [file, text] of changedFiles(mutant, this.folder)) {
      const path = join(this.folder, file)
      this.#originals.set(path, readFileSync(path))
      writeFileSync(path, text)
    }
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
