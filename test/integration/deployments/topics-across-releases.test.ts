/** Topics and key-value stores with members and clients of the last release. */
import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, releasedWithClients } from '../../released/build.ts'
import { until } from '../sockets/fixture.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const

for (const release of [lastRelease, 'current'])
  describe(`old and new clients of a ${release} member`, () => {
    async function start(run: (clients: Awaited<ReturnType<typeof connect<'json'>>>[]) => Promise<void>) {
      const old = await releasedWithClients(lastRelease)
      const host = release === 'current' ? { joinEnsemble, serveClients } : old
      await using coord = await host.joinEnsemble(options)
      await using server = await host.serveClients(coord, { port: 0 })
      await using oldClient = await old.connect([server.address], options)
      await using newClient = await connect([server.address], options)
      await run([oldClient, newClient])
    }

    it('exchange single messages and bursts in order across topics', () =>
      start(async (clients) => {
        const received = clients.map((): unknown[] => [])
        for (const [index, client] of clients.entries())
          for (const topic of range(3))
            await client.topic(`/t/${topic}`).subscribe((message) => received[index]?.push(message))
        let sent = 0
        for (const client of [...clients, ...clients].reverse()) {
          await Promise.all(range(300).map((index) => client.topic(`/t/${index % 3}`).publish(sent++)))
          // More single messages than one pull allows.
          for (const _ of range(40)) await client.topic('/t/0').publish(sent++)
          if (sent === 680) await client.delete('/t', { recursive: true })
        }
        await until('all messages have arrived', () => received.every(({ length }) => length >= sent))
        assert.deepEqual(received, [range(sent), range(sent)])
      }))

    it('keep the order of key-value calls', () =>
      start(async ([, client]) => {
        const store = client?.keyValue('codes')
        assert.ok(store !== undefined)
        const values = range(5).map((index) => `${index}`.padEnd(20_000))
        const calls = values.flatMap((value) => [store.set('k', value), store.get('k'), store.delete('k')])
        const kept = store.set('other', 1, { keepTtl: true }).catch((error) => error.code)
        assert.deepEqual(
          await Promise.all(calls),
          values.flatMap((value) => [true, value, value]),
        )
        assert.equal(await kept, true)
      }))
  })
