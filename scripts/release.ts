/**
 * Prepares a release without publishing it: `npm run release:dry-run [-- --tag v1.2.3]`. See RELEASING.md.
 *
 * Leaves the tested tarball and the release notes in `release/`. The release workflow publishes those files.
 */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { parseArgs } from 'node:util'
import manifest from '../package.json' with { type: 'json' }
import { findMissingPatches, type Release, sbomFile } from './bundled-packages.ts'
import { releaseNotes } from './release-notes.ts'

const { name, version, repository } = manifest
const outdir = 'release'
const tarball = resolve(outdir, `${name}-${version}.tgz`)

/** The test files that install the tarball in an empty project, and check its contents, types and README programs. */
const tarballTests = ['tarball/lint.test', 'tarball/tarball.test', 'types/types.test', 'tarball/first-steps.test']

function fail(message: string): never {
  console.error(`Cannot release ${version}: ${message}`)
  process.exit(1)
}

function npm(args: readonly string[], env: NodeJS.ProcessEnv = {}): void {
  const command = `npm ${args.join(' ')}`
  console.log(`--- ${command}`)
  const { status } = spawnSync('npm', args, { stdio: 'inherit', env: { ...process.env, ...env } })
  if (status !== 0) fail(`"${command}" failed`)
}

const { tag = `v${version}` } = parseArgs({ options: { tag: { type: 'string' } } }).values
if (tag !== `v${version}`) fail(`the tag is ${tag}, but the version in package.json requires v${version}`)

const changes = execFileSync('git', ['status', '--porcelain'], { encoding: 'utf8' })
if (changes !== '') fail(`the working tree has uncommitted changes:\n${changes}`)

const repositoryUrl = repository.url.replace(/^git\+|\.git$/g, '')
const notes = releaseNotes(readFileSync('CHANGELOG.md', 'utf8'), version, repositoryUrl)

rmSync(outdir, { recursive: true, force: true })
mkdirSync(outdir)
npm(['pack', '--pack-destination', outdir, '--loglevel=warn'])
const { components } = JSON.parse(readFileSync(`dist/${sbomFile}`, 'utf8')) as { readonly components: Release[] }
const outdated = findMissingPatches(components, (bundled) =>
  [JSON.parse(execFileSync('npm', ['view', bundled, 'versions', '--json'], { encoding: 'utf8' })) as string[]].flat(),
)
if (outdated.length > 0) fail(`bundled packages lack a patch release, so run npm update for: ${outdated.join(', ')}`)
npm(['run', 'test:package', '--', ...tarballTests], { PACKED: tarball })
// npm requires an explicit dist-tag for a pre-release.
npm(['publish', tarball, '--dry-run', '--tag', version.includes('-') ? 'next' : 'latest', '--loglevel=error'])
writeFileSync(`${outdir}/notes.md`, notes)
console.log(`${tarball} passed all checks. Nothing was published.`)
