/**
 * Checks which modules `import { joinEnsemble } from 'embedded-coord'` loads, because every member keeps them in
 * memory.
 */
import assert from 'node:assert/strict'
import { build } from 'esbuild'

const entry = 'lib/index.ts'

describe('the main entry point @slow', () => {
  it('does not eagerly load the modules of optional features', async () => {
    const { metafile } = await build({
      entryPoints: [entry],
      bundle: true,
      splitting: true,
      format: 'esm',
      platform: 'node',
      packages: 'external',
      // The build inlines only the version.
      external: ['*/package.json'],
      metafile: true,
      write: false,
      outdir: 'dist',
    })
    const loaded = new Set<string>()
    const load = (path: string): void => {
      loaded.add(path)
      const imports = metafile.outputs[path]?.imports ?? []
      for (const { path: next, kind, external } of imports)
        if (kind === 'import-statement' && external !== true && !loaded.has(next)) load(next)
    }
    const [first = ''] = Object.entries(metafile.outputs).find(([, { entryPoint }]) => entryPoint === entry) ?? []
    load(first)
    const outputs = [...loaded].map((path) => metafile.outputs[path])
    const inputs = outputs.flatMap((output) => Object.keys(output?.inputs ?? {}))
    assert.ok(inputs.includes('lib/runtime/member.ts'))
    // `share` and its store are loaded eagerly, because `import()` would wait for a busy thread pool.
    assert.deepEqual(
      inputs.filter((input) => /^(lib\/(thread|testing)|adapters\/(zookeeper|operator|cli))\//.test(input)),
      [],
    )
  })
})
