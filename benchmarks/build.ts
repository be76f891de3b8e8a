/** The benchmarks measure the built package, not its source. */
import { execFileSync } from 'node:child_process'
import { resolve } from 'node:path'

export const root: string = resolve(import.meta.dirname, '..')

export function buildPackage(): void {
  execFileSync('npm', ['run', '--silent', 'build'], { cwd: root, stdio: 'inherit' })
}
