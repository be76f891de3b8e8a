import assert from 'node:assert/strict'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { allSettled } from '../../../lib/base/all-settled.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('allSettled', () => {
  it('yields the results of Promise.allSettled, in the same microtask', async () => {
    for (const promises of [[], [Promise.resolve(1), Promise.reject(new Error('failed'))]]) {
      const results: [string, unknown][] = []
      await Promise.all([
        Promise.allSettled(promises).then((outcomes) => results.push(['before', outcomes])),
        allSettled(promises).then((outcomes) => results.push(['own', outcomes])),
        Promise.allSettled(promises).then((outcomes) => results.push(['after', outcomes])),
      ])
      const expected = await Promise.allSettled(promises)
      assert.deepEqual(
        results,
        ['before', 'own', 'after'].map((name) => [name, expected]),
      )
    }
  })
})

// test/interop/ecosystem/bluebird.test.ts uses the package itself.
describe("with a Promise.allSettled whose results lack their fields, as Bluebird's do @slow", () => {
  const folder = folderFor('all')
  const withoutFields = (): Disposable =>
    replaced(Promise, 'allSettled', (original) => async (promises) => {
      const outcomes = (await original.call(Promise, promises)) as readonly unknown[]
      return outcomes.map(() => ({ value: () => {}, reason: () => {} }))
    })

  it('a cache stores its value', async () => {
    using _ = withoutFields()
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    await ensemble.until(coord.cache('/limit').then((cache) => cache.set(10)))
    assert.equal((await ensemble.until(coord.getData('/limit'))).data, 10)
  })

  it('FileStorage rejects a commit whose log write fails beside a checkpoint', async () => {
    using _ = withoutFields()
    const storage = new FileStorage(folder.at('store'))
    await storage.open()
    const unreadable = {
      first: 1n,
      last: 1n,
      get bytes(): Uint8Array {
        throw new Error('an injected write error')
      },
    }
    const commit = storage.commit({ stage: { zxid: 1n, from: 0, chunks: [Uint8Array.of(1)] }, append: [unreadable] })
    await assert.rejects(commit, /an injected write error/)
    await storage.close()
  })
})
