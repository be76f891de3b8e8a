/**
 * Runs applications on the working tree and on the last release, and lists the outcomes that have changed.
 * It fails if an outcome differs unless accepted.ts has a reason for it.
 *
 *     npm run compare                                  every scenario
 *     npm run compare -- --sample                      the scenarios of the gate
 *     npm run compare -- shutdowns --grep 'job obeys'  some families, and the scenarios whose name matches
 *     npm run compare -- --start 5000 --seeds 20       other interleavings, and 20 other generated applications
 *     npm run compare -- --build 0.8.0 --with 0.7.0    other builds: a release, or a folder that contains dist
 *     npm run compare -- --with FOLDER --exact         fails on any difference, to check a refactoring
 *     npm run compare -- calls --grep outage --print   also prints each outcome as JSON
 */
import { readdirSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { installed, lastRelease, releases } from '../released/build.ts'
import { commandLineOf } from '../support/command-line.ts'
import { accepted } from './accepted.ts'
import { BuildRunner } from './build-runner.ts'
import { accept, changesBetween, confirm, type Difference, isSignificant } from './differences.ts'
import type { Family } from './scenario.ts'

const { values, positionals } = commandLineOf(import.meta.filename, {
  build: { type: 'string', default: '.' },
  with: { type: 'string', default: lastRelease },
  grep: { type: 'string', default: '' },
  start: { type: 'string', default: '1' },
  seeds: { type: 'string', default: '140' },
  sample: { type: 'boolean' },
  exact: { type: 'boolean' },
  print: { type: 'boolean' },
})
const start = Number(values.start)
const seeds = Array.from({ length: Number(values.seeds) }, (_, index) => start + index)
const families = readdirSync(join(import.meta.dirname, 'families')).map((file) => basename(file, '.ts'))
const unknown = positionals.find((family) => !families.includes(family))
if (unknown !== undefined) throw new Error(`unknown family ${unknown}: use ${families.join(', ')}`)
if (values.build === '.') await import('../../scripts/build.ts')

const folderOf = (build: string): string => (releases.includes(build) ? installed(build) : resolve(build))
const [ran, failed] = [new Set<string>(), new Set<string>()]
const acceptedCounts = new Map(accepted.map((entry) => [entry, 0]))

async function compare(family: string, baseline: string): Promise<void> {
  const { scenarios } = (await import(`./families/${family}.ts`)) as { scenarios: Family }
  using candidate = new BuildRunner(folderOf(values.build), family, seeds)
  using earlier = new BuildRunner(folderOf(baseline), family, seeds)
  // The list describes the next release, so it excuses no earlier one.
  const mayAccept = !releases.includes(values.build)
  // With the same seeds, comparing a build with itself would prove nothing.
  const shift = baseline === values.build ? 100 : 0
  for (const { name, isSample } of scenarios(seeds)) {
    if ((values.sample && !isSample) || !new RegExp(values.grep).test(name)) continue
    const title = `${family} | ${name}`
    const lineOf = ({ key, before, after }: Difference): string => `${title} | ${key}: ${before} -> ${after}`
    const runBefore = (index: number) => earlier.run({ name, seed: start + shift + index })
    const runAfter = (index: number) => candidate.run({ name, seed: start + index })
    const [before, after] = [await runBefore(0), await runAfter(0)]
    if (values.print) console.log(JSON.stringify({ title, baseline, before, after }))
    const changes = changesBetween(before, after)
    const suspects = changes.filter(
      (change) => isSignificant(change) && !(mayAccept && accept(acceptedCounts, title, change)),
    )
    const lines = (values.exact ? changes : await confirm(suspects, runBefore, runAfter)).map(lineOf)
    // A scenario that throws on both builds compares nothing.
    const ending = after.results?.['scenario']
    if (ending !== 'ok' && lines.length === 0) lines.push(`${title} | threw: ${ending}`)
    for (const line of lines) console.log(`FAIL against ${baseline}: ${line}`)
    ran.add(title)
    if (lines.length > 0) failed.add(title)
  }
}

for (const family of positionals.length > 0 ? positionals : families) await compare(family, values.with)

if (ran.size === 0) throw new Error('no scenario matches the options')
for (const [{ reason }, count] of acceptedCounts) if (count > 0) console.log(`accepted ${count} times: ${reason}`)
// .ci/run reads these lines as it reads mocha's.
console.log(`\n  ${ran.size - failed.size} passing`)
if (failed.size > 0) console.log(`  ${failed.size} failing\n\n${[...failed].join('\n')}`)
process.exitCode = failed.size > 0 ? 1 : 0
