/** The build runs only when its inputs or its output have changed. A stand-in replaces the compilers. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { TempFolder } from '../../support/temp-folder.ts'

describe('npm run build', () => {
  it('builds again only after a source, a dependency or the output has changed', () => {
    using folder = new TempFolder()
    mkdirSync(folder.at('lib'))
    cpSync('scripts/build.ts', folder.at('scripts/build.ts'))
    writeFileSync(folder.at('package.json'), '{ "type": "module" }')
    writeFileSync(
      folder.at('scripts/build-package.ts'),
      `import { mkdirSync, writeFileSync } from 'node:fs'
       mkdirSync('dist', { recursive: true })
       writeFileSync('dist/index.js', '')
       console.log('built')`,
    )
    const builds = (): boolean =>
      execFileSync(process.execPath, ['--import=tsx', folder.at('scripts/build.ts')]).includes('built')
    assert.deepEqual([builds(), builds()], [true, false])
    for (const file of ['lib/index.ts', 'package-lock.json', 'dist/index.js']) {
      writeFileSync(folder.at(file), 'changed')
      assert.equal(builds(), true, file)
    }
    rmSync(folder.at('dist'), { recursive: true })
    assert.equal(builds(), true)
  })
})
