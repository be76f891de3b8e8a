/**
 * Session authentication: built-in schemes, application schemes, and call ordering while a slow scheme is verifying.
 */
import assert from 'node:assert/strict'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type AuthScheme, digestId, scryptId } from '../../../lib/index.ts'
import { Authentication } from '../../../lib/runtime/sessions/authentication.ts'
import { rejectsWith, World } from '../../integration/sockets/fixture.ts'
import { Ensemble, Heard } from '../semantics/fixture.ts'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

describe('authentication', () => {
  it('gives a scheme its own buffer, even if the credentials are a view into a larger one', async () => {
    const received: Uint8Array[] = []
    const authenticate = (credentials: Uint8Array): string[] => {
      received.push(credentials)
      return ['ann']
    }
    const block = bytes('other token other')
    await new Authentication([{ scheme: 'token', authenticate }]).authenticate('token', block.subarray(6, 11))
    block.fill(0)
    assert.deepEqual(
      received.map(({ buffer }) => new Uint8Array(buffer)),
      [bytes('token')],
    )
  })

  it('accepts digest credentials with or without a colon', async () => {
    const authentication = new Authentication()
    assert.deepEqual(await authentication.authenticate('digest', bytes('bob:pw')), [
      { scheme: 'digest', id: digestId('bob', 'pw') },
    ])
    const [without] = await authentication.authenticate('digest', bytes('bob'))
    assert.match(without?.id ?? '', /^bob:.{28}$/)
    const [colons] = await authentication.authenticate('digest', bytes('bob:p:w'))
    assert.equal(colons?.id, digestId('bob', 'p:w'))
  })

  it("grants superuser access if the credentials match the member's or the session's superDigest", async () => {
    const root = digestId('root', 'secret')
    const authentication = new Authentication([], root)
    const of = async (credentials: string, ofSession?: string) =>
      (await authentication.authenticate('digest', bytes(credentials), ofSession)).map(({ scheme }) => scheme)
    assert.deepEqual(await of('root:secret'), ['super', 'digest'])
    assert.deepEqual(await of('root:other'), ['digest'])
    assert.deepEqual(await of('eve:pw', digestId('eve', 'pw')), ['super', 'digest'])
  })

  it('maps scrypt credentials to the ACL id that scryptId() returns', async () => {
    const found = await new Authentication().authenticate('scrypt', bytes('bob:p:w'))
    assert.deepEqual(found, [{ scheme: 'scrypt', id: await scryptId('bob', 'p:w') }])
  })

  it('skips the scrypt hash for a client that has disconnected', async () => {
    const gone = new Authentication().authenticate('scrypt', bytes('bob:pw'), undefined, () => false)
    await assert.rejects(async () => gone, { code: 'COORD_AUTH_FAILED' })
  })

  it('calls custom auth schemes and rejects results that are not lists of ids', async () => {
    let answer: unknown = ['a']
    const port = { scheme: 'own', authenticate: () => answer } as unknown as AuthScheme
    const authentication = new Authentication([port])
    assert.deepEqual(await authentication.authenticate('own', bytes('')), [{ scheme: 'own', id: 'a' }])
    for (answer of [
      [],
      undefined,
      null,
      'a',
      [''],
      [5],
      ['a', 'x'.repeat(1_025)],
      ['\ud800x'],
      Promise.reject(new Error('no')),
    ])
      await assert.rejects(async () => authentication.authenticate('own', bytes('')), { code: 'COORD_AUTH_FAILED' })
    await assert.rejects(async () => authentication.authenticate('other', bytes('')), { code: 'COORD_AUTH_FAILED' })
  })

  it('rejects duplicate, built-in and overlong scheme names', () => {
    const scheme = (name: string): AuthScheme => ({ scheme: name, authenticate: () => [] })
    for (const name of ['world', 'auth', 'digest', 'ip', 'super', 'scrypt', 'x'.repeat(65), 'x\udc00'])
      assert.throws(() => new Authentication([scheme(name)]), TypeError)
    assert.throws(() => new Authentication([scheme('own'), scheme('own')]), TypeError)
  })

  it('marks an ACL entry as invalid if its scheme is unknown or its id fails isValidId(), including in a multi', () => {
    const port: AuthScheme = { scheme: 'own', authenticate: () => [], isValidId: (id) => id.startsWith('ok') }
    const authentication = new Authentication([port])
    const entry = (scheme: string, id: string) => ({ scheme, id, permissions: 'r' })
    const acl = [entry('own', 'ok'), entry('own', 'bad'), entry('other', 'x'), entry('world', 'anyone')]
    const create = { type: 'create', path: '/', data: undefined, mode: 'persistent', acl } as const
    const schemesOf = (operation: object) =>
      (operation as typeof create).acl.map(({ scheme }: { scheme: string }) => scheme)
    assert.deepEqual(schemesOf(authentication.withKnownSchemes(create)), ['own', '', '', 'world'])
    const multi = authentication.withKnownSchemes({ type: 'multi', operations: [create] })
    assert.ok(multi.type === 'multi')
    assert.deepEqual(schemesOf(multi.operations[0] as object), ['own', '', '', 'world'])
    const fine = { ...create, acl: [entry('own', 'ok')] }
    assert.equal(authentication.withKnownSchemes(fine), fine)
  })
})

describe('a session with slow authentication', () => {
  /** Returns a scheme that responds only when the test calls `answer`. */
  function slowly(): { scheme: AuthScheme; answer: (ids: readonly string[]) => void; asked: () => number } {
    const waiting: ((ids: readonly string[]) => void)[] = []
    let asked = 0
    return {
      scheme: {
        scheme: 'slow',
        authenticate: () => {
          asked += 1
          return new Promise((resolve) => waiting.push(resolve))
        },
      },
      answer: (ids) => waiting.shift()?.(ids),
      asked: () => asked,
    }
  }
  const acl = [{ scheme: 'slow', id: 'me', permissions: 'cdrwa' }]

  it('completes calls made before addAuth without delay, and runs calls made after addAuth with the new identity', async () => {
    const { scheme, answer } = slowly()
    await using ensemble = await Ensemble.start({ join: { authSchemes: [scheme] } })
    const { coord } = ensemble
    const heard = new Heard()
    await coord.create('/mine', 'x', { acl })
    const calls = [
      coord.create('/before').then(() => heard.note('before')),
      rejectsWith('COORD_NO_AUTH', coord.getData('/mine')).then(() => heard.note('refused')),
      coord.addAuth('slow', '').then(() => heard.note('proven')),
      coord.setData('/mine', 'y').then(() => heard.note('set')),
      coord.getData('/mine').then(({ data }) => heard.note(`read ${data}`)),
      coord.multiRead([{ type: 'getData', path: '/mine' }]).then(([{ type }]) => heard.note(type)),
    ]
    await ensemble.advance(1_000)
    assert.deepEqual(heard.take(), ['before', 'refused'])
    answer(['me'])
    await ensemble.until(Promise.all(calls))
    assert.deepEqual(heard.take(), ['proven', 'set', 'read y', 'getData'])
  })

  it('rejects addAuth with COORD_TIMEOUT after requestTimeoutMs and stays unauthenticated', async () => {
    const { scheme, answer } = slowly()
    await using ensemble = await Ensemble.start({ join: { authSchemes: [scheme], requestTimeoutMs: 2_000 } })
    const { coord } = ensemble
    await coord.create('/mine', 'x', { acl })
    const proving = rejectsWith('COORD_TIMEOUT', coord.addAuth('slow', ''))
    await ensemble.advance(1_500)
    const behind = coord.exists('/')
    await ensemble.advance(1_000)
    await proving
    assert.notEqual(await behind, undefined)
    // A response after the timeout must not add the identity.
    answer(['me'])
    await ensemble.advance(1)
    await rejectsWith('COORD_NO_AUTH', coord.getData('/mine'))
    assert.deepEqual(await coord.whoAmI(), [])
  })

  it('continues with later calls when addAuth is aborted', async () => {
    const { scheme } = slowly()
    await using ensemble = await Ensemble.start({ join: { authSchemes: [scheme] } })
    const { coord } = ensemble
    const abort = new AbortController()
    const proving = assert.rejects(coord.addAuth('slow', '', { signal: abort.signal }), { code: 'ABORT_ERR' })
    const behind = coord.create('/n')
    await ensemble.advance(10)
    abort.abort()
    await proving
    assert.equal(await ensemble.until(behind), '/n')
  })

  it('resubmits each credential once after session expiry, and queues calls until authentication completes', async () => {
    const { scheme, answer, asked } = slowly()
    const join = { authSchemes: [scheme], sessionTimeoutMs: 3_000 }
    await using ensemble = await Ensemble.start({ size: 3, join })
    const { leader, follower } = ensemble
    await ensemble.until(leader.create('/mine', 'x', { acl }))
    await ensemble.until(follower.sync())
    for (let round = 0; round < 2; round += 1) {
      const proving = follower.addAuth('slow', 'same')
      answer(['me'])
      await proving
    }
    ensemble.isolate(follower)
    await ensemble.advance(60_000)
    const reading = follower.getData('/mine')
    ensemble.heal()
    await ensemble.advance(6_000)
    assert.equal(asked(), 3)
    answer(['me'])
    assert.equal((await ensemble.until(reading)).data, 'x')
  })

  it('limits concurrent password hashing, so that durable writes are not blocked @slow', async () => {
    await using world = new World()
    const coord = await world.join({ storage: new FileStorage(world.folder()), requestTimeoutMs: 60_000 })
    let done = 0
    const hashes = Array.from({ length: 30 }, async (_, index) => {
      await scryptId(`user-${index}`, 'a password')
      done += 1
    })
    await hashes[0]
    const before = done
    await coord.create('/written')
    const waited = done - before
    await Promise.all(hashes)
    assert.ok(waited < 10, `the write waited for ${waited} of 30 hashes`)
  })
})
