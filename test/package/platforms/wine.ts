/** A temporary Windows installation (a Wine prefix) that runs the real `node.exe`. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { closeSync, cpSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { TempFolder } from '../../support/temp-folder.ts'

export class Wine implements Disposable {
  readonly #folder = new TempFolder()
  /** The Linux path of `C:\`. */
  readonly drive: string = this.#folder.at('prefix', 'drive_c')

  boot(): void {
    mkdirSync(this.#folder.at('prefix'))
    this.#run('wineserver', ['-p'])
    this.#run('wine', ['wineboot', '--init'])
    this.#run('wine', ['winecfg', '-v', 'win10'])
    cpSync(join(import.meta.dirname, 'wine-gaps.cjs'), join(this.drive, 'wine-gaps.cjs'))
    // esbuild and tsc are Go programs, which need ProcessPrng. Wine 8 lacks it, so this DLL forwards it to RtlGenRandom.
    const dll = join(this.drive, 'windows/system32/bcryptprimitives.dll')
    const definition = this.#folder.at('random.def')
    writeFileSync(definition, 'LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n')
    if (!existsSync(dll)) this.#run('ld', ['-m', 'i386pep', '--shared', '-e', '0', definition, '-o', dll])
  }

  /** Runs `node.exe`, which must exit with code 0, and returns its output. */
  runNode(binary: string, args: readonly string[], cwd: string): string {
    return this.#run('wine', [binary, ...args], cwd)
  }

  /** Each prefix has its own server, so this ends only the processes of this installation. */
  [Symbol.dispose](): void {
    for (const flag of ['-k', '-w']) spawnSync('wineserver', [flag], { env: this.#env, stdio: 'ignore' })
    this.#folder[Symbol.dispose]()
  }

  get #env(): NodeJS.ProcessEnv {
    return {
      ...process.env,
      WINEPREFIX: this.#folder.at('prefix'),
      WINEARCH: 'win64',
      WINEDEBUG: '-all',
      // Keeps Wine from downloading Mono and Gecko, writing menu entries and starting a debugger.
      WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe,winedbg.exe=',
      LC_ALL: 'C.UTF-8',
      NODE_OPTIONS: '--require C:/wine-gaps.cjs',
    }
  }

  #run(command: string, args: readonly string[], cwd?: string): string {
    // Node.js cannot write to a Unix pipe under Wine, so the output goes to a file.
    const log = this.#folder.at('output')
    const output = openSync(log, 'w')
    const { status, error } = spawnSync(command, args, {
      cwd,
      env: this.#env,
      stdio: ['ignore', output, output],
      timeout: 800_000,
    })
    closeSync(output)
    const text = readFileSync(log, 'utf8')
    assert.equal(status, 0, `${command} ${args.join(' ')} failed: ${error?.message ?? ''}\n${text}`)
    return text
  }
}
