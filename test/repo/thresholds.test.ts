/** Keeps the table of thresholds complete, so that randomized tests reach the code on both sides of each. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { recentNodesMax } from '../../lib/core/tree/node-store.ts'
import { loadedThresholds, lowerThresholds } from '../support/thresholds/index.ts'
import { smallLimits, smallValues } from '../support/thresholds/table.ts'

const folders = ['api', 'core', 'overviews', 'recipes', 'remote', 'runtime', 'wire']
  .map((name) => `lib/${name}`)
  .concat(['adapters/storage-file', 'adapters/storage-level', 'adapters/storage-shared', 'adapters/zookeeper/recipes'])

const isSize = (name: string) =>
  /(?:Max|Min|AtOnce|Aim|Size|Kept|Chunks|Bytes|Length)$|Per[A-Z]|^(?:short|atOnce)/.test(name) &&
  !/Ms(?:$|[A-Z])/.test(name)

function sizeConstants(): string[] {
  return folders
    .flatMap((folder) => readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`))
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) =>
      [...readFileSync(file, 'utf8').matchAll(/^(?:export )?const (\w+)(?:: number)? = \d/gm)].flatMap(
        ([, name = '']) => (isSize(name) ? `${file.replaceAll('\\', '/')} ${name}` : []),
      ),
    )
}

const rows = [...Object.entries(smallValues), ...Object.entries(smallLimits)]
const lowered = rows.flatMap(([file, values]) => Object.keys(values).map((name) => `${file} ${name}`))

const unchanged = readFileSync('test/support/thresholds/unchanged.txt', 'utf8')
  .split('\n')
  .filter((line) => !line.startsWith('#'))
  .flatMap((line) => {
    const [file, ...names] = line.split(' ')
    return names.map((name) => `${file} ${name}`)
  })

describe('the table of thresholds', () => {
  it('has every size constant: add a new one to table.ts or unchanged.txt in test/support/thresholds', () => {
    const [found, known] = [sizeConstants(), new Set([...lowered, ...unchanged])]
    const unlisted = found.filter((constant) => !known.has(constant))
    const removed = unchanged.filter((constant) => !found.includes(constant))
    assert.deepEqual({ unlisted, removed }, { unlisted: [], removed: [] })
  })

  it('changes a constant in the loaded library, and restores it', () => {
    using _usual = lowerThresholds(() => false)
    const small = lowerThresholds((threshold) => threshold.endsWith(' recentNodesMax'))
    assert.equal(recentNodesMax, 1)
    small[Symbol.dispose]()
    assert.equal(recentNodesMax, 4096)
  })

  it('names only constants that the loader can change @slow', () => {
    for (const [file] of rows) createRequire(import.meta.url)(`../../${file}`)
    const { connected } = loadedThresholds()
    assert.deepEqual(
      lowered.filter((threshold) => !connected.has(threshold)),
      [],
    )
  })
})
