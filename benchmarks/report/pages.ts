/**
 * `npm run bench -- pages` regenerates the published figures from the JSON files in benchmarks/results: the benchmarks page
 * of the manual, the further comparisons, and the table in the README.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { readBreadth } from '../breadth/results.ts'
import { replicatedFolder } from '../replicated/results.ts'
import { furtherPage, manualPage, readmeTable } from './page-text.ts'
import { resultsFolder } from './published.ts'
import { readResults } from './write.ts'

const pathOf = (name: string): string => fileURLToPath(new URL(`../../${name}`, import.meta.url))

const readmeBlock = /(?<=<!-- benchmarks:start -->\n).*(?=<!-- benchmarks:end -->)/s

/** Returns the expected content of each file with published figures, by path. */
export function renderPages(): ReadonlyMap<string, string> {
  const report = readResults(resultsFolder)
  const readme = readFileSync(pathOf('README.md'), 'utf8')
  if (!readmeBlock.test(readme)) throw new Error('README.md lacks the comments benchmarks:start and benchmarks:end')
  return new Map([
    [
      pathOf('docs/reference/benchmarks.md'),
      manualPage(report, readBreadth(resultsFolder), readResults(replicatedFolder)),
    ],
    [pathOf('benchmarks/results/comparisons.md'), furtherPage(report)],
    [pathOf('README.md'), readme.replace(readmeBlock, () => `\n${readmeTable(report)}\n\n`)],
  ])
}

export function writePages(): boolean {
  for (const [path, text] of renderPages()) writeFileSync(path, text)
  return true
}
