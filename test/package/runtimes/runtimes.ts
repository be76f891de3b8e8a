/** The pinned runtimes of the matrix, installed from npm on first use and cached between runs. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'

export interface Runtime {
  /** For example `node-22.16.0`. */
  readonly name: string
  readonly kind: 'node' | 'bun' | 'deno'
  readonly version: string
}

const runtime = (kind: Runtime['kind'], version: string): Runtime => ({ name: `${kind}-${version}`, kind, version })

/**
 * The oldest and newest release of each supported major version. 22.16 is the last Node.js 22 whose libuv rejects
 * NUL-padded sockets.
 */
const nodeVersions = ['20.19.0', '20.20.2', '22.2.0', '22.16.0', '22.24.0', '24.0.0', '24.24.0', '26.0.0', '26.15.1']

export const allRuntimes: readonly Runtime[] = [
  ...nodeVersions.map((version) => runtime('node', version)),
  runtime('bun', '1.5.0'),
  runtime('deno', '2.9.6'),
]

/** `filter` is a comma-separated list of names or name prefixes, such as `bun,node-22`. */
function select(filter: string | undefined): readonly Runtime[] {
  if (filter === undefined || filter === '') return allRuntimes
  const matches = filter.split(',').flatMap((prefix) => {
    const found = allRuntimes.filter(
      ({ name }) => name === prefix || name.startsWith(`${prefix}-`) || name.startsWith(`${prefix}.`),
    )
    assert.ok(found.length > 0, `RUNTIME=${prefix} matches none of ${allRuntimes.map(({ name }) => name).join(', ')}`)
    return found
  })
  return [...new Set(matches)]
}

export const selectedRuntimes: readonly Runtime[] = select(process.env['RUNTIME'])

/** The npm package that contains each runtime's binary, and the binary's path in it. */
const distributions = {
  node: [`node-linux-${process.arch}`, 'bin/node'],
  bun: [`@oven/bun-linux-${process.arch === 'arm64' ? 'aarch64' : process.arch}`, 'bin/bun'],
  deno: [`@deno/linux-${process.arch}-glibc`, 'deno'],
} as const

/** Outside node_modules, which `npm ci` deletes. */
const cache = join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'embedded-coord', 'runtimes')

/** The path of the runtime's binary. Installs the runtime unless it is cached. */
export function binaryOf({ name, kind, version }: Runtime): string {
  const [npmPackage, path] = distributions[kind]
  return join(installCached(name, npmPackage, version), path)
}

/** The binary of the newest runtime whose name starts with `prefix`, such as `node-24`. */
export const newestBinary = (prefix: string): string =>
  binaryOf(allRuntimes.findLast(({ name }) => name.startsWith(prefix)) ?? assert.fail(prefix))

/** Installs a package into the cache entry `name` unless it is there already, and returns the package's folder. */
export function installCached(
  name: string,
  npmPackage: string,
  version: string,
  extraFlags: readonly string[] = [],
): string {
  const folder = join(cache, name, 'node_modules', npmPackage)
  if (existsSync(folder)) return folder
  mkdirSync(cache, { recursive: true })
  // The rename keeps an interrupted download out of the cache.
  const staging = mkdtempSync(join(cache, 'staging-'))
  try {
    const flags = [
      '--no-audit',
      '--no-fund',
      '--ignore-scripts',
      '--no-bin-links',
      '--prefer-offline',
      '--loglevel=error',
    ]
    execFileSync('npm', ['install', '--prefix', staging, ...flags, ...extraFlags, `${npmPackage}@${version}`], {
      stdio: ['ignore', 'ignore', 'inherit'],
    })
    // A concurrent run may have finished first.
    if (!existsSync(folder)) renameSync(staging, join(cache, name))
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return folder
}

/** The command that runs a script. */
export function commandOf(target: Runtime, script: string): readonly [string, ...string[]] {
  const flags = { node: [], bun: ['--no-install'], deno: ['run', '--allow-all', '--cached-only', '--no-lock'] }[
    target.kind
  ]
  return [binaryOf(target), ...flags, script]
}
