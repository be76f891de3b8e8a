/** Objects that a request handler opens per request must either be garbage collected or cause a leak warning. */
import assert from 'node:assert/strict'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { Client } from '../../../lib/coord/client.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble as createVirtualEnsemble } from '../../../lib/testing/index.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { warningsDuring } from '../../support/uncaught.ts'
import { createTestEnsemble } from '../modes/mode.ts'

setFlagsFromString('--expose_gc')
const collect = runInNewContext('gc') as () => void

describe('a short-lived namespace client, such as one per HTTP request', () => {
  it('is garbage collected if it has no open handles @slow', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'json' })
    const handle = async (): Promise<WeakRef<Client>> => {
      const client = coord.namespace('/')
      await client.queue('/mails').put('mail')
      await client.withLock('/lock', () => {})
      await client.namespace('/mails').counter('/sent').add()
      return new WeakRef<Client>(client)
    }
    const used = [await handle(), await handle()]
    await until('both are collected', () => {
      collect()
      return used.every((client) => client.deref() === undefined)
    })
  })

  it('is not garbage collected while it has a listener, lock or pending call, and closes with its parent', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const parent = a.namespace('/parent')
    const seen: string[] = []
    const heard = parent.namespace('/heard').on('state', (next) => seen.push(next))
    const held = await parent.namespace('/held').lock('/lock')
    const waiting = parent.namespace('/held').lock('/lock')
    const idle = parent.namespace('/idle')
    waiting.catch((error: { code: string }) => seen.push(error.code))
    await ensemble.advance(10)
    await ensemble.until(parent.close())
    assert.deepEqual([held.held, heard.state, idle.state], [false, 'closed', 'closed'])
    assert.deepEqual(seen.sort(), ['COORD_CLOSED', 'closed'])
    await assert.rejects(idle.create('/node'), { code: 'COORD_CLOSED' })
    assert.equal(a.state, 'connected')
  })
})

describe('a crashed member of a test ensemble @slow', () => {
  it('is garbage collected although its worker never closes', async () => {
    const crash = async (): Promise<WeakRef<object>> => {
      await using ensemble = await createVirtualEnsemble({ size: 1 })
      const [a] = ensemble.coords
      await ensemble.until(a.jobs('mails').work(() => {}))
      ensemble.crash(a)
      return new WeakRef(a)
    }
    const crashed = await crash()
    await until('the member is collected', () => {
      collect()
      return crashed.deref() === undefined
    })
  })
})

describe('handle leak detection', () => {
  it('warns when 1,000 handles of the same class are open @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    const warnings = await warningsDuring(async () => {
      for (let i = 0; i < 1_001; i++) await ensemble.until(a.cache('/limit'))
    })
    assert.deepEqual(
      warnings.map(({ message }) => message.startsWith('1000 Cache objects are open')),
      [true],
    )
  })

  const openers: Readonly<Record<string, (client: Client, name: number) => Promise<unknown>>> = {
    Cache: (client, name) => client.cache(`/${name}`),
    TopicSubscription: (client, name) =>
      client
        .namespace('/app')
        .topic(`/${name}`)
        .subscribe(() => {}),
    GroupView: (client, name) => client.namespace(`/${name}`).group('/staff').watch(),
    GroupMembership: (client, name) => client.group('/online').join(undefined, { name: `user-${name}` }),
    Registration: (client, name) => client.services.register(`api-${name}`, { address: 'host', port: 1 }),
  }
  for (const [kind, open] of Object.entries(openers))
    it(`accepts a ${kind} per customer, but not one per request @slow`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1 })
      const warningsFor = async (customers: number): Promise<string[]> => {
        const warnings = await warningsDuring(async () => {
          await ensemble.until(
            Promise.all(Array.from({ length: 1000 }, (_, i) => open(ensemble.coords[0], i % customers))),
          )
        })
        return warnings.map(({ message }) => message.split(',')[0] as string)
      }
      assert.deepEqual(await warningsFor(1000), [])
      assert.deepEqual(await warningsFor(50), [`1000 ${kind} objects are open`])
    })

  it('accepts ten subscribers in each of a hundred namespaces @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const topics = Array.from({ length: 100 }, (_, i) => ensemble.coords[0].namespace(`/${i}`).topic('/news'))
    const warnings = await warningsDuring(async () => {
      for (let i = 0; i < 10; i++) await ensemble.until(Promise.all(topics.map((topic) => topic.subscribe(() => {}))))
    })
    assert.deepEqual(warnings, [])
  })

  it('does not count closed handles, or the handles of a closed namespace @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const handleRequest = async (): Promise<void> => {
      await using request = ensemble.coords[0].namespace('/app')
      await (await request.cache('/closed')).close()
      await request.cache('/open')
    }
    const warnings = await warningsDuring(async () => {
      for (let i = 0; i < 1_001; i++) await ensemble.until(handleRequest())
    })
    assert.deepEqual(warnings, [])
  })

  it('does not warn about submitting to 1,000 job queues @slow', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const warnings = await warningsDuring(async () => {
      for (let i = 0; i < 1_001; i++) await ensemble.until(ensemble.coords[0].jobs(`tenant-${i}`).submit(Buffer.of(1)))
    })
    assert.deepEqual(warnings, [])
  })

  it('does not emit a MaxListeners warning for a cache with many listeners', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const cache = await ensemble.until(ensemble.coords[0].cache('/limit'))
    const warnings = await warningsDuring(async () => {
      for (let i = 0; i < 100; i++) cache.on('change', () => {})
    })
    assert.deepEqual(warnings, [])
  })
})
