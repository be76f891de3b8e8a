/**
 * Starts child processes that create an incarnation and run commands from the test. The liveness modules are bundled in
 * advance so that the processes start quickly.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { buildSync } from 'esbuild'

export class LivingProcesses implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'embedded-coord-lives-'))
  readonly #children: ChildProcess[] = []
  /** The socket files of the incarnations that the children have reported. */
  readonly #files: string[] = []

  constructor() {
    buildSync({
      stdin: {
        contents: "export * from './incarnation.ts'; export * from './socket-probe.ts'",
        resolveDir: resolve('lib/runtime/liveness'),
      },
      bundle: true,
      platform: 'node',
      format: 'esm',
      outfile: join(this.#folder, 'lives.mjs'),
    })
  }

  /**
   * Starts `program` and waits for its first line of output. The program sees the liveness modules as `lives` and the
   * bundle's path as `livesFile`.
   */
  async start(
    program: string,
    { shell = '' }: { readonly shell?: string } = {},
  ): Promise<{ readonly child: ChildProcess; readonly line: string }> {
    const module = JSON.stringify(join(this.#folder, 'lives.mjs'))
    const text = `import * as lives from ${module}\nconst livesFile = ${module}\n${program}`
    const node = ['--input-type=module', '--eval', text]
    const child =
      shell === ''
        ? spawn(process.execPath, node, { stdio: ['pipe', 'pipe', 'ignore'] })
        : spawn('/bin/sh', ['-c', `${shell}; exec "$0" "$@"`, process.execPath, ...node], {
            stdio: ['pipe', 'pipe', 'inherit'],
          })
    this.#children.push(child)
    const [line] = await once(createInterface(child.stdout as NodeJS.ReadableStream), 'line')
    for (const [name] of `${line}`.matchAll(/\b[0-9a-f]{32}\b/g))
      this.#files.push(...['a', 'b', 'exit'].map((suffix) => `embedded-coord-${name}-${suffix}`))
    return { child, line: `${line}` }
  }

  [Symbol.dispose](): void {
    for (const child of this.#children) child.kill('SIGKILL')
    for (const file of this.#files) rmSync(join('/dev/shm', file), { force: true })
    rmSync(this.#folder, { recursive: true, force: true })
  }
}
