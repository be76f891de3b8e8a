/** The sessions of a killed process end immediately, despite their long timeouts. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { FileStorage } from 'embedded-coord/adapters/storage-file'
import { joinEnsemble } from '../../../lib/index.ts'
import { incarnationOfProcess } from '../../../lib/runtime/liveness/incarnation.ts'
import { built } from '../../support/bundle.ts'
import { kill } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { killStarted, ran } from './sharer.ts'

const storage = pathToFileURL(await built('adapters/storage-file/index.ts')).href

/** So long that a test times out unless the liveness probe detects the crash. */
const sessionTimeoutMs = 600_000

/** Starts a process that joins with `options` and runs the code in `text`, with `coord` in scope. */
function started(options: object, text: string): Promise<ChildProcess> {
  return ran(`
    import { FileStorage } from '${storage}'
    const { folder, ...options } = ${JSON.stringify({ sessionTimeoutMs, ...options })}
    const coord = await joinEnsemble({ ...options, storage: folder ?? 'memory' })
    ${text}`)
}

describe('a killed process', () => {
  afterEach(killStarted)

  before(function () {
    if (incarnationOfProcess() === undefined) this.skip()
  })

  it('loses its lock to another process on the same machine before its session times out', async () => {
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const [first, ...others] = ports.map((port) => ({ listen: { port }, peers, storage: 'memory' }))
    const [holder, ...coords] = await Promise.all([
      started(first as object, "await coord.lock('/ledger')"),
      ...others.map((options) => joinEnsemble({ ...options, sessionTimeoutMs })),
    ])
    const [next] = coords
    const waiting = next?.lock('/ledger')
    await kill(holder)
    const lock = await waiting
    assert.equal(lock?.held, true)
    await Promise.all(coords.map((coord) => coord.close()))
  })

  it('can recreate its ephemeral nodes after a restart without waiting for the session timeout', async () => {
    using folder = new TempFolder()
    const create = "await coord.create('/here', undefined, { mode: 'ephemeral' })"
    await kill(await started({ name: 'one', folder: folder.path }, create))
    await using coord = await joinEnsemble({ name: 'one', storage: new FileStorage(folder.path) })
    assert.equal(await coord.create('/here', undefined, { mode: 'ephemeral' }), '/here')
  })

  it('gets its locks back in every ensemble that it had joined', async () => {
    using folder = new TempFolder()
    const shares = ['orders', 'billing'].map((name) => folder.at(name))
    await kill(
      await ran(`
        for (const share of ${JSON.stringify(shares)})
          await (await joinEnsemble({ share, sessionTimeoutMs: ${sessionTimeoutMs}, crashDelayMs: 0 })).lock('/import')`),
    )
    for (const share of shares) {
      await using coord = await joinEnsemble({ share })
      assert.equal((await coord.lock('/import', { timeoutMs: 60_000 })).held, true)
    }
  })
})
