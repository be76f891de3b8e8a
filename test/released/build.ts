/** Builds of earlier releases, which the tests run alongside the current sources. */
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { brotliDecompressSync } from 'node:zlib'
import type { connect } from '../../adapters/clients/client.ts'
import type * as clients from '../../adapters/clients/index.ts'
import type { FileStorage } from '../../adapters/storage-file/index.ts'
import type * as zooKeeper from '../../adapters/zookeeper/index.ts'
import type { JoinOptions, joinEnsemble } from '../../lib/index.ts'
import type * as recipes from '../../lib/recipes/index.ts'
import type * as testing from '../../lib/testing/index.ts'

/**
 * The exports of a release that the tests use. A release's own types accept a subset of what the current types accept.
 */
export interface Release {
  readonly FileStorage: typeof FileStorage
  readonly joinEnsemble: typeof joinEnsemble
}

export interface ReleaseWithClients extends Release {
  readonly connect: typeof connect
  readonly serveClients: typeof clients.serveClients
}

/**
 * The commit of every release, oldest release first. Each release has a folder here, and its stores must open.
 * The two pre-releases were numbered afterwards, so their package.json says 0.1.0.
 */
export const releaseCommits: Readonly<Record<string, string>> = {
  '0.1.0': '61936dde87ae679706929a8fd3ed8b3504209ed0',
  '0.2.0-alpha.1': 'f054b81eebea73b475efd0345e04e9277f42d7dc',
  '0.2.0-alpha.2': 'd6cd491b01c7e9908722054695b1b19940f1a967',
  '0.2.0': '4810f61e5c0b345b3767d7157032e3920e563d7c',
  '0.3.0': '1705ca1ef672902cddd22248657dbf78897b54f6',
  '0.4.0': '03b6cc6b469b22482269f971e6fd962cddfe4505',
  '0.5.0': 'c16f0798f3c1a250fc3b24d7cd3cebc51431e490',
  '0.6.0': 'e171ad7b0f86a4fd76a7e9f82b2cb76c7833ec13',
  '0.7.0': '52e22e4bb31ae6230c22da26144e6d56e060e033',
  '0.8.0': '6e1022470b8cdbb893bfa56edbf7cb61e561b2b0',
  '0.9.0': 'bb674b58ebfd5a74405e23efb05ef9091e202364',
  '0.10.0': '2a6fed8582dcd99e38e6c8c0fe7ec9fe9257bc0e',
  '0.11.0': '94e270dd88b52402075aee50e0cfecbdbc388534',
  '0.12.0': '1cc9022b23a5088360e0658ac0895e29c46383cc',
  '0.13.0': '5f3250a18dabaa1a0cfcc33ae0b8ea867b75c2d7',
  '0.14.0': '2ab3937efc6af6ef615fcc9897a59f1618fbe16b',
}

/** The version of every release, oldest first. */
export const releases: readonly string[] = Object.keys(releaseCommits)

/** The release that a running ensemble upgrades from, member by member. */
export const lastRelease = '0.14.0'

/** Lists `first` and all later releases. */
export function releasesSince(first: string): readonly string[] {
  if (!releases.includes(first)) throw new Error(`unknown release ${first}: use one of ${releases.join(', ')}`)
  return releases.slice(releases.indexOf(first))
}

/** The release that introduced each kind of store. */
const storesSince = { file: '0.1.0', level: '0.1.0', share: '0.2.0-alpha.1', archive: '0.4.0' }

export const storesOf = (release: string): string[] =>
  Object.entries(storesSince).flatMap(([kind, first]) => (releasesSince(first).includes(release) ? kind : []))

/**
 * Resolved against the working directory, which is the project root in all tests, so that bundles of this file find the
 * folder too.
 */
const here = resolve('test/released')

const filesOf = (release: string, archive: string): Readonly<Record<string, string>> =>
  JSON.parse(brotliDecompressSync(readFileSync(join(here, release, archive))).toString()) as Record<string, string>

/** Returns the programs of a release's examples, by their paths in that folder. Only the last release has them. */
export const examplesOf = (release: string): Readonly<Record<string, string>> => filesOf(release, 'examples.br')

/**
 * Unpacks a release as npm would install it, and returns its folder. The release uses this repository's dependencies.
 */
export function installed(release: string): string {
  const folder = join(here, '../../node_modules/.released', release)
  if (existsSync(folder)) return folder
  const unpacked = `${folder}-${process.pid}`
  for (const [path, text] of Object.entries(filesOf(release, 'package.br'))) {
    mkdirSync(dirname(join(unpacked, path)), { recursive: true })
    writeFileSync(join(unpacked, path), text)
  }
  try {
    renameSync(unpacked, folder)
  } catch (error) {
    // Another process has unpacked the release concurrently.
    if (!existsSync(folder)) throw error
    rmSync(unpacked, { recursive: true })
  }
  return folder
}

async function load(release: string, paths: readonly string[]): Promise<object> {
  const files = paths.map((path) => pathToFileURL(join(installed(release), 'dist', path)).href)
  const exported: Partial<Release> = Object.assign({}, ...(await Promise.all(files.map((file) => import(file)))))
  const { joinEnsemble: original } = exported
  if (original === undefined || releases.indexOf(release) > releases.indexOf('0.13.0')) return exported
  // Up to 0.13.0, a member in memory omits the option.
  const inItsOwnTerms = (options: JoinOptions = {}): unknown =>
    original(options.storage === 'memory' ? { ...options, storage: undefined } : options)
  return { ...exported, joinEnsemble: inItsOwnTerms }
}

const entries = ['lib/index.js', 'adapters/storage-file/index.js']

export async function released(release: string): Promise<Release> {
  return (await load(release, entries)) as Release
}

/** Imports a release together with its remote client modules. Release 0.1.0 had no remote clients. */
export async function releasedWithClients(release: string): Promise<ReleaseWithClients> {
  const clients = ['adapters/clients/index.js', 'adapters/clients/client.js']
  return (await load(release, [...entries, ...clients])) as ReleaseWithClients
}

export async function releasedTesting(release: string): Promise<typeof testing> {
  return (await load(release, ['lib/testing/index.js'])) as typeof testing
}

export async function releasedRecipes(release: string): Promise<typeof recipes> {
  return (await load(release, ['lib/recipes/index.js'])) as typeof recipes
}

export async function releasedZooKeeper(release: string): Promise<typeof zooKeeper> {
  return (await load(release, ['adapters/zookeeper/index.js'])) as typeof zooKeeper
}

export interface Output {
  readonly code: number
  readonly out: string
  readonly error: string
}

/** Runs the `embedded-coord` CLI of a release. */
export function runReleased(release: string, words: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Output> {
  const program = join(installed(release), 'dist/adapters/cli/main.js')
  return new Promise((resolve, reject) => {
    const child = execFile(process.execPath, [program, ...words], { env }, (failure, out, error) =>
      child.exitCode === null ? reject(failure as Error) : resolve({ code: child.exitCode, out, error }),
    )
  })
}
