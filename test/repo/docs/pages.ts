/** The pages of the documentation. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

export const root: string = join(import.meta.dirname, '../../..')

/** The files in a folder and its subfolders. docs/site holds only the site generator. */
const pagesIn = (folder: string): string[] =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`
    return path === 'docs/site' ? [] : entry.isDirectory() ? pagesIn(path) : [path]
  })

export const pages: readonly string[] = readdirSync(root, { encoding: 'utf8' })
  .concat(pagesIn('docs'))
  .concat(pagesIn('lib'))
  .concat(
    '.ci/README.md',
    'adapters/README.md',
    'test/README.md',
    'test/GUARANTEES.md',
    'test/package/README.md',
    'test/interop/bootstrap-lease/README.md',
    'test/behaviour/semantics/README.md',
    'test/interop/ecosystem/README.md',
    'test/interop/systems/README.md',
    'test/integration/README.md',
    'test/simulation/core/README.md',
    'test/simulation/core/scenarios/README.md',
    'test/simulation/mutants/README.md',
    'test/simulation/search/README.md',
    'test/simulation/world/README.md',
    'benchmarks/README.md',
    'benchmarks/results/comparisons.md',
  )
  .filter((name) => name.endsWith('.md') && existsSync(join(root, name)))
export const textOf = (page: string): string => readFileSync(join(root, page), 'utf8')

/**
 * Returns a code block of the section with this heading, or of the page's introduction for `# Title`. `index` counts the
 * section's blocks from 0.
 */
export function snippetOf(page: string, heading: string, index = 0): string {
  const section = textOf(page)
    .split(/^##+ /m)
    .find((text) => text.startsWith(`${heading}\n`))
  const blocks = [...(section ?? '').matchAll(/^```\w[^\n]*\n(.*?)^```$/gms)]
  return blocks[index]?.[1] ?? assert.fail(`${page} has no code block ${index} below "${heading}"`)
}

/** Returns the code blocks of a section, including those in its numbered steps. */
export function blocksOf(page: string, heading: string, language: string): string[] {
  const section = textOf(page)
    .split(/^##+ /m)
    .find((text) => text.startsWith(`${heading}\n`))
  const blocks = [...(section ?? '').matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'))]
  assert.ok(blocks.length > 0, `${page} has no ${language} block below "${heading}"`)
  return blocks.map(([, code = '']) => code.trim())
}
