import assert from 'node:assert/strict'
import { existsSync, readdirSync } from 'node:fs'
import { createRequire } from 'node:module'
import { dirname, join } from 'node:path'

const load = createRequire(import.meta.url)
const manifest = load.resolve('embedded-coord/package.json')
const adapters = join(dirname(manifest), 'dist/adapters')
const subpaths = Object.keys((load(manifest) as { exports: object }).exports).flatMap((subpath) =>
  subpath === './adapters/*'
    ? readdirSync(adapters)
        .filter((folder) => existsSync(join(adapters, folder, 'index.js')))
        .map((folder) => `./adapters/${folder}`)
    : [subpath],
)
for (const subpath of subpaths.filter((name) => name !== './package.json')) {
  const name = subpath.replace('.', 'embedded-coord')
  assert.deepEqual(Object.keys(load(name) as object).sort(), Object.keys((await import(name)) as object).sort(), name)
}
console.log('ok')
