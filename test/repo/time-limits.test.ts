import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'

describe('the time limits of tests', () => {
  it('are never lower than the limit in .mocharc.json, so that a busy machine cannot fail a test', () => {
    const { timeout } = JSON.parse(readFileSync('.mocharc.json', 'utf8'))
    const lowered = readdirSync('test', { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .flatMap((file) =>
        [...readFileSync(`test/${file}`, 'utf8').matchAll(/(?:this|\))\.timeout\(\s*([\d_]+)/g)]
          .filter(([, ms]) => Number(ms?.replaceAll('_', '')) < timeout)
          .map(([call]) => `${file}: ${call}`),
      )
    assert.deepEqual(lowered, [])
  })
})
