/**
 * Tests the public types by compiling every program in this folder against the packed package, with the oldest and
 * newest supported TypeScript versions. Lines that must not compile are marked with `@ts-expect-error`.
 */

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { listEntryPoints } from '../../../scripts/entry-points.ts'
import { installPacked } from '../../support/install.ts'

const common = {
  target: 'es2023',
  lib: ['es2023', 'esnext.disposable'],
  // This is the setting that `tsc --init` generates.
  types: [],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  skipLibCheck: false,
  noEmit: true,
}

interface Project {
  readonly folder: string
  readonly compilers: readonly string[]
  readonly compilerOptions: object
}

const projects: readonly Project[] = [
  {
    folder: 'programs',
    compilers: ['typescript-5.9', 'typescript'],
    compilerOptions: { ...common, module: 'nodenext' },
  },
  // Many existing services use these settings, which TypeScript 7 no longer supports.
  {
    folder: 'node10',
    compilers: ['typescript-5.9'],
    compilerOptions: { ...common, module: 'commonjs', moduleResolution: 'node10', esModuleInterop: true },
  },
]

const { devDependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
  devDependencies: Record<string, string>
}
/** Writes a program that imports every public entry point, in both module systems. */
function importEveryEntry(project: string): void {
  const lines = listEntryPoints().map(({ specifier }, index) => `export * as entry${index} from '${specifier}'`)
  for (const extension of ['ts', 'cts']) writeFileSync(join(project, `every-entry.${extension}`), lines.join('\n'))
}

describe('the public types', () => {
  let installed = ''

  before(() => {
    installed = installPacked(
      ...['@types/node', 'classic-level', 'socket.io'].map((name) => `${name}@${devDependencies[name]}`),
    )
    for (const { folder, compilerOptions } of projects) {
      const project = join(installed, folder)
      cpSync(join(import.meta.dirname, folder), project, { recursive: true })
      importEveryEntry(project)
      writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
    }
  })
  after(() => rmSync(installed, { recursive: true, force: true }))

  for (const { folder, compilers } of projects)
    for (const compiler of compilers)
      it(`compile in the ${folder} project with ${compiler}`, () => {
        const tsc = join('node_modules', compiler, 'bin', 'tsc')
        const { status, stdout } = spawnSync(process.execPath, [tsc, '-p', join(installed, folder)], {
          encoding: 'utf8',
        })
        assert.equal(status, 0, stdout)
      })
})
