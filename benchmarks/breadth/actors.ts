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
 * Compiles the programs into a folder in which `embedded-coord` is the package in `build`, and returns the actor's path.
 * Under tsx, that name would mean the sources, and the loader would add to the CPU time.
 */
export function compileActor(build: string): string {
  const outdir = scratchFolder('breadth-programs')
  mkdirSync(join(outdir, 'node_modules'))
  symlinkSync(build, join(outdir, 'node_modules/embedded-coord'))
  symlinkSync(join(root, 'node_modules/ws'), join(outdir, 'node_modules/ws'))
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

/** Resolves with the microseconds of CPU time per operation. */
export async function runActor(actor: string, assignment: Assignment): Promise<number> {
  // An actor exits when this process does. Killing it would leave its servers running.
  const child = fork(actor, [JSON.stringify(assignment)], { execArgv: ['--no-warnings'], timeout: timeoutMs })
  let micros: number | undefined
  child.on('message', (result: { readonly micros: number }) => {
    micros = result.micros
  })
  await once(child, 'close')
  if (micros === undefined) throw new Error(`the side ${assignment.side} of ${assignment.name} has failed`)
  return micros
}
