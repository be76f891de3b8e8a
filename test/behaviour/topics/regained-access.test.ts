/** Whatever promises a gap reports one when its session can again read what it has missed. */
import assert from 'node:assert/strict'
import { type Coord, digestId } from '../../../lib/index.ts'
import { collectWarnings } from '../../support/warnings.ts'
import { testWith } from '../../support/with-fixture.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const aclOf = (...users: string[]) =>
  users.map((user) => ({ scheme: 'digest', id: digestId(user, 'pw'), permissions: 'cdrwa' }))
const message = '/shop/prices/message'
type Hear = (what: 'event' | 'gap') => void

const stream = (path: string, recursive: boolean) => async (coord: Coord<unknown>, hear: Hear) => {
  const events = coord.watch(path, { recursive })
  while ((await events.next()).value?.type !== 'synced');
  void (async () => {
    for await (const event of events)
      if (event.type === 'gap' || (event.type !== 'synced' && event.type !== 'deleted' && event.path === message))
        hear(event.type === 'gap' ? 'gap' : 'event')
  })()
}
const persistent = (path: string, mode: 'persistent' | 'persistent-recursive') => (coord: Coord<unknown>, hear: Hear) =>
  coord.addWatch(path, mode, (event) => event.path === message && hear('event'), { onGap: () => hear('gap') })
const subscriber = (path: string, recursive: boolean) => (coord: Coord<unknown>, hear: Hear) =>
  coord.topic(path).subscribe(() => hear('event'), { recursive, onGap: () => hear('gap') })

const listeners: Record<string, (coord: Coord<unknown>, hear: Hear) => Promise<unknown>> = {
  subscriber: subscriber('/shop/prices', false),
  'recursive subscriber': subscriber('/shop', true),
  stream: stream(message, false),
  'recursive stream': stream('/shop', true),
  'persistent watch': persistent(message, 'persistent'),
  'recursive watch': persistent('/shop', 'persistent-recursive'),
}

async function open() {
  const ensemble = await createTestEnsemble({ size: 3, seed: 1, valueEncoding: 'json' })
  const [shop, service] = ensemble.coords
  await ensemble.until(Promise.all([shop.addAuth('digest', 'shop:pw'), service.addAuth('digest', 'service:pw')]))
  await ensemble.until(shop.create('/shop', undefined, { acl: aclOf('shop', 'service') }))
  const settle = (call: Promise<unknown>) => ensemble.until(call).then(() => ensemble.advance(1000))
  const publish = (topic = '/shop/prices') => settle(shop.topic(topic).publish(1))
  await publish()
  const warnings = collectWarnings([service])
  const allow = (...users: string[]) => settle(shop.setAcl('/shop', aclOf('shop', ...users)))
  const dispose = () => ensemble[Symbol.asyncDispose]().then(() => warnings[Symbol.dispose]())
  return { ensemble, shop, service, warnings, settle, publish, allow, [Symbol.asyncDispose]: dispose }
}
const test = testWith(open)
type Fixture = Awaited<ReturnType<typeof open>>

const recoveries: Record<string, (fixture: Fixture) => Promise<unknown>> = {
  'the ACL is corrected': ({ allow }) => allow('service'),
  'it adds an identity': ({ service, settle }) => settle(service.addAuth('digest', 'shop:pw')),
  'the ACL is corrected in its next session': async ({ ensemble, service, allow }) => {
    ensemble.expireSession(service)
    await ensemble.advance(15_000)
    await allow('service')
  },
  'it adds an identity in its next session': async ({ ensemble, service, settle }) => {
    ensemble.expireSession(service)
    await ensemble.advance(15_000)
    await settle(service.addAuth('digest', 'shop:pw'))
  },
  'the ACL is corrected between two of its sessions': async ({ ensemble, service, allow }) => {
    ensemble.partition(
      [service],
      ensemble.coords.filter((coord) => coord !== service),
    )
    await ensemble.advance(20_000)
    await allow('service')
    ensemble.heal()
    await ensemble.advance(20_000)
  },
  'the nodes are created again with another ACL': async ({ shop, settle, publish }) => {
    await settle(shop.delete('/shop', { recursive: true }))
    await settle(shop.create('/shop', undefined, { acl: aclOf('shop', 'service') }))
    await publish()
  },
}

for (const [kind, listen] of Object.entries(listeners))
  describe(`a ${kind} @slow`, () => {
    for (const [how, recover] of Object.entries(recoveries))
      test(`that was denied gets one gap before its next event when ${how}`, async (fixture) => {
        const { service, warnings, settle, publish, allow } = fixture
        const heard: string[] = []
        await settle(listen(service, (what) => void heard.push(what)))
        await allow()
        for (let count = 0; count < 3; count++) await publish()
        assert.deepEqual([heard, warnings.map(({ code }) => code)], [[], ['COORD_WARN_MESSAGES_MISSED']])
        await recover(fixture)
        await publish()
        assert.match(heard.join(), /^gap(,event)+$/)
      })

    test('gets no gap from its credentials in a new session, or from an identity that opens nothing', async (fixture) => {
      const { ensemble, service, settle, publish } = fixture
      const heard: string[] = []
      await settle(listen(service, (what) => void heard.push(what)))
      ensemble.expireSession(service)
      await ensemble.advance(15_000)
      await settle(service.addAuth('digest', 'other:pw'))
      await publish()
      assert.deepEqual(heard, ['event'])
    })

    test('gets no gap for a repeated identity, however much is hidden', async (fixture) => {
      const { shop, service, settle, publish } = fixture
      const heard: string[] = []
      await settle(listen(service, (what) => void heard.push(what)))
      const secrets = Array.from({ length: 101 }, (_, at) => `/shop/secret-${at}`)
      await settle(shop.multi(secrets.map((path) => ({ type: 'create', path, acl: aclOf('shop') }))))
      await settle(service.addAuth('digest', 'service:pw'))
      await publish()
      assert.deepEqual(heard, ['event'])
    })

    test('gets no gap from an ancestor whose ACL it does not inherit', async (fixture) => {
      const { shop, service, settle, publish } = fixture
      const heard: string[] = []
      await settle(shop.setAcl('/', aclOf('shop')))
      await settle(listen(service, (what) => void heard.push(what)))
      await settle(shop.setAcl('/', aclOf('shop', 'service')))
      await publish()
      assert.deepEqual(heard, ['event'])
    })

    test('gets no gap for what it may never read, or when others gain access', async (fixture) => {
      const { shop, service, warnings, settle, publish, allow } = fixture
      const heard: string[] = []
      await settle(shop.create('/shop/secrets', undefined, { acl: aclOf('shop') }))
      await settle(listen(service, (what) => void heard.push(what)))
      await publish('/shop/secrets')
      await settle(shop.setAcl('/shop/secrets', aclOf('shop', 'auditor')))
      await allow('service', 'newcomer')
      await settle(service.addAuth('digest', 'other:pw'))
      await publish('/shop/secrets')
      await publish()
      assert.deepEqual([heard, warnings], [['event'], []])
    })
  })

describe('the position of a stream that was denied', () => {
  test('leads to a gap if another stream resumes from it', async ({ ensemble, service, publish, allow }) => {
    const first = service.watch(message)
    while ((await ensemble.until(first.next())).value?.type !== 'synced');
    await allow()
    void first.next()
    await publish()
    await first.close()
    await allow('service')
    await publish()
    await using second = service.watch(message, { from: first.zxid })
    assert.equal((await ensemble.until(second.next())).value?.type, 'gap')
  })
})

describe('the position of a stream that is about to report a gap', () => {
  test('does not pass the commit that has opened a node', async ({ ensemble, shop, service, settle, publish }) => {
    await settle(shop.create('/shop/order', 1, { acl: aclOf('shop') }))
    await using first = service.watch('/shop', { recursive: true })
    while ((await ensemble.until(first.next())).value?.type !== 'synced');
    await settle(
      shop.multi([
        { type: 'setData', path: '/shop', data: 1 },
        { type: 'delete', path: '/shop/order' },
        { type: 'create', path: '/shop/order', data: 2, acl: aclOf('service') },
      ]),
    )
    await publish()
    const { value } = await ensemble.until(first.next())
    assert.ok(value?.type === 'changed' && first.zxid < value.zxid)
  })
})
