/** Runs the Nitro plugin of docs/guides/frameworks.md while the previous thread still has the store. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from 'embedded-coord'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { relocate } from '../../repo/docs/page-project.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { runSnippet } from '../../repo/docs/run-snippet.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('the Nitro plugin of the manual', () => {
  const folder = folderFor('each')

  /** `sleep` replaces the plugin's pauses. */
  function loadPlugin(sleep: () => Promise<void>): Promise<Coord> {
    const code = relocate(snippetOf('docs/guides/frameworks.md', 'Development servers', 1), {
      "'.data/coord'": JSON.stringify(folder.path),
      'export const': 'const',
      'export default': 'const plugin =',
    })
    return runSnippet(code.replace(/^import .* as sleep .*/m, ''), { sleep }, 'joined')
  }
  const joinAsPreviousThread = () => joinEnsemble({ storage: new FileStorage(folder.path), valueEncoding: 'json' })

  it('opens the store once the previous thread has closed it', async () => {
    await using previous = await joinAsPreviousThread()
    await previous.counter('/visits').add(1)
    await using coord = await loadPlugin(() => previous.close())
    assert.equal(await coord.counter('/visits').add(1), 2)
  })

  it('rejects if the store stays locked', async () => {
    await using _previous = await joinAsPreviousThread()
    await assert.rejects(
      loadPlugin(async () => {}),
      { code: 'COORD_STORE_LOCKED' },
    )
  })
})
