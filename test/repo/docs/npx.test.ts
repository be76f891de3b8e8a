/**
 * The package is not on npm, and without a terminal, npx installs whatever has a missing package's name. `--no` prevents
 * that. npx takes the word after `--no` for its value, so it also takes a flag that directly follows the package's name.
 */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { pages, root, textOf } from './pages.ts'

/** The command lines in a text that could download the package, or that would lose a flag to npx. */
const unsafeIn = (text: string): string[] =>
  [...text.matchAll(/\b(?:npx|npm exec|bunx|dlx)(?: -\S*)* embedded-coord\b(?: \S)?/g)]
    .map(([command]) => command)
    .filter((command) => !/^npx --no embedded-coord(?: [^-])?$/.test(command))

describe('suggested command lines', () => {
  it('never let npx download the package', () => {
    const files = ['examples', 'adapters', 'lib', '.github'].flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
        .filter((name) => /(?:\.(?:[cm]?[jt]s|json|md|html|ya?ml|service|sh)|Dockerfile)$/.test(name))
        .filter((name) => !name.includes('node_modules'))
        .map((name) => `${folder}/${name}`),
    )
    assert.ok(files.includes('adapters/operator/browser/action.ts'))
    const found = [...pages, ...files].flatMap((file) => unsafeIn(textOf(file)).map((line) => `${file}: ${line}`))
    assert.deepEqual(found, [])
  })

  it('are safe only with --no, and with the command before its flags', () => {
    for (const start of ['npx', 'npx --yes', 'npm exec --', 'bunx', 'pnpm dlx'])
      assert.equal(unsafeIn(`${start} embedded-coord status`).length, 1, start)
    assert.equal(unsafeIn('npx --no embedded-coord --help').length, 1)
    assert.deepEqual(unsafeIn('npx --no embedded-coord status --json'), [])
  })
})
