/** The benchmarks measure the built package, not its source. */
import { execFileSync } from 'node:child_process'
import { resolve } from 'node:path'

export const root: string = resolve(import.meta.dirname, '..')

/** Only stored results need the commit, so other runs also work outside a Git checkout. */
export const describeCommit = (): string =>
  execFileSync('git', ['describe', '--always'], { cwd: root, encoding: 'utf8' }).trim()

export function buildPackage(): void {
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: root, stdio: 'inherit' })
}
