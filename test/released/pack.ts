/**
 * Archives a release build for the tests: `npx tsx test/released/pack.ts FOLDER 0.2.0-alpha.1`, where FOLDER is a
 * checkout of that release in which `npm ci` has run. The archive contains the ES modules and declarations that are
 * reachable from the entry points. A second archive has the programs of the release's examples.
 */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { brotliCompressSync, constants } from 'node:zlib'
import { listEntryPoints } from '../../scripts/entry-points.ts'

const [, , folder = '.', release = ''] = process.argv
const files = new Map<string, string>()

/** Adds a module and its transitive imports. */
function add(path: string): void {
  if (files.has(path)) return
  const text = readFileSync(join(folder, path), 'utf8')
  files.set(path, text)
  const declares = path.endsWith('.d.ts')
  for (const [, found = ''] of text.matchAll(/(?:from |import |import\()["'](\.[^"']*)["']/g))
    add(join(dirname(path), declares ? found.replace(/\.[jt]s$/, '.d.ts') : found))
}

files.set('package.json', readFileSync(join(folder, 'package.json'), 'utf8'))
const isModule = (path: string): boolean => path.endsWith('.js') && !path.startsWith('browser')
for (const path of readdirSync(join(folder, 'dist'), { recursive: true, encoding: 'utf8' }))
  if (isModule(path)) add(join('dist', path))
for (const { source } of listEntryPoints(folder)) add(join('dist', source.replace(/\.ts$/, '.d.ts')))

const target = fileURLToPath(new URL(`${release}/`, import.meta.url))
mkdirSync(target, { recursive: true })
const { BROTLI_PARAM_LGWIN: window } = constants

function write(name: string, texts: readonly (readonly [path: string, text: string])[]): void {
  const sorted = texts.toSorted(([one], [other]) => (one < other ? -1 : 1))
  const packed = brotliCompressSync(JSON.stringify(Object.fromEntries(sorted)), { params: { [window]: 24 } })
  writeFileSync(join(target, name), packed)
  console.log(`${name}: ${texts.length} files, ${packed.length} bytes`)
}

write('package.br', [...files])
const examples = join(folder, 'examples')
write(
  'examples.br',
  readdirSync(examples, { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.(?:ts|mjs)$/.test(path) && !path.includes('node_modules'))
    .map((path) => [path, readFileSync(join(examples, path), 'utf8')]),
)
