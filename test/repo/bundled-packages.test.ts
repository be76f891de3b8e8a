import assert from 'node:assert/strict'
import { findMissingPatches, noticesOf, packagesOf, sbomOf } from '../../scripts/bundled-packages.ts'

describe('the list of bundled packages', () => {
  const packages = packagesOf([
    'lib/index.ts',
    'node_modules/htm/a.js',
    'node_modules/htm/b.js',
    'node_modules/ws/c.js',
  ])

  it('has each license text, and a package URL for audit tools', () => {
    assert.match(noticesOf(packages), /^htm [\d.]+ \(Apache-2.0\).*TERMS AND CONDITIONS.*\nws .*hereby granted/s)
    const { components } = JSON.parse(sbomOf({ name: 'own', version: '1.0.0' }, packages))
    assert.deepEqual(
      components.map(({ purl }: { purl: string }) => purl),
      packages.map(({ name, version }) => `pkg:npm/${name}@${version}`),
    )
  })

  it('reports only a newer patch release of the same minor version', () => {
    const versions = ['8.2.30', '8.23.0', '8.23.2', '8.23.10', '8.23.11-beta.1', '8.24.0', '9.23.20']
    const check = (version: string) => findMissingPatches([{ name: 'ws', version }], () => versions)
    assert.deepEqual([check('8.23.2'), check('8.23.10')], [['ws 8.23.2 (8.23.10 is available)'], []])
  })
})
