import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

/**
 * Runs npm. On Windows, `npm` is a batch script, which only a shell can start, so this runs npm's own program. npm
 * passes its path to scripts, and is otherwise installed next to `node.exe`.
 */
export function npm(cwd: string, ...args: string[]): void {
  const program = process.env['npm_execpath'] ?? join(dirname(process.execPath), 'node_modules/npm/bin/npm-cli.js')
  const [command, ...first] = process.platform === 'win32' ? ([process.execPath, program] as const) : (['npm'] as const)
  execFileSync(command, [...first, ...args, '--loglevel=error'], { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
}

const install = (folder: string, ...packages: string[]): void =>
  npm(folder, 'install', '--no-audit', '--no-fund', '--prefer-offline', ...packages)

const newFolder = (): string => mkdtempSync(join(tmpdir(), 'embedded-coord-'))

/** The path of the tarball. `PACKED` supplies a prebuilt tarball, because two processes must not build concurrently. */
let tarball = process.env['PACKED']

/**
 * Packs the package once per process and returns the tarball's path. The working directory must be the project root.
 */
export function packed(): string {
  if (tarball === undefined) {
    const folder = newFolder()
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
    npm('.', 'pack', '--pack-destination', folder)
    tarball = join(folder, readdirSync(folder)[0] as string)
  }
  return tarball
}

/** Installs packages into a new folder. Returns the folder. */
export function installAlone(...packages: string[]): string {
  const folder = newFolder()
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true, type: 'module' }))
  install(folder, ...packages)
  return folder
}

/** Installs the packed package and any other packages into a new folder, as an application would. */
export const installPacked = (...others: string[]): string => installAlone(packed(), ...others)

/** Copies an example from examples/frameworks, installs its dependencies, and returns its new folder. */
export function installExample(name: string): string {
  const folder = newFolder()
  cpSync(join('examples/frameworks', name), folder, { recursive: true })
  install(folder, packed())
  return folder
}
