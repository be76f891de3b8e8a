/** Topics and key-value stores with members and clients of release 0.3.0. */
import assert from 'node:assert/strict'
import { connect } from '../../../adapters/clients/client.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { featureLevels } from '../../../lib/core/old-rules/levels.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { released, releasedWithClients } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { until, World } from '../sockets/fixture.ts'

const range = (length: number): number[] => Array.from({ length }, (_, index) => index)
const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const

for (const release of ['0.3.0', 'current'])
  describe(`old and new clients of a ${release} member`, () => {
    async function start(run: (clients: Awaited<ReturnType<typeof connect<'json'>>>[]) => Promise<void>) {
      const old = await releasedWithClients('0.3.0')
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

    it('keep the order of key-value calls, and support keepTtl only on a current member', () =>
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
        assert.equal(await kept, release === 'current' ? true : 'COORD_UNIMPLEMENTED')
      }))
  })

describe('an offline upgrade from release 0.3.0', () => {
  it('delivers messages in order before the last voter has started', async () => {
    await using world = new World()
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const voters = ports.map((port) => ({ name: `voter-${port}`, listen: { port }, peers, folder: world.folder() }))
    const old = await released('0.3.0')
    const before = await Promise.all(
      voters.map(({ folder, ...voter }) => old.joinEnsemble({ ...voter, storage: new old.FileStorage(folder) })),
    )
    await Promise.all(before.map((coord) => coord.close()))
    const [coord] = await Promise.all(
      voters.slice(1).map(({ folder, ...voter }) => world.join({ ...voter, storage: new FileStorage(folder) })),
    )
    assert.ok(coord !== undefined)
    const received: unknown[] = []
    await coord.topic('/t').subscribe((message) => received.push(message?.[0]))
    await Promise.all(range(20).map((index) => coord.topic('/t').publish(Uint8Array.of(index))))
    await until('all messages have arrived', () => received.length === 20)
    assert.deepEqual([received, coord.session.level], [range(20), featureLevels['0.3.0']])
  })
})
