/**
 * Tests the package as published: packs it, installs it in an empty folder, checks its files, loads every entry point
 * in each module system, and runs a program in each. Every program must exit on its own.
 */

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, posix, relative } from 'node:path'
import { build } from 'esbuild'
import { listEntryPoints } from '../../../scripts/entry-points.ts'
import { installPacked } from '../../support/install.ts'
import { linkedFiles } from '../../support/markdown-links.ts'

let folder = ''
let installed = ''

function run(...args: string[]): void {
  execFileSync(process.execPath, args, { cwd: folder, stdio: ['ignore', 'inherit', 'inherit'], timeout: 30_000 })
}

const packedFiles = (): string[] =>
  readdirSync(installed, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(installed, join(entry.parentPath, entry.name)).replaceAll('\\', '/'))

const textOf = (file: string): string => readFileSync(join(installed, file), 'utf8')

function checkLinks(): void {
  const links = packedFiles()
    .filter((file) => file.endsWith('.md'))
    .flatMap((page) => linkedFiles(page, textOf(page)).map((target) => ({ page, target })))
  assert.ok(links.length > 100, `found only ${links.length} links`)
  const dead = links.filter(({ target }) => target.startsWith('..') || !existsSync(join(installed, target)))
  assert.deepEqual(dead, [])
}

/** Follows the relative imports from each entry point's declaration file. Reading a missing file fails the test. */
function checkDeclarations(): void {
  const reached = new Set(listEntryPoints().map(({ source }) => `dist/${source.replace(/\.ts$/, '.d.ts')}`))
  for (const file of reached)
    for (const [, specifier = ''] of textOf(file).matchAll(/(?:from |import |import\()['"](\.[^'"]*)\.[jt]s['"]/g))
      reached.add(posix.join(posix.dirname(file), `${specifier}.d.ts`))
  assert.deepEqual(
    packedFiles().filter((file) => file.endsWith('.d.ts') && !reached.has(file)),
    [],
  )
}

function checkFiles(): void {
  const files = packedFiles()
  const fits =
    /^(dist\/((browser\/)?THIRD-PARTY-NOTICES\.txt|sbom\.cdx\.json)|dist\/(lib|adapters|browser)\/.+\.(c?js|d\.c?ts)|docs\/(README\.md|((guides|operations|reference)\/)?[a-z-]+\.(md|svg|webp))|examples\/.+|[^/]+\.(json|md)|LICENSE)$/
  const foreign = files.filter((file) => !fits.test(file) || (file.includes('.test.') && !file.startsWith('examples/')))
  assert.deepEqual(foreign, [], 'files that have no place in the package')

  // Applications do not install @types/ws.
  const leaks = files.filter(
    (file) => file.endsWith('.d.ts') && /(from |import\()['"]ws['"]/.test(readFileSync(join(installed, file), 'utf8')),
  )
  assert.deepEqual(leaks, [], 'declarations that name types of ws')
}

/** A dependency that is never imported would be installed and audited in vain. A bundled one needs its license. */
function checkDependencies(): void {
  const scripts = packedFiles().filter((file) => /^dist\/.+\.c?js$/.test(file))
  const { dependencies } = JSON.parse(textOf('package.json')) as { dependencies: object }
  const code = scripts.map(textOf).join('\n')
  const unused = Object.keys(dependencies).filter((name) => !new RegExp(`from ['"]${name}['"]`).test(code))
  // memory-level imports this one.
  assert.deepEqual(unused, ['abstract-level'])
  const bundles = scripts.filter((file) => textOf(file).includes('node_modules/cbor-x/'))
  assert.ok(bundles.length >= 2, `${bundles.length} files contain cbor-x`)
  for (const file of bundles) assert.match(textOf(file), /cbor-x \S+ \(MIT\)[^*]+Permission is hereby granted/, file)
}

/** Checks the doc comments in the `.d.cts` files, which editors show in CommonJS projects. */
function checkComments(): void {
  const entries = readdirSync(installed, { recursive: true, encoding: 'utf8' }).filter((file) =>
    file.endsWith('.d.cts'),
  )
  const silent = entries.flatMap((entry) => {
    const text = readFileSync(join(installed, entry), 'utf8')
    return [...text.matchAll(/(?<!\*\/\n)^export declare const (\w+)/gm)].map(([, name]) => `${entry}: ${name}`)
  })
  assert.ok(entries.length > 10, `${entries.length} entries`)
  assert.deepEqual(silent, [], 'exports without a comment')
}

/**
 * The Node.js flags for each way of loading the package, including a flag that imitates loaders that cannot `require`
 * an ES module.
 */
const moduleSystems = {
  import: ['--input-type=module', '--eval'],
  require: ['--input-type=commonjs', '--eval'],
  'require without ES modules': ['--no-experimental-require-module', '--input-type=commonjs', '--eval'],
}

function loadEntries(): void {
  const entries = listEntryPoints().map(({ specifier }) => specifier)
  for (const [system, options] of Object.entries(moduleSystems)) {
    const load =
      system === 'import' ? (name: string) => `await import('${name}')` : (name: string) => `require('${name}')`
    run(...options, entries.map(load).join('\n'))
  }
}

/** Runs the CLI through npm's `.bin` link, as `npx --no embedded-coord` does. */
function runCommand(): void {
  const program = join(folder, 'node_modules/.bin/embedded-coord')
  assert.match(execFileSync(program, ['--help'], { encoding: 'utf8', timeout: 30_000 }), /^ +status$/m)
  const { version } = JSON.parse(textOf('package.json')) as { version: string }
  assert.ok(execFileSync(program, ['--version'], { encoding: 'utf8', timeout: 30_000 }).includes(version))
}

/** Checks the output for a typical first error: an uncaught failure to create a node whose parent is missing. */
function showUncaughtError(): void {
  const program = "await (await (await import('embedded-coord')).joinEnsemble()).create('/app/config')"
  const options = { cwd: folder, encoding: 'utf8', timeout: 30_000 } as const
  const { stderr } = spawnSync(process.execPath, ['--input-type=module', '--eval', program], options)
  assert.match(stderr, /CoordError.*\/app/)
  assert.match(stderr, /at .*embedded-coord.dist.lib.chunks.client\.js:\d+/)
  assert.ok(stderr.length < 4000, `${stderr.length} characters on the terminal`)
}

function storeDateBesideExtensions(): void {
  const program = `
    for (const entry of ['cbor-x', 'cbor-x/index-no-eval'])
      (await import(entry)).addExtension({ Class: Date, tag: 40_100, encode: (_, encode) => encode(0), decode: String })
    const coord = await (await import('embedded-coord')).joinEnsemble({ valueEncoding: 'cbor' })
    await coord.create('/at', new Date(5))
    console.log(String((await coord.getData('/at')).data.getTime()))
    await coord.close()`
  const options = { cwd: folder, encoding: 'utf8', timeout: 30_000 } as const
  assert.equal(execFileSync(process.execPath, ['--input-type=module', '--eval', program], options), '5\n')
}

/** Bundles a program into a single file and runs it in a folder without node_modules. */
async function runBundled(program: string, format: 'esm' | 'cjs', beside?: string): Promise<void> {
  const entry = join(folder, program)
  cpSync(join(import.meta.dirname, program), entry)
  const alone = mkdtempSync(join(tmpdir(), 'embedded-coord-'))
  const outfile = join(alone, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs')
  // Bundled CommonJS dependencies need a `require` function in an ES module.
  const js = "import { createRequire as from } from 'node:module'; const require = from(import.meta.url);"
  const banner = format === 'esm' ? { banner: { js } } : {}
  const options = { bundle: true, platform: 'node', format, ...banner, logLevel: 'error' } as const
  await build({ ...options, entryPoints: [entry], outfile })
  if (beside !== undefined) {
    await build({ ...options, entryPoints: [beside], outfile: join(alone, 'worker.js') })
    writeFileSync(join(alone, 'package.json'), '{ "type": "module" }')
  }
  execFileSync(process.execPath, [outfile], { cwd: alone, stdio: 'inherit', timeout: 30_000 })
  rmSync(alone, { recursive: true })
}

describe('the packed package', () => {
  before(() => {
    // The Socket.IO adapter's entry point needs its optional peer dependency.
    folder = installPacked('socket.io@4', 'cbor-x@1')
    installed = join(folder, 'node_modules', 'embedded-coord')
  })
  after(() => rmSync(folder, { recursive: true, force: true }))
  afterEach(() => {
    delete process.env['THREAD']
  })

  it('contains no unexpected files', checkFiles)
  it('contains the target of every relative link in its Markdown files', checkLinks)
  it('contains only the declaration files that are reachable from its entry points', checkDeclarations)
  it('keeps the doc comment of every exported value in the CommonJS type declarations', checkComments)
  it('imports each of its dependencies, and has the license of the bundled cbor-x', checkDependencies)
  it('loads every entry point in each module system', loadEntries)
  it('installs the CLI', runCommand)
  it('ignores the extensions that an application adds to any entry point of cbor-x', storeDateBesideExtensions)
  it('prints an uncaught CoordError in under 4,000 characters, with recognizable file names', showUncaughtError)

  const programs = [
    ['program.mjs'],
    ['program.cjs'],
    ['--no-experimental-require-module', 'program.cjs'],
    ['identity.mjs'],
    ['thread.mjs'],
  ]
  for (const args of programs)
    it(`works in a test program started with node ${args.join(' ')}`, () => {
      const program = args.at(-1) as string
      cpSync(join(import.meta.dirname, program), join(folder, program))
      run(...args)
    })

  it('listens on a port when bundled into one file', () => runBundled('listening.mjs', 'esm'))

  for (const format of ['esm', 'cjs'] as const) {
    it(`works in a single-file ${format} bundle`, () => runBundled('bundled.mjs', format))

    it(`reports a descriptive error if a single-file ${format} bundle lacks the worker thread script`, () => {
      process.env['THREAD'] = 'missing'
      return runBundled('thread.mjs', format)
    })
  }

  it('starts a worker thread from a worker file next to the bundle', () => {
    process.env['THREAD'] = 'beside the bundle'
    return runBundled('thread.mjs', 'esm', join(installed, 'dist/lib/thread/worker.js'))
  })
})
