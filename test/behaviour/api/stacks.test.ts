/**
 * Every error's stack trace must include the application function that made the call, wherever the error originated.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { connect } from '../../../adapters/clients/client.ts'
import type { Session } from '../../../lib/api/session.ts'
import { CoordError, type ErrorCode, errorCodes } from '../../../lib/base/errors.ts'
import { zxidOf } from '../../../lib/base/zxid.ts'
import { type Coord, joinEnsemble, verifySnapshot } from '../../../lib/index.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { linkedSession } from '../../unit/api/linked-session.ts'
import { createTestEnsemble } from '../modes/mode.ts'

/** Stands in for application code: awaits a failing call and returns its error. */
async function ofApplication(call: () => Promise<unknown>): Promise<CoordError> {
  try {
    await call()
  } catch (error) {
    assert.ok(error instanceof CoordError, String(error))
    return error
  }
  return assert.fail('no error')
}

function assertNamed(error: CoordError, what: string): void {
  assert.match(error.stack ?? '', /\n +at (?:async )?ofApplication \(.*stacks\.test\.ts/, `${what}: ${error.stack}`)
  assert.ok(error.stack?.startsWith(`CoordError: ${error.message}\n`), error.stack)
}

/** A session whose calls all fail. */
function failingSession(code: ErrorCode): Session<Uint8Array> {
  const { session, deliver } = linkedSession(({ id }) => {
    setImmediate(() => deliver({ kind: 'reply', id, result: { type: 'error', code }, zxid: zxidOf(1, 1) }))
  })
  return session
}

describe('error stack traces', () => {
  it('include the calling function for every error code, and the message includes the path', async () => {
    for (const code of Object.keys(errorCodes) as ErrorCode[]) {
      const session = failingSession(code)
      for (const call of [
        () => session.setData('/orders', new Uint8Array(1)),
        () => session.create('/orders'),
        () => session.getAcl('/orders'),
        () => session.getData('/orders', { consistency: 'linearizable' }),
        () =>
          session.multi([
            { type: 'check', path: '/orders' },
            { type: 'delete', path: '/others' },
          ]),
        () => session.delete('/orders').finally(() => {}),
      ]) {
        const error = await ofApplication(call)
        assert.equal(error.code, code)
        assertNamed(error, `${code} of ${String(call)}`)
        assert.match(error.message, /\/orders/)
      }
    }
  })

  it('include the calling function when a recipe call fails without a quorum', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'json', requestTimeoutMs: 1000 })
    const [a, b, c] = ensemble.coords
    const queue = a.queue('/queue')
    const worker = a.workers('/workers')
    ensemble.partition([a], [b, c])
    await ensemble.advance(5000)
    const calls: Readonly<Record<string, (coord: Coord<unknown>) => Promise<unknown>>> = {
      tryLock: (coord) => coord.tryLock('/lock'),
      lock: (coord) => coord.lock('/lock', { timeoutMs: 100 }),
      withLock: (coord) => coord.withLock('/lock', () => {}, { timeoutMs: 100 }),
      lockAll: (coord) => coord.lockAll(['/lock'], { timeoutMs: 100 }),
      acquire: (coord) => coord.semaphore('/leases', 1).acquire({ timeoutMs: 100 }),
      tryAcquire: (coord) => coord.semaphore('/leases', 1).tryAcquire(),
      claim: (coord) => coord.claim('key'),
      put: () => queue.put(1),
      tryTake: () => queue.tryTake(),
      submit: () => worker.submit(1),
      count: (coord) => coord.counter('/counter').add(),
      bind: (coord) => coord.names('/names').bind('db', 'db-1'),
      publish: (coord) => coord.topic('/topic').publish(1),
      'submit a job': (coord) => coord.jobs('mails').submit(1),
      'set a key': (coord) => coord.keyValue('codes').set('k', 1),
      'get a key': (coord) => coord.keyValue('codes').get('k'),
      tryTakeUse: (coord) => coord.rateLimit('logins', { limit: 1, perMs: 1000 }).tryTake('ann'),
      reconfigure: (coord) => coord.reconfigure({ voters: 1 }),
      sync: (coord) => coord.sync(),
    }
    for (const [name, call] of Object.entries(calls)) {
      assertNamed(await ensemble.until(ofApplication(() => call(a))), name)
    }
  })

  it('include the calling function when a recipe call with automatic retries fails with COORD_NO_AUTH', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
    const [a] = ensemble.coords
    await a.create('/closed', undefined, { acl: [{ scheme: 'world', id: 'anyone', permissions: 'r' }] })
    const closed = a.namespace('/closed')
    for (const call of [
      () => closed.group('/crew').join(),
      () => closed.workers('/workers').work(() => {}),
      () => closed.jobs('mails').work(() => {}),
      () => closed.services.register('api', { address: 'here', port: 1 }),
      () => closed.lock('/lock'),
      () => closed.queue('/queue').take(),
    ]) {
      const error = await ensemble.until(ofApplication(call))
      assert.equal(error.code, 'COORD_NO_AUTH')
      assertNamed(error, String(call))
    }
  })

  it('include the calling function for join failures and snapshot file errors @slow', async () => {
    using folder = new TempFolder()
    const missing = await ofApplication(() => joinEnsemble({ restoreFrom: folder.at('missing') }))
    assert.equal(missing.code, 'COORD_SNAPSHOT_FAILED')
    assertNamed(missing, 'joinEnsemble')
    const late = await ofApplication(() =>
      joinEnsemble({
        listen: { port: 0, host: '127.0.0.1' },
        storage: 'memory',
        peers: ['ws://127.0.0.1:9'],
        joinTimeoutMs: 50,
      }),
    )
    assertNamed(late, 'joinEnsemble')
    const unheard = await ofApplication(() => connect('ws://127.0.0.1:9', { connectTimeoutMs: 50, onWaiting() {} }))
    assertNamed(unheard, 'connect')
    writeFileSync(folder.at('file'), 'no snapshot')
    assertNamed(await ofApplication(() => verifySnapshot(folder.at('file'))), 'verifySnapshot')
  })

  it('include the calling function for a lock timeout, and the message identifies the lock and its holder', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b] = ensemble.coords
    await ensemble.until(b.lock('/locks/ledger'))
    await ensemble.until(b.semaphore('/leases', 1).acquire())
    const ofLock = await ensemble.until(ofApplication(() => a.lock('/locks/ledger', { timeoutMs: 5000 })))
    assert.match(
      ofLock.message,
      /^\/locks\/ledger was not free within 5000 ms, held by b, pid \d+ \(requested at 2026-01-01T/,
    )
    assert.equal(ofLock.path, '/locks/ledger')
    assertNamed(ofLock, 'lock')
    const inside = a.namespace('/locks')
    const ofAll = await ensemble.until(ofApplication(() => inside.lockAll(['/a', '/ledger'], { timeoutMs: 5000 })))
    assert.match(ofAll.message, /^\/ledger was not free .*held by b/)
    const ofLease = await ensemble.until(ofApplication(() => a.semaphore('/leases', 1).acquire({ timeoutMs: 5000 })))
    assert.match(ofLease.message, /^\/leases was not free .*held by b/)
    const ofOwn = await ensemble.until(ofApplication(() => b.lock('/locks/ledger', { timeoutMs: 5000 })))
    assert.match(ofOwn.message, /held by this process \(requested at/)
  })
})
