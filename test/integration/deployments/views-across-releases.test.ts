/** Views, configurations and job results with members and clients of the last release. */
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

    it("see each other's publishes whole and in order, and roll them back", () =>
      start(async (clients) => {
        const caches = await Promise.all(clients.map((client) => client.treeCache('/c')))
        const shown = caches.map((cache) => {
          const pairs: number[][] = []
          cache.on('update', () => pairs.push([Number(cache.get('a')), Number(cache.get('b'))]))
          return pairs
        })
        let last = 0
        for (const cache of [...caches, ...caches])
          for (const _ of range(4)) last = await cache.publish({ a: last + 1, b: last + 1 })
        await until('both caches show the last publish', () => caches.every((cache) => cache.get('a') === last))
        for (const pairs of shown)
          assert.ok(
            pairs.every(([a = 0, b], at) => a === b && a > (pairs[at - 1]?.[0] ?? 0)),
            JSON.stringify(pairs),
          )
        for (const [index, cache] of caches.entries()) {
          await cache.rollback(7 + index * 8)
          assert.deepEqual([cache.get('a'), cache.get('b')], Array(2).fill(7 + index * 8))
        }
      }))

    it('cancel a rollout that the other has started between two publishes', () =>
      start(async (clients) => {
        const caches = await Promise.all(clients.map((client) => client.treeCache('/c')))
        for (const [index, cache] of caches.entries()) {
          for (const a of range(3)) await cache.publish({ a })
          await caches[1 - index]?.rollOut({ a: 'candidate' }, { percent: 100 })
          await cache.publish({ a: 'published' })
          assert.equal(cache.get('a'), 'published')
        }
      }))

    it('receive the results of a run of lone jobs, and of a burst', () =>
      start(async (clients) => {
        for (const client of clients) await client.jobs('q').work((value) => value)
        for (const client of clients) {
          const run = async (value: number) => (await client.jobs('q').submit(value)).result()
          for (const value of range(8)) assert.equal(await run(value), value)
          assert.deepEqual(await Promise.all(range(30).map(run)), range(30))
        }
      }))
  })
