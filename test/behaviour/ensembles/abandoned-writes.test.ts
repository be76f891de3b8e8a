/** A write whose caller has given up is not sent, and a surge passes over only callers that may be impatient. The disks store 1 MB per second. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { Client } from '../../../lib/coord/client.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { SurgeStage } from '../../simulation/surges/surge.ts'

const data = new Uint8Array(20_000)
/** Long enough for a client to detect a surge. */
const surgeMs = 1000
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
      it(`leave no backlog once the callers of ${name} have given up`, async () => {
        await using stage = await start(processes)
        const { fleet, client, clients, timeOf } = stage
        await fleet.until(write(client, {}))
        // The disks would need six seconds for these.
        for (let count = 0; count < 300; count += 1)
          write(clients[count % processes] as typeof client, { signal: stage.signalAfter(100) }).catch(ignore)
        await fleet.advance(101)
        // Callers that give up together, as in a shutdown, are no surge.
        const next = [1, 2, 3].map(() => write(client, { signal: stage.signalAfter(60_000) }))
        assert.ok((await timeOf(Promise.all(next))) < 2500)
      })

    for (const [name, write] of Object.entries(writes))
      it(`reach the log in a surge of ${name} if their signal is long-lived, and are otherwise passed over`, async () => {
        await using stage = await start(processes)
        const { fleet, client } = stage
        const [lock, shutdown] = [await fleet.until(client.lock('/lock')), new AbortController()]
        await fleet.until(write(client, { signal: shutdown.signal }))
        const errors = new Set<string>()
        const call = () => write(client, { signal: stage.signalAfter(100) }).catch(({ name }) => errors.add(name))
        await stage.offer({ perSecond: 250, ms: surgeMs, call })
        const patient = [undefined, shutdown.signal, lock.signal].map((signal) =>
          write(client, signal ? { signal } : {}),
        )
        for (let count = 0; count < 10; count += 1) void call()
        const signal = stage.signalAfter(60_000)
        const throttled = assert.rejects(write(client, { signal }), { code: 'COORD_THROTTLED', notApplied: true })
        await fleet.until(Promise.all([...patient, throttled]))
        await fleet.until(Promise.all([call(), write(client, { signal })]))
        assert.deepEqual([...errors], ['AbortError'])
      })

    it('are not passed over after callers have debounced their writes', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      for (const { disk } of fleet.machines) disk.syncMs = () => 100
      const write = (ms: number) => client.setData('/a', undefined, { signal: stage.signalAfter(ms) })
      const debounce = async (callers: number): Promise<void> => {
        for (let count = 0; count < 10; count += 1)
          await fleet.until(Promise.allSettled(Array.from({ length: callers }, () => write(60))))
        await fleet.until(Promise.all([write(5000), write(5000), write(5000)]))
      }
      await debounce(1)
      await debounce(3)
    })

    it('are not passed over because callers give up while the disks stall', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      const write = (ms: number) => client.setData('/a', undefined, { signal: stage.signalAfter(ms) })
      const stallEndsAt = fleet.now + 1200
      for (const { disk } of fleet.machines) disk.syncMs = () => Math.max(2, stallEndsAt - fleet.now)
      const imports: Promise<unknown>[] = []
      const call = (): void => {
        write(200).catch(ignore)
        imports.push(write(30_000).catch(({ code }) => code))
      }
      await stage.offer({ perSecond: 50, ms: 1500, call })
      assert.ok(!(await fleet.until(Promise.all(imports))).includes('COORD_THROTTLED'))
    })

    it('are passed over in a surge that includes reads', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      const call = (): void => {
        client.exists('/a').catch(ignore)
        client.setData('/a', data, { signal: stage.signalAfter(100) }).catch(ignore)
      }
      await stage.offer({ perSecond: 250, ms: 2 * surgeMs, call })
      for (let count = 0; count < 10; count += 1) call()
      const written = client.setData('/a', data, { signal: stage.signalAfter(60_000) })
      await assert.rejects(fleet.until(written), { code: 'COORD_THROTTLED' })
    })

    it('keep the last version of each document if every save aborts the previous one', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      for (const { disk } of fleet.machines) disk.syncMs = () => 60
      const edit = async (index: number): Promise<void> => {
        const path = await client.create(`/document-${index}`)
        await fleet.sleep(11 * index)
        for (let keys = 0; keys < 20; keys += 1) {
          const save = new AbortController()
          client.setData(path, Uint8Array.of(keys), { signal: save.signal }).catch(ignore)
          await fleet.sleep(55)
          save.abort()
        }
        await client.setData(path, Uint8Array.of(20), { signal: new AbortController().signal })
      }
      await fleet.until(Promise.all([0, 1, 2, 3, 4].map(edit)))
    })

    it('share the fate of a deletion with the same signal in a surge', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      await fleet.until(Promise.all(['/old', '/stale', '/fenced'].map((path) => client.create(path))))
      const call = () => client.setData('/a', data, { signal: stage.signalAfter(100) }).catch(ignore)
      await stage.offer({ perSecond: 250, ms: surgeMs, call })
      for (let count = 0; count < 10; count += 1) void call()
      const [move, replace, cleanUp] = [1, 2, 3].map(() => ({ signal: stage.signalAfter(60_000) }))
      const outcomes = [
        client.create('/new', undefined, move),
        client.delete('/old', move),
        client.delete('/stale', replace),
        client.create('/stale', undefined, replace),
        client.multi([{ type: 'delete', path: '/fenced' }], cleanUp),
      ].map((written) =>
        written.then(
          () => 'applied',
          ({ code }) => code,
        ),
      )
      const expected = ['COORD_THROTTLED', 'COORD_THROTTLED', 'applied', 'applied', 'applied']
      assert.deepEqual(await fleet.until(Promise.all(outcomes)), expected)
    })

    it('reach the log in a surge with the signal of lockAll or of a scheduled run', async () => {
      await using stage = await start(processes)
      const { fleet, client } = stage
      const locks = await fleet.until(client.lockAll(['/one', '/two']))
      const firing = await fleet.until(
        new Promise<AbortSignal>((resolve) => {
          client.schedule('import', { everyMs: 1000 }, ({ signal }) => {
            resolve(signal)
            return once(signal, 'abort')
          })
        }),
      )
      const call = () => client.setData('/a', data, { signal: stage.signalAfter(100) }).catch(ignore)
      await stage.offer({ perSecond: 250, ms: surgeMs, call })
      for (let count = 0; count < 10; count += 1) void call()
      const write = (signal: AbortSignal) =>
        client.setData('/a', data, { signal }).then(
          () => 'applied',
          ({ code }) => code,
        )
      const outcomes = await fleet.until(Promise.all([locks.signal, firing, stage.signalAfter(60_000)].map(write)))
      assert.deepEqual(outcomes, ['applied', 'applied', 'COORD_THROTTLED'])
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
      const call = () => client.setData('/a', data, { signal: stage.signalAfter(100) }).catch(ignore)
      await stage.offer({ perSecond: 100, ms: 300, call })
      const served = isServed()
      fleet.world.network.heal()
      assert.ok(await served)
    })
  })

for (const [writers, times, withinMs] of [
  ['two callers have given up', 2, 50],
  ['callers keep giving up', 30, 500],
] as const)
  it(`serves a member's reads while the disks stall, if ${writers} @slow`, async () => {
    await using stage = await start(3)
    const { fleet, client, timeOf } = stage
    const stallEndsAt = fleet.now + 5000
    for (const { disk } of fleet.machines) disk.syncMs = () => Math.max(2, stallEndsAt - fleet.now)
    const write = async (): Promise<void> => {
      for (let count = 0; count < times; count += 1) {
        client.setData('/a', undefined, { signal: stage.signalAfter(200) }).catch(ignore)
        await fleet.sleep(150)
      }
    }
    const written = write()
    await fleet.advance(800)
    for (let count = 0; count < 5; count += 1) assert.ok((await timeOf(client.exists('/a'))) < withinMs)
    await fleet.until(written)
  })

it('serves the reads of a readOnly member that is cut off, once its writers have given up @slow', async () => {
  await using ensemble = await createTestEnsemble({ size: 3, readOnly: true })
  const [coord, ...others] = ensemble.coords
  await ensemble.until(coord.create('/a'))
  ensemble.partition([coord], others)
  for (let count = 0; count < 2; count += 1) {
    const caller = new AbortController()
    coord.setData('/a', undefined, { signal: caller.signal }).catch(ignore)
    void ensemble.sleep(300).then(() => caller.abort())
    await ensemble.advance(150)
  }
  await ensemble.advance(4000)
  assert.notEqual(coord.state, 'connected')
  assert.notEqual(await ensemble.until(coord.exists('/a'), 100), undefined)
})
