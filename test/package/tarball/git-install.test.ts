/**
 * Installs the package with each package manager, from Git and from a tarball, using the commands and settings in
 * docs/guides/frameworks.md.
 *
 * A Git install downloads the development dependencies and builds the package, which takes about a minute. By default
 * only npm 12 installs from this repository, and the other package managers install from a prebuilt copy. With CI_FULL=1
 * all of them install from this repository. A Git install sees only committed changes.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { installAlone, packed } from '../../support/install.ts'
import { folderFor } from '../../support/temp-folder.ts'

interface PackageManager {
  /** The first cell of its row in the guide. */
  readonly name: string
  /** The major version of npm. The test runs it on Node.js 24, because npm 12 does not support 20. */
  readonly major?: number
  /** The executable, relative to the `node_modules` in which the test installs it. */
  readonly executable: string
  /** The file that holds its settings, as named in the guide. */
  readonly settingsFile?: string
  /** Whether dependencies resolve only under `yarn node`. */
  readonly plugAndPlay?: boolean
}

const packageManagers: readonly PackageManager[] = [
  { name: 'npm', major: 10, executable: 'npm-10/bin/npm-cli.js' },
  { name: 'npm', major: 11, executable: 'npm-11/bin/npm-cli.js' },
  { name: 'npm', major: 12, executable: 'npm-12/bin/npm-cli.js', settingsFile: '.npmrc' },
  { name: 'pnpm 12', executable: '.bin/pnpm', settingsFile: 'pnpm-workspace.yaml' },
  { name: 'Yarn 1', executable: 'yarn/bin/yarn.js' },
  { name: 'Yarn 4', executable: '@yarnpkg/cli-dist/bin/yarn.js', settingsFile: '.yarnrc.yml', plugAndPlay: true },
]

const guide = readFileSync('docs/guides/frameworks.md', 'utf8')

function run(cwd: string, command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): string {
  const options = { cwd, env: { ...process.env, ...env }, encoding: 'utf8', timeout: 540_000 } as const
  const { status, stdout, stderr, error } = spawnSync(command, args, options)
  assert.equal(status, 0, `${command} ${args.join(' ')} failed: ${error?.message ?? ''}\n${stdout}${stderr}`)
  return stdout
}

/** The arguments of the guide's install command. */
function documentedArguments(name: string, source: 'Git' | 'a tarball'): string[] {
  const [, git, tarball] = new RegExp(`^\\| ${name} \\| \`(.+)\` \\| \`(.+)\` \\|$`, 'm').exec(guide) ?? []
  const command =
    (source === 'Git' ? git : tarball) ?? assert.fail(`docs/guides/frameworks.md has no install commands for ${name}`)
  return command.split(' ').slice(1)
}

function documentedSettings(file: string): string {
  return (
    guide.split(`\n# ${file}\n`)[1]?.split('```')[0] ?? assert.fail(`docs/guides/frameworks.md does not show ${file}`)
  )
}

/**
 * Creates a Git repository with the real manifest and .yarnrc, whose `prepare` script only copies the built files into
 * place. Its only development dependency supports no Node.js version, which Yarn 1 tolerates only because of .yarnrc.
 */
function createPrebuiltRepository(parent: string): string {
  run(parent, 'tar', ['-xzf', packed()])
  const repository = join(parent, 'package')
  renameSync(join(repository, 'dist'), join(repository, 'prebuilt'))
  cpSync('.yarnrc', join(repository, '.yarnrc'))
  mkdirSync(join(repository, 'tool'))
  const tool = { name: 'tool', version: '1.0.0', engines: { node: '>=1000' } }
  writeFileSync(join(repository, 'tool/package.json'), JSON.stringify(tool))
  const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as { scripts: object }
  const scripts = { ...manifest.scripts, build: 'cp -R prebuilt/. dist' }
  const devDependencies = { tool: 'file:./tool' }
  writeFileSync(join(repository, 'package.json'), JSON.stringify({ ...manifest, scripts, devDependencies }))
  // pnpm and Yarn 4 prepare a Git dependency with npm if it has npm's lockfile.
  run(repository, 'npm', ['install', '--package-lock-only', '--ignore-scripts', '--no-audit', '--prefer-offline'])
  run(repository, 'git', ['init'])
  run(repository, 'git', ['add', '--all'])
  run(repository, 'git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', 'commit', '-m', 'Prebuilt'])
  return repository
}

describe('installing the package as the guide describes', () => {
  const shared = folderFor('all')
  const application = folderFor('each')
  let tools: string | undefined
  let prebuiltRepository = ''
  let registry = ''

  before(() => {
    tools = installAlone('pnpm@12.30.1', 'yarn@1.22.22')
    const npms = [10, 11, 12].map((major) => `npm-${major}@npm:npm@${major}`)
    const unlinked = ['@yarnpkg/cli-dist@4.19.0', `node-24@npm:node-${process.platform}-${process.arch}@24`, ...npms]
    // Several packages provide the same command, and only one of them can have a link in .bin.
    run(tools, 'npm', ['install', '--no-bin-links', '--no-audit', '--prefer-offline', ...unlinked])
    prebuiltRepository = createPrebuiltRepository(shared.path)
    registry = run('.', 'npm', ['config', 'get', 'registry']).trim().replace(/\/$/, '')
  })

  after(() => {
    if (tools !== undefined) rmSync(tools, { recursive: true, force: true })
  })

  it('works beside classic-level 2', () => {
    const folder = installAlone('classic-level@2')
    try {
      run(folder, 'npm', ['install', '--no-audit', '--prefer-offline', packed()])
      const program = `import { ClassicLevel } from 'classic-level'
        import { joinEnsemble } from 'embedded-coord'
        const coord = await joinEnsemble({ storage: new ClassicLevel('db') })
        console.log(String(await coord.counter('/starts').add()))
        await coord.close()`
      const start = () => run(folder, process.execPath, ['--input-type=module', '--eval', program])
      assert.deepEqual([start(), start()], ['1\n', '2\n'])
    } finally {
      rmSync(folder, { recursive: true, force: true })
    }
  })

  for (const { name, major, executable, settingsFile, plugAndPlay } of packageManagers) {
    for (const source of ['Git', 'a tarball'] as const) {
      it(`works with ${name}${major ? ` ${major}` : ''} from ${source}`, () => {
        const repository = major === 12 || process.env['CI_FULL'] ? resolve('.') : prebuiltRepository
        const withPaths = (text: string): string =>
          text.replaceAll('/path/to/embedded-coord.tgz', packed()).replaceAll('/path/to/embedded-coord', repository)
        writeFileSync(application.at('package.json'), '{ "private": true }')
        // The README's installation must work without settings.
        if (settingsFile && (major === undefined || source === 'Git'))
          writeFileSync(application.at(settingsFile), withPaths(documentedSettings(settingsFile)))

        const command = join(tools as string, 'node_modules', executable)
        // Yarn has a default registry of its own, and Yarn 4 rejects the variables of Yarn 1.
        const env = {
          ...(plugAndPlay
            ? {
                YARN_NPM_REGISTRY_SERVER: registry,
                YARN_GLOBAL_FOLDER: shared.at('yarn-4'),
                YARN_ENABLE_TELEMETRY: '0',
              }
            : { YARN_REGISTRY: registry, YARN_CACHE_FOLDER: shared.at('yarn-1') }),
          ...(major && { PATH: `${tools}/node_modules/node-24/bin:${process.env['PATH']}` }),
          pnpm_config_store_dir: shared.at('pnpm'),
          npm_config_audit: 'false',
          npm_config_prefer_offline: 'true',
        }
        run(application.path, command, documentedArguments(name, source).map(withPaths), env)

        for (const program of ['program.mjs', 'program.cjs', 'thread.mjs']) {
          cpSync(join('test/package/tarball', program), application.at(program))
          if (plugAndPlay) run(application.path, command, ['node', program], env)
          else run(application.path, process.execPath, [program])
        }
        const help = plugAndPlay
          ? run(application.path, command, ['run', 'embedded-coord', '--help'], env)
          : run(application.path, application.at('node_modules/.bin/embedded-coord'), ['--help'])
        assert.match(help, /^ +status$/m)
      })
    }
  }
})
