/** Instances and group members across a loss of quorum that outlasts their sessions. */
import assert from 'node:assert/strict'
import { type Client, CREATOR_ALL_ACL, READ_ACL, setWarningHandler } from '../../../lib/index.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'
import { codeOf } from '../../support/outcomes.ts'
import { overFrames } from '../modes/over-frames.ts'
import { overThread } from '../modes/over-thread.ts'

const instance = { url: 'http://10.0.0.5:8080' }

for (const [mode, sessionFactoryFor] of Object.entries({ embedded: undefined, remote: overFrames, thread: overThread }))
  describe(`a provider whose session is lost in an outage (${mode}) @slow`, () => {
    before(() => setWarningHandler(() => {}))
    after(() => setWarningHandler(undefined))

    async function startWithToken(isValid: (token: string) => boolean) {
      const authenticate = (bytes: Uint8Array) => (isValid(Buffer.from(bytes).toString()) ? ['shop'] : [])
      const options = {
        size: 3,
        durable: true,
        networkDelayMs: 1,
        authSchemes: [{ scheme: 'token', authenticate }],
      } as const
      const ensemble = await TestEnsemble.create(options, { sessionFactoryFor })
      await ensemble.until(ensemble.coords[0].addAuth('token', 'first'))
      return ensemble
    }

    it('moves a protected membership with the token that it has renewed in the outage', async () => {
      let valid = 'first'
      await using ensemble = await startWithToken((token) => token === valid)
      const [a, b, c] = ensemble.coords
      await ensemble.until(a.create('/shards', undefined, { acl: [...CREATOR_ALL_ACL, ...READ_ACL] }))
      await ensemble.until(a.group('/shards').join())
      const view = await ensemble.until(b.group('/shards').watch())
      let departures = 0
      view.on('left', () => (departures += 1))
      ensemble.partition([a], [b], [c])
      await ensemble.advance(25_000)
      valid = 'second'
      const renewed = a.addAuth('token', valid)
      ensemble.heal()
      await ensemble.until(renewed)
      await ensemble.advance(15_000)
      assert.deepEqual([departures, view.members.length], [0, 1])
    })

    it('recreates its node although it renews a token behind that call', async () => {
      await using ensemble = await startWithToken(() => true)
      const [a, b, c] = ensemble.coords
      const announce = () => a.create('/up', undefined, { mode: 'ephemeral' })
      await ensemble.until(Promise.all([a.services.register('orders', instance), announce()]))
      ensemble.partition([a], [b], [c])
      await ensemble.advance(25_000)
      const calls = Promise.all([announce(), a.addAuth('token', 'second')])
      ensemble.heal()
      await ensemble.until(calls)
      await ensemble.advance(15_000)
      assert.notEqual(await b.exists('/up'), undefined)
    })

    async function start(readOnly = false) {
      const options = { size: 3, voters: 3, durable: true, readOnly, networkDelayMs: { min: 1, max: 3 } } as const
      const ensemble = await TestEnsemble.create(options, { sessionFactoryFor })
      const [, , caller] = ensemble.coords
      const provider = await ensemble.join({ name: 'orders' })
      const registration = await ensemble.until(provider.services.register('orders', instance))
      const membership = await ensemble.until(provider.group('/crew').join())
      await ensemble.until(caller.sync())
      const service = await ensemble.until(caller.services.watch('orders'))
      const crew = await ensemble.until(caller.group('/crew').watch())
      const events: string[] = []
      for (const event of ['added', 'removed', 'updated'] as const) service.on(event, () => events.push(event))
      for (const event of ['joined', 'left'] as const) crew.on(event, () => events.push(event))
      let down: Client[] = ensemble.coords.slice(0, 2)
      /** Resolves with the time at which the voters restart. */
      const outage = async (ms: number, meanwhile: () => unknown = () => {}) => {
        for (const coord of down) ensemble.crash(coord as never)
        await ensemble.advance(ms)
        await meanwhile()
        const endedAt = ensemble.now
        down = await Promise.all(down.map((coord) => ensemble.restart(coord as never)))
        return endedAt
      }
      const dispose = () => ensemble[Symbol.asyncDispose]()
      return {
        ensemble,
        provider,
        registration,
        membership,
        service,
        crew,
        events,
        outage,
        [Symbol.asyncDispose]: dispose,
      }
    }

    it('stays listed, and is connected again without delay', async () => {
      await using scene = await start()
      const { ensemble, provider, outage } = scene
      await ensemble.until(provider.create('/other', undefined, { mode: 'ephemeral' }))
      // Some of these outages end while the provider is backing off.
      for (const ms of [15_000, 69_000, 70_500, 72_000]) {
        const { id } = provider.session
        await outage(ms)
        await ensemble.until(provider.ready())
        await ensemble.advance(300)
        assert.equal(provider.state, 'connected')
        assert.notEqual(provider.session.id, id)
      }
      await ensemble.advance(15_000)
      assert.deepEqual([scene.events, scene.service.available.length, scene.crew.size], [[], 1, 1])
    })

    it('is removed within its session timeout if it has crashed meanwhile', async () => {
      await using scene = await start()
      await scene.outage(15_000, () => scene.ensemble.crash(scene.provider, { silently: true }))
      await scene.ensemble.advance(11_000)
      assert.deepEqual(scene.events.sort(), ['left', 'removed'])
    })

    it('is removed at once if it has closed its handles meanwhile', async () => {
      await using scene = await start()
      const { ensemble, registration, membership } = scene
      await scene.outage(15_000, () => Promise.all([registration.close(), membership.close()]))
      await ensemble.advance(2000)
      assert.deepEqual([scene.events.sort(), scene.provider.state], [['left', 'removed'], 'connected'])
    })

    it('is connected without delay if it cannot take its node over', async () => {
      await using scene = await start()
      const { ensemble, provider } = scene
      await ensemble.until(provider.setAcl('/crew', [{ scheme: 'world', id: 'anyone', permissions: 'r' }]))
      await scene.outage(15_000)
      await ensemble.advance(2000)
      assert.deepEqual([scene.events, provider.state], [['left'], 'connected'])
    })

    for (const readOnly of [false, true])
      it(`does not meet its old nodes once it is ready${readOnly ? ', with readOnly' : ''}`, async () => {
        await using scene = await start(readOnly)
        const { ensemble, provider } = scene
        const create = () => codeOf(provider.create('/own', undefined, { mode: 'ephemeral' }))
        await ensemble.until(create())
        let outcomes: Promise<unknown> | undefined
        await scene.outage(15_000, () => {
          outcomes = provider.ready().then(() => Promise.all([provider.exists('/own'), create()]))
        })
        assert.deepEqual(await ensemble.until(outcomes!), [undefined, 'done'])
        await ensemble.advance(15_000)
        assert.notEqual(await ensemble.until(provider.exists('/own')), undefined)
        assert.deepEqual(scene.events, [])
      })

    it('keeps the order, the watches, the signals and the timeouts of the calls that wait for its move', async () => {
      await using scene = await start()
      const { ensemble, provider } = scene
      const log: string[] = []
      const note = (name: string, call: Promise<unknown>) =>
        void call.then(
          () => log.push(name),
          (error) => log.push(`${name} ${error.code}`),
        )
      const removed = () => log.push('removed watch')
      await ensemble.until(provider.create('/x').then(() => provider.getData('/x', { watch: removed })))
      await scene.outage(15_000, async () => {
        note('late', provider.create('/late'))
        await ensemble.advance(10_100)
        const controller = new AbortController()
        note('aborted', provider.create('/aborted', undefined, { signal: controller.signal }))
        controller.abort()
        note('get', provider.getData('/x', { watch: () => log.push('event') }))
        note('remove', provider.removeWatches('/x', 'data', removed))
        note('set', provider.setData('/x', undefined))
        note('auth', provider.addAuth('digest', 'ann:secret'))
      })
      await ensemble.advance(3000)
      assert.deepEqual(log, ['late COORD_NO_QUORUM', 'aborted ABORT_ERR', 'get', 'remove', 'event', 'set', 'auth'])
      for (const path of ['/late', '/aborted']) assert.equal(await ensemble.until(provider.exists(path)), undefined)
    })

    it('does not block an ephemeral node that the application creates again meanwhile', async () => {
      await using scene = await start()
      const { ensemble, provider } = scene
      const create = () => codeOf(provider.create('/own', undefined, { mode: 'ephemeral' }))
      await ensemble.until(create())
      const created = new Promise((resolve) => provider.on('state', (state) => state === 'lost' && resolve(create())))
      await scene.outage(15_000)
      assert.equal(await ensemble.until(created), 'done')
      await ensemble.advance(2000)
      assert.equal(scene.service.available.length, 1)
    })
  })
