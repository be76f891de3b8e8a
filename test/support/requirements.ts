/** Programs and privileges that only some machines have. */
import { spawnSync } from 'node:child_process'

/** Reports work that cannot run. In the full run it throws instead, so that a failed installation cannot pass. */
export function reportSkip(reason: string): void {
  if (process.env['NO_SKIPS']) throw new Error(reason)
  console.log(`      skipped: ${reason}`)
}

export function skipOrFail(context: Mocha.Context, reason: string): never {
  reportSkip(reason)
  context.skip()
}

export function requireProgram(context: Mocha.Context, program: string, debianPackage: string = program): void {
  if (spawnSync('which', [program]).status !== 0)
    skipOrFail(context, `${program} is missing: apt-get install -y ${debianPackage}`)
}

export function requireNamespaces(context: Mocha.Context): void {
  requireProgram(context, 'unshare', 'util-linux')
  if (spawnSync('unshare', ['--mount', '--net', '--pid', '--fork', 'true']).status !== 0)
    skipOrFail(context, 'this user may not create namespaces: run the test as root')
}
