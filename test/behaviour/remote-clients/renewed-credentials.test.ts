/** A session survives a move if it can still prove each of its identities, however often it has renewed them. */
import assert from 'node:assert/strict'
import type { CallFrame, ItemFrame } from '../../../lib/remote/protocol/protocol.ts'
import { connectMoving, move, startFleet } from './moves.ts'

/** The token `ann+bob 2` proves the identities `ann` and `bob`. */
async function start() {
  const revoked = new Set<string>()
  const verified: string[] = []
  const authenticate = (bytes: Uint8Array): string[] => {
    const token = new TextDecoder().decode(bytes)
    verified.push(token)
    return revoked.has(token) ? [] : token.replace(/ .*/, '').split('+')
  }
  const fleet = await startFleet({
    members: 1,
    join: { authSchemes: ['token', 'key'].map((scheme) => ({ scheme, authenticate })) },
  })
  // A member of release 0.7.0 knows neither `proves` nor `unlessProved`.
  const member = { isOld: false }
  const misread = (frame: ItemFrame): ItemFrame => ({
    ...frame,
    items: frame.items.map((item) =>
      member.isOld && item.kind === 'reply' && 'proves' in item.result ? { ...item, result: { type: 'done' } } : item,
    ),
  })
  const misspeak = (frame: CallFrame): CallFrame => ({
    ...frame,
    calls: frame.calls.map((call) =>
      member.isOld && call.kind === 'auth' ? { ...call, unlessProved: undefined } : call,
    ),
  })
  const remote = connectMoving(fleet, { misread, misspeak })
  const { client } = remote
  return {
    member,
    addKey: (key: string) => fleet.until(client.addAuth('key', key)),
    verified,
    add: (...tokens: (string | Uint8Array)[]) =>
      fleet.until(Promise.all(tokens.map((token) => client.addAuth('token', token)))),
    revoke: (...tokens: string[]) => tokens.map((token) => revoked.add(token)),
    identities: async () =>
      (await fleet.until(client.whoAmI())).flatMap(({ scheme, id }) => (scheme === 'token' ? id : [])),
    async survivesMove(): Promise<boolean> {
      const { id } = client.session
      verified.length = 0
      move(fleet, remote)
      await fleet.advance(3000)
      return client.session.id === id
    },
    async expire(): Promise<void> {
      verified.length = 0
      fleet.world.expireSession(client.session.id)
      await fleet.advance(3000)
    },
    [Symbol.asyncDispose]: () => fleet[Symbol.asyncDispose](),
  }
}

const renewals = Array.from({ length: 50 }, (_, index) => `ann ${index}`)

describe('a session with renewed credentials', () => {
  for (const [outcome, tokens, revoked] of [
    ['survives', ['ann 1', 'ann 2'], ['ann 1']],
    ['survives', ['ann 1', 'ann 2', 'ann 3'], ['ann 1', 'ann 3']],
    ['survives', ['ann+bob 1', 'ann 2', 'bob 3'], ['ann+bob 1']],
    ['ends in', ['ann 1', 'ann 2'], ['ann 1', 'ann 2']],
    ['ends in', ['ann+bob 1', 'ann 2'], ['ann+bob 1']],
    ['ends in', ['shop:admin 1', 'shop:ann 2'], ['shop:admin 1']],
  ] as const)
    for (const isOld of [false, true])
      it(`${outcome} a move${isOld ? ' to an older member' : ''} with ${tokens.join(', ')}, after revoking ${revoked.join(', ')}`, async () => {
        await using session = await start()
        await session.add(...tokens)
        session.revoke(...revoked)
        session.member.isOld = isOld
        assert.equal(await session.survivesMove(), outcome === 'survives')
        assert.equal(await session.survivesMove(), true)
      })

  it('has an older token verified if newer tokens prove only some of its identities', async () => {
    await using session = await start()
    await session.add('ann+bob 1', 'ann 2', 'bob 3')
    session.revoke('bob 3')
    assert.equal(await session.survivesMove(), true)
    assert.deepEqual(await session.identities(), ['ann', 'bob'])
  })

  it('keeps the same id in two schemes as two identities', async () => {
    await using session = await start()
    await session.add('ann 1')
    await session.addKey('ann 2')
    assert.equal(await session.survivesMove(), true)
    assert.deepEqual([session.verified.toSorted(), await session.identities()], [['ann 1', 'ann 2'], ['ann']])
  })

  it('has only its latest token verified by a new member or session', async () => {
    await using session = await start()
    await session.add(...renewals)
    await session.survivesMove()
    assert.deepEqual(session.verified, ['ann 49'])
    await session.expire()
    assert.deepEqual([session.verified, await session.identities()], [['ann 49'], ['ann']])
  })

  it('falls back to its recent tokens and then to its first, also in a later session', async () => {
    await using session = await start()
    await session.add('ann key', ...renewals.slice(0, 25), 'ann key')
    await session.expire()
    await session.add(...renewals.slice(25))
    session.revoke(...renewals)
    assert.equal(await session.survivesMove(), true)
    assert.deepEqual(session.verified, ['ann 49', 'ann 48', 'ann 47', 'ann key'])
  })

  it('learns the identity of a token that an older member has accepted', async () => {
    await using session = await start()
    session.member.isOld = true
    await session.add('ann 1')
    session.member.isOld = false
    await session.survivesMove()
    await session.add('ann 2')
    session.revoke('ann 1')
    assert.equal(await session.survivesMove(), true)
  })

  it('keeps its own copy of a Buffer', async () => {
    await using session = await start()
    const token = Buffer.from('ann 1')
    await session.add(token)
    token.fill('x')
    await session.survivesMove()
    assert.deepEqual(await session.identities(), ['ann'])
  })
})
