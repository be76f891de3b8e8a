/** Finds or installs the servers that store bootstrap leases and archives in these tests. */
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { skipOrFail } from '../../support/requirements.ts'
import { TempFolder } from '../../support/temp-folder.ts'

const searchPath = (process.env['PATH'] ?? '').split(delimiter)

const directoryWith = (programs: readonly string[], directories = searchPath): string | undefined =>
  directories.find((directory) => programs.every((program) => existsSync(join(directory, program))))

const debian = '/usr/lib/postgresql'
const debianDirectories = existsSync(debian) ? readdirSync(debian).map((version) => join(debian, version, 'bin')) : []

/** The result of looking for a server: the directory of its programs, or the reason why it is unavailable. */
type Installation = { readonly directory: string; readonly reason?: never } | { readonly reason: string }

const isFull = Boolean(process.env['CI_FULL'])
/** The programs that only deployment.test.ts needs. */
const controllers = ['kube-controller-manager', 'kube-scheduler', 'kubectl']

let kubernetes: Installation | undefined
let seaweedFs: Installation | undefined

function findPostgres(): Installation {
  const directory = directoryWith(['initdb', 'postgres'], [...debianDirectories, ...searchPath])
  return directory === undefined ? { reason: 'PostgreSQL is missing: apt-get install -y postgresql' } : { directory }
}

function findPgBouncer(): Installation {
  const directory = directoryWith(['pgbouncer'], [...searchPath, '/usr/sbin'])
  return directory === undefined ? { reason: 'PgBouncer is missing: apt-get install -y pgbouncer' } : { directory }
}

/** Finds the programs on PATH, or installs the packages from conda-forge into a temporary folder. */
function findOrInstall(programs: readonly string[], packages: readonly string[]): Installation {
  const directory = directoryWith(programs)
  if (directory !== undefined) return { directory }
  const names = programs.join(', ')
  if (process.platform !== 'linux' || directoryWith(['micromamba']) === undefined)
    return { reason: `no directory on PATH has ${names}, and the installation needs Linux and micromamba` }
  const folder = new TempFolder()
  process.once('exit', () => folder[Symbol.dispose]())
  const flags = ['--yes', '--quiet', '--prefix', folder.at('env'), '--override-channels', '--channel', 'conda-forge']
  const args = ['create', ...flags, ...packages]
  const { status, stderr, error } = spawnSync('micromamba', args, { encoding: 'utf8', timeout: 300_000 })
  if (status === 0) return { directory: folder.at('env', 'bin') }
  return { reason: `micromamba could not install ${packages.join(', ')}: ${error?.message ?? stderr.trim()}` }
}

function findKubernetes(): Installation {
  return findOrInstall(
    ['kube-apiserver', 'etcd', ...(isFull ? controllers : [])],
    ['kubernetes-server=1.34', 'etcd', ...(isFull ? ['kubernetes-client=1.34'] : [])],
  )
}

export type StoreKind = 'postgres' | 'kubernetes'
type Server = StoreKind | 'pgbouncer' | 'seaweedfs'

function installationOf(store: Server): Installation {
  if (store === 'postgres') return findPostgres()
  if (store === 'pgbouncer') return findPgBouncer()
  if (store === 'seaweedfs') {
    seaweedFs ??= findOrInstall(['weed'], ['seaweedfs=4'])
    return seaweedFs
  }
  kubernetes ??= findKubernetes()
  return kubernetes
}

/** Whether the store's server can run on this machine. */
export const isInstalled = (store: StoreKind): boolean => installationOf(store).reason === undefined

/** Returns the path of one of the store's programs. */
export function programPath(store: Server, name: string): string {
  const installation = installationOf(store)
  if (installation.reason !== undefined) throw new Error(installation.reason)
  return join(installation.directory, name)
}

export function requireStore(context: Mocha.Context, store: Server): void {
  const { reason } = installationOf(store)
  if (reason !== undefined) skipOrFail(context, reason)
}
