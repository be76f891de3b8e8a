/** The parent nodes of recipes are containers, which are deleted some time after they become empty. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { Replicas } from '../../support/replicas.ts'
import { createTestEnsemble, deploymentMode } from '../modes/mode.ts'

type Use = (clients: readonly Client<Uint8Array>[], path: string) => Promise<unknown>

const uses: Readonly<Record<string, Use>> = {
  lock: async ([a], path) => (await a?.lock(path))?.release(),
  semaphore: async ([a], path) => (await a?.semaphore(path, 1).acquire())?.release(),
  election: async ([a], path) => {
    await new Promise((onElected) => a?.elect(path, { onElected }))
    await a?.close()
  },
  group: async ([a], path) => (await a?.group(path).join())?.leave(),
  barrier: async ([a], path) => {
    await a?.barrier(path).set()
    await a?.barrier(path).remove()
  },
  'double barrier': async (clients, path) => {
    const parts = clients.map((client) => client.doubleBarrier(path, clients.length))
    await Promise.all(parts.map((part) => part.enter()))
    await Promise.all(parts.map((part) => part.leave()))
  },
  'double barrier whose participants die': async (clients, path) => {
    const parts = clients.map((client) => client.doubleBarrier(path, clients.length))
    await Promise.all(parts.map((part) => part.enter()))
    await Promise.all(clients.map((client) => client.close()))
  },
  singleton: async ([a], path) => {
    const name = path.replaceAll('/', '.')
    await new Promise<void>((resolve) => a?.singleton(name, () => resolve()))
    await a?.close()
  },
  service: async ([a], path) => {
    const name = path.replaceAll('/', '.')
    await (await a?.services.register(name, { address: '10.0.0.5', port: 80 }))?.close()
  },
}

describe('container node cleanup', () => {
  it("eventually deletes a recipe's empty parent nodes and their ancestors @slow", async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [a, b, c] = ensemble.coords
    const before = (await c.getChildren('/')).children
    for (const [name, use] of Object.entries(uses)) {
      const clients = [a, b].map((coord) => coord.namespace('/'))
      await ensemble.until(use(clients, `/${name}/17/part`))
    }
    assert.ok((await c.getChildren('/')).children.length > before.length)
    // The reaper runs once a minute and removes one level of empty containers each time.
    await ensemble.advance(10 * 60_000)
    assert.deepEqual((await c.getChildren('/')).children, before)
  })

  it('keeps the namespace root, which the application also uses', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const app = ensemble.coords[0].namespace('/apps/shop')
    await ensemble.until(uses['lock']?.([app], '/locks/ledger') as Promise<unknown>)
    await ensemble.advance(10 * 60_000)
    assert.equal(await ensemble.until(app.exists('/locks')), undefined)
    assert.equal(await ensemble.until(app.create('/config')), '/config')
  })

  it('keeps a node that stores the size of a resized semaphore', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    await ensemble.until(uses['semaphore']?.([a], '/seats') as Promise<unknown>)
    await ensemble.until(a.semaphore('/seats', 1).resize(3))
    await ensemble.until(a.semaphore('/seats', 1).resize(2))
    await ensemble.advance(10 * 60_000)
    const seats = a.semaphore('/seats', 1)
    const leases = [await seats.tryAcquire(), await seats.tryAcquire(), await seats.tryAcquire()]
    assert.deepEqual(
      leases.map((lease) => lease?.held),
      [true, true, undefined],
    )
  })
})

describe("one client's concurrent calls on a path that does not exist yet @slow", () => {
  const order = Array.from({ length: 12 }, (_, index) => index)
  const calls = {
    lock: (coord: Client<Uint8Array>, index: number, seen: unknown[]) => coord.withLock('/a/b', () => seen.push(index)),
    queue: async (coord: Client<Uint8Array>, index: number, seen: unknown[]) => {
      await coord.queue('/a/b').put(Uint8Array.of(index))
      if (seen.push(undefined) < order.length) return
      for (const at of order) seen[at] = (await coord.queue('/a/b').take()).value[0]
    },
  }
  for (const [name, call] of Object.entries(calls))
    it(`keep their order: ${name}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 3, networkDelayMs: { min: 5, max: 5 } })
      const coord = ensemble.coords.find(({ member }) => member.role !== 'leader') as Client<Uint8Array>
      const seen: unknown[] = []
      const started: Promise<unknown>[] = []
      for (const index of order) {
        started.push(call(coord, index, seen))
        await ensemble.advance(4)
      }
      await ensemble.until(Promise.all(started))
      assert.deepEqual(seen, order)
    })

  // The first call has its lock after one round trip of 10 ms.
  for (const aborted of [0, 1])
    for (const abortMs of [2, 8])
      it(`keep their order if call ${aborted} is aborted after ${abortMs} ms`, async () => {
        const network = { delayMs: { min: 5, max: 5 } }
        await using ensemble = new Replicas({ network, inner: deploymentMode })
        const [, { coord }] = await ensemble.three()
        const controller = new AbortController()
        const seen: number[] = []
        const settled = Promise.allSettled(
          order.map((index) =>
            coord.withLock('/a/b', () => seen.push(index), {
              signal: index === aborted ? controller.signal : undefined,
            }),
          ),
        )
        await ensemble.advance(abortMs)
        controller.abort()
        const outcomes = await ensemble.until(settled)
        assert.equal((outcomes[aborted] as PromiseRejectedResult).reason.name, 'AbortError')
        assert.deepEqual(
          seen,
          order.filter((index) => index !== aborted),
        )
      })
})
