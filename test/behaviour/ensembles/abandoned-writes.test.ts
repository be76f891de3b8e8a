/** A write whose caller has given up is not sent, and a surge is rejected early. The disks store 1 MB per second. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import { SurgeStage } from '../../simulation/surges/surge.ts'

const data = new Uint8Array(20_000)
const ignore = (): void => {}

type Write = (client: Client<Uint8Array>, options: { signal?: AbortSignal }) => Promise<unknown>

const writes: Record<string, Write> = {
  setData: (client, options) => client.setData('/a', data, options),
  'keyValue.set': (client, options) => client.keyValue('store').set('key', data, options),
  publish: (client, options) => client.topic('/topic').publish(data, options),
  submit: (client, options) => client.jobs('jobs').submit(data, options),
  put: (client, options) => client.queue('/queue').put(data, options),
}

async function start(processes: number, requestTimeoutMs?: number) {
  const stage = await SurgeStage.start({ processes, requestTimeoutMs })
  const client = stage.clients[0] as Client<Uint8Array>
  await stage.fleet.until(client.create('/a'))
  async function timeOf(promise: Promise<unknown>): Promise<number> {
    const since = stage.fleet.now
    await stage.fleet.until(promise)
    return stage.fleet.now - since
  }
  return Object.assign(stage, { client, timeOf })
}

for (const [mode, processes] of Object.entries({ 'a member': 3, 'remote clients': 9 }))
  describe(`the writes of ${mode} @slow`, () => {
    for (const [name, write] of Object.entries(writes))
      it(`leave no backlog once the callers of ${name} have given up, and the next surge is throttled`, async () => {
        await using stage = await start(processes)
        const { fleet, client, clients, timeOf } = stage
        await fleet.until(write(client, {}))
        // The disks would need six seconds for these.
        for (let count = 0; count < 300; count += 1)
          write(clients[count % processes] as typeof client, { signal: stage.signalAfter(100) }).catch(ignore)
        await fleet.advance(101)
        const signal = stage.signalAfter(60_000)
        const first = write(client, { signal })
        const second = assert.rejects(write(client, { signal }), { code: 'COORD_THROTTLED', notApplied: true })
        // A write without a signal is never rejected.
        assert.ok((await timeOf(Promise.all([first, second, write(client, {})]))) < 2500)
        await fleet.advance(3000)
        await fleet.until(Promise.all([1, 2, 3, 4, 5].map(() => write(client, { signal }))))
      })

    it('all succeed without a signal, although the disks need many request timeouts for them', async () => {
      await using stage = await start(processes, 1000)
      const { fleet, client, clients } = stage
      const lock = await fleet.until(client.lock('/lock'))
      const written = Promise.all(Array.from({ length: 300 }, () => (clients[1] as typeof client).setData('/a', data)))
      await fleet.advance(1000)
      assert.ok((await stage.timeOf(lock.release())) < 1000)
      assert.ok((await stage.timeOf(written)) < 5500)
    })

    it('are not throttled after calls that share a signal, or after an outage', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      const burst = (signalOf: () => AbortSignal) =>
        Promise.allSettled(Array.from({ length: 20 }, () => client.setData('/a', data, { signal: signalOf() })))
      const isServed = async (): Promise<boolean> =>
        (await fleet.until(burst(() => stage.signalAfter(5000)))).every(({ status }) => status === 'fulfilled')
      const shared = stage.signalAfter(100)
      await fleet.until(burst(() => shared))
      assert.ok(await isServed())
      for (const machine of fleet.machines) fleet.separate(machine)
      await fleet.advance(3000)
      await fleet.until(burst(() => stage.signalAfter(100)))
      const served = isServed()
      fleet.world.network.heal()
      assert.ok(await served)
    })
  })
