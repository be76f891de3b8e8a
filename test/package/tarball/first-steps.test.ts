/**
 * Runs the README's programs as a new user would: in a folder created with `npm init -y` that has the package
 * installed, as ES modules and as CommonJS. The full run repeats them on every supported Node.js version.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  ended,
  homeAt,
  readmePrograms,
  runTogether,
  type TogetherProgram,
  withFreePorts,
  withoutSlowJoinWarning,
} from '../../repo/docs/together.ts'
import { installPacked, npm } from '../../support/install.ts'

/** Converts a program to CommonJS, which has no top-level `await`. */
function asCommonJs(code: string): string {
  const imports = /^import (\{.+?\}) from ('.+?')$/gm
  const required = [...code.matchAll(imports)].map(([, names, source]) => `const ${names} = require(${source})\n`)
  const body = code.replace(imports, '')
  return `${required.join('')}async function main() {${body}}\nmain()\n`
}

describe("the README's quick start programs", () => {
  const platform = `${process.platform.replace('win32', 'win')}-${process.arch}`
  const binaries = platform === 'darwin-arm64' ? `node-bin-${platform}` : `node-${platform}`
  const executable = process.platform === 'win32' ? 'node.exe' : 'node'
  const versions = process.env['CI_FULL'] ? [22, 24, 26] : []
  let installed = ''
  let folder = ''
  const ready: TogetherProgram[] = []

  before(async () => {
    installed = installPacked(...versions.map((version) => `node-${version}@npm:${binaries}@${version}`))
    folder = join(installed, 'first-steps')
    mkdirSync(folder)
    npm(folder, 'init', '-y')
    for (const [index, program] of readmePrograms.entries()) {
      const { code, ports } = await withFreePorts(program.code, program.processes)
      ready.push({ code, ports })
      writeFileSync(join(folder, `${index}.mjs`), code)
      writeFileSync(join(folder, `${index}.js`), asCommonJs(code))
    }
  })

  after(() => rmSync(installed, { recursive: true, force: true }))

  for (const version of [undefined, ...versions]) {
    for (const [type, extension] of [
      ['ES modules', 'mjs'],
      ['CommonJS', 'js'],
    ]) {
      it(`run as ${type} on ${version === undefined ? 'this Node' : `Node ${version}`}`, async () => {
        const node =
          version === undefined ? process.execPath : join(installed, `node_modules/node-${version}/bin/${executable}`)
        assert.equal(readmePrograms.length, 4)
        for (const [index, { processes, output }] of readmePrograms.entries()) {
          const start = (args: readonly string[], env: Record<string, string> = {}): ChildProcess =>
            spawn(node, [`${index}.${extension}`, ...args], {
              cwd: folder,
              env: { ...process.env, ...env },
              timeout: 60_000,
            })
          if (processes > 1) await runTogether(ready[index] as TogetherProgram, start)
          else {
            const { code, output: printed } = await ended(start([], homeAt(folder)))
            assert.deepEqual([code, withoutSlowJoinWarning(printed)], [0, output])
          }
        }
      })
    }
  }

  it('run in the take-over demo', async () => {
    cpSync('examples/take-over', join(installed, 'take-over'), { recursive: true })
    const { code, output } = await ended(
      spawn(process.execPath, ['--import', 'tsx', join(installed, 'take-over/run.ts')]),
    )
    assert.equal(code, 0, output)
  })
})
