/** Creates mutated copies of the sources in a temporary directory. */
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
  'test/support/bare.ts',
  'test/support/reduced.ts',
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

/** A snapshot of the sources, from which a mutated copy is made for each mutant. */
export class Copies {
  readonly #folder = mkdtempSync(join(tmpdir(), 'embedded-coord-mutants-'))
  readonly #original = join(this.#folder, 'none')

  constructor() {
    for (const part of parts) cpSync(join(root, part), join(this.#original, part), { recursive: true })
    symlinkSync(join(root, 'node_modules'), join(this.#folder, 'node_modules'), 'dir')
  }

  /** Creates the mutant's copy and returns its directory. */
  make(mutant: Mutant): string {
    const texts = changedFiles(mutant, this.#original)
    const folder = join(this.#folder, mutant.id)
    if (folder === this.#original) return folder
    cpSync(this.#original, folder, { recursive: true })
    for (const [file, text] of texts) writeFileSync(join(folder, file), text)
    return folder
  }

  remove(): void {
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
