import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { defaultGatewayLimits } from '../../../../adapters/zookeeper/index.ts'
import { deviations } from '../../../interop/zookeeper/deviations.ts'

describe('docs/guides/zookeeper.md', () => {
  it('lists every gateway limit with its default', () => {
    const page = readFileSync('docs/guides/zookeeper.md', 'utf8')
    const rows = new Map([...page.matchAll(/^\| `(\w+)` +\| ([\d,]+) +\|/gm)].map(([, name, value]) => [name, value]))
    assert.deepEqual(Object.fromEntries([...rows].map(([name, value]) => [name, Number(value?.replaceAll(',', ''))])), {
      ...defaultGatewayLimits,
    })
  })
})

describe('test/behaviour/semantics/README.md', () => {
  it('documents every deviation from Apache ZooKeeper that the comparison tests allow', () => {
    const page = readFileSync('test/behaviour/semantics/README.md', 'utf8')
    for (const { documented } of deviations) assert.ok(page.includes(documented), documented)
  })
})
