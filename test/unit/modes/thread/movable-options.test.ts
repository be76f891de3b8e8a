/** Tests the options of a member in a worker thread, both cloned and exported by a module. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { type JoinOptions, joinEnsemble } from '../../../../lib/index.ts'
import { movableOptions, withExported } from '../../../../lib/modes/thread/movable-options.ts'

describe("options passed to a member's worker thread", () => {
  it('exclude client-only options', () => {
    const given = { name: 'a', tls: { key: Buffer.from('k'), cert: 'c', ca: 'd' }, voters: undefined }
    const { voters: _, ...wanted } = given
    const ofClient: JoinOptions = {
      thread: true,
      valueEncoding: 'json',
      namespace: '/a',
      onProgress: () => {},
      readOnly: true,
    }
    assert.deepEqual(movableOptions({ ...given, ...ofClient }), wanted)
  })

  it('cause an error that identifies the option if a value cannot be cloned @slow', async () => {
    const peers = (): Promise<string[]> => Promise.resolve([])
    const tls = { key: 'k', cert: 'c', ca: new Map() as never }
    assert.throws(() => movableOptions({ peers }), {
      name: 'TypeError',
      message: /^peers cannot be copied.*coord-options/,
    })
    assert.throws(() => movableOptions({ tls }), { name: 'TypeError', message: /^tls.ca cannot be copied/ })
    const server = createServer()
    const joining = joinEnsemble({ thread: true, listen: { server }, storage: 'memory' })
    await assert.rejects(joining, { name: 'TypeError', message: /^listen.server cannot be moved/ })
    await assert.rejects(joinEnsemble({ thread: true, share: '/tmp/a' }), { message: /share and thread options/ })
    await assert.rejects(joinEnsemble({ stallAllowanceMs: 5_000 }), { message: /requires the thread option/ })
  })

  it('are merged with the options exported by a module, and duplicates are rejected', () => {
    const peers = (): Promise<string[]> => Promise.resolve([])
    assert.deepEqual(withExported({ name: 'a' }, { peers }, 'm.js'), { name: 'a', peers })
    assert.throws(() => withExported({ name: 'a' }, { name: 'b' }, 'm.js'), {
      message: /^name is both passed.*exported by m.js/,
    })
    assert.throws(() => withExported({}, { namespace: '/a' }, 'm.js'), {
      message: /^m.js exports namespace, which must be passed directly/,
    })
    assert.throws(() => withExported({}, undefined, 'm.js'), { message: /^m.js must export the options/ })
  })
})
