import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'

describe('the library', () => {
  it('does not call AbortSignal.any, whose result Node.js keeps for as long as it has a listener', () => {
    const sources = readdirSync('lib', { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'))
    assert.deepEqual(
      sources.filter((name) => readFileSync(`lib/${name}`, 'utf8').includes('AbortSignal.any(')),
      [],
    )
  })
})
