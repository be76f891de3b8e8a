/** Processes that end after `unref()`, on the Node.js that runs the tests. The group `runtimes` covers the others. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { joinEnsemble } from '../../../lib/index.ts'
import { normalExitSuite } from '../../package/runtimes/normal-exits.ts'
import { Bundle } from '../../support/bundle.ts'
import { folderFor } from '../../support/temp-folder.ts'

const source = 'test/package/runtimes/programs/unref.ts'

describe('a process that ends after unref()', () => {
  const folder = folderFor('each')
  let bundle: Bundle
  before(async () => (bundle = await Bundle.of([source])))
  after(() => bundle[Symbol.dispose]())
  const run = (action: string) =>
    promisify(execFile)(process.execPath, [
      bundle.programOf(source),
      action,
      JSON.stringify({ share: folder.at('coord') }),
    ])

  normalExitSuite((_, ...args) => [process.execPath, bundle.programOf(source), ...args])

  for (const save of ['save', 'save at exit'])
    it(`keeps a session whose password it has read, so that another process can attach it: ${save}`, async () => {
      await using host = await joinEnsemble({ share: folder.at('coord') })
      for (const action of [save, 'lock']) await run(action)
      // The later exit has been noticed by now.
      await host.lock('/tool')
      assert.notEqual(await host.exists('/up'), undefined)
    })

  for (const action of ['submit', 'add', 'set a cache', 'create', 'create in a session'])
    it(`first completes the writes that it has begun: ${action}`, async () => {
      await using _host = await joinEnsemble({ share: folder.at('coord') })
      assert.match((await run(action)).stdout, /written/)
    })

  for (const action of ['start a worker', 'wait for a lock', 'subscribe'])
    it(`does not wait for other processes: ${action}`, async () => {
      await using host = await joinEnsemble({ share: folder.at('coord') })
      await host.lock('/tool')
      assert.equal((await run(action)).stdout, 'waiting\n')
    })
})
