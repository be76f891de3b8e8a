/**
 * Checks the subjects of the commits that origin/main lacks, because merged commits cannot be reworded. Only CI runs
 * this script, so a local "wip" commit fails no test.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { violationOf } from './commit-subject.ts'

if (spawnSync('git', ['rev-parse', '--verify', 'origin/main']).status === 0) {
  const log = execFileSync('git', ['log', '--no-merges', '--format=%an%x09%s', 'origin/main..HEAD'], {
    encoding: 'utf8',
  })
  for (const [, author, subject = ''] of log.matchAll(/^(.*?)\t(.*)$/gm)) {
    // The length of Dependabot's subjects cannot be configured.
    const violation = author === 'dependabot[bot]' ? undefined : violationOf(subject)
    if (violation === undefined) continue
    console.error(`The commit subject "${subject}" ${violation}. Reword it with "git rebase --interactive".`)
    process.exitCode = 1
  }
} else console.log('Skipped: this directory is not a Git checkout with origin/main.')
