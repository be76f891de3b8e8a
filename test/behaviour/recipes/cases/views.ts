/** Test cases for read-your-writes in every kind of view, shared by all stages. */
import assert from 'node:assert/strict'
import type { OpenStage } from '../stage.ts'

const options = { size: 3, seed: 1, valueEncoding: 'json', networkDelayMs: { min: 1, max: 3 } } as const

export function viewCases(open: OpenStage): void {
  describe('read-your-writes consistency', () => {
    it('holds for caches and tree caches after publish(), plain writes and writes from other namespaces', async () => {
      await using stage = await open(options)
      for (const [index, client] of stage.clients.entries()) {
        const run = async (root: string): Promise<void> => {
          await using cache = await client.cache<unknown>(`${root}/db/host`)
          await using tree = await client.namespace(root).treeCache<unknown>('/db')
          const shows = (value: unknown): void => assert.deepEqual([cache.value, tree.get('host')], [value, value])
          await client.create(`${root}/db/host`, 1, { parents: true })
          shows(1)
          await client.namespace(root).setData('/db/host', 2)
          shows(2)
          await client.multi([{ type: 'setData', path: `${root}/db/host`, data: 3 }])
          shows(3)
          await client.delete(`${root}/db/host`)
          shows(undefined)
          const revision = await tree.publish({ host: 4 })
          shows(4)
          await tree.publish({ host: 5 })
          await tree.rollback(revision)
          shows(4)
          await cache.set(6)
          shows(6)
          await client.delete(root, { recursive: true })
          shows(undefined)
        }
        await stage.until(run(`/app-${index}`))
      }
    })

    it('holds for watchers of groups, services and names', async () => {
      await using stage = await open(options)
      for (const client of stage.clients) {
        const run = async (): Promise<void> => {
          await using crew = await client.group('/crew').watch()
          const membership = await client.group('/crew').join(1)
          const data = (): unknown => crew.members.find(({ id }) => id === membership.id)?.data
          assert.equal(data(), 1)
          await membership.update(2)
          assert.equal(data(), 2)
          await membership.leave()
          assert.equal(data(), undefined)

          await using api = await client.services.watch('api')
          const registration = await client.services.register('api', { address: 'a', port: 1 })
          const instance = () => api.instances.find(({ id }) => id === registration.id)
          assert.equal(instance()?.port, 1)
          await registration.update({ port: 2 })
          assert.equal(instance()?.port, 2)
          await registration.drain()
          assert.equal(instance()?.draining, true)
          await registration.close()
          assert.equal(instance(), undefined)

          await client.sync()
          const names = client.names('/names')
          await using ledger = await names.watch('ledger')
          await names.bind('ledger', 'first')
          assert.equal(ledger.target, 'first')
          await names.rebind('ledger', 'second')
          assert.equal(ledger.target, 'second')
          await names.unbind('ledger')
          assert.equal(ledger.target, undefined)
        }
        await stage.until(run())
      }
    })

    it('holds during a burst of writes, and the writes still resolve in order', async () => {
      await using stage = await open(options)
      const [, client] = stage.clients
      await stage.until(client.create('/config'))
      await using tree = await stage.until(client.treeCache<number>('/config'))
      const numbers = Array.from({ length: 300 }, (_, number) => number)
      const resolved: number[] = []
      const write = async (number: number): Promise<void> => {
        const isInView = number % 2 === 0
        await client.create(isInView ? `/config/${number}` : `/other-${number}`, number)
        resolved.push(number)
        if (isInView) assert.equal(tree.get(`${number}`), number)
      }
      await stage.until(Promise.all(numbers.map(write)))
      assert.deepEqual(resolved, numbers)
    })
  })
}
