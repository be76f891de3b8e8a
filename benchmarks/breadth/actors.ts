/** Starts a fresh process for each measurement. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { root } from '../build.ts'
import { scratchFolder } from '../processes.ts'
import type { Assignment } from './tools.ts'

/** A lost message or item would leave a round waiting forever. */
const timeoutMs = 300_000

/**
 * Compiles the programs into a folder in which `embedded-coord` is the built package, and returns the actor's path.
 * Under tsx, that name would mean the sources, and the loader would add to the CPU time.
 */
export function compileActor(): string {
  const outdir = scratchFolder('breadth-programs')
  mkdirSync(join(outdir, 'node_modules'))
  symlinkSync(root, join(outdir, 'node_modules/embedded-coord'))
  buildSync({
    entryPoints: ['actor.ts', 'host.ts'].map((name) => join(import.meta.dirname, name)),
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    tsconfigRaw: {},
  })
  return join(outdir, 'actor.mjs')
}

/** Resolves with the microseconds of CPU time per operation, or with undefined if the actor has failed. */
export async function runActor(actor: string, assignment: Assignment): Promise<number | undefined> {
  // An actor exits when this process does. Killing it would leave its servers running.
  const child = fork(actor, [JSON.stringify(assignment)], { execArgv: ['--no-warnings'], timeout: timeoutMs })
  let micros: number | undefined
  child.on('message', (result: { readonly micros: number }) => {
    micros = result.micros
  })
  await once(child, 'close')
  return micros
}
