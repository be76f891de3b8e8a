import assert from 'node:assert/strict'
import type { Archive } from '../../../lib/ports/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { ArchivedReplicas, confirm, failPuts, has, heal, writeAndClose } from '../../support/archived-replicas.ts'
import type { Replica } from '../../support/replicas.ts'

/** Calls `durably` a hundred times per second on the given replicas. `stop` resolves with the errors. */
function startLoad(replicas: ArchivedReplicas, running: readonly Replica[]): { stop(): Promise<string[]> } {
  const calls: Promise<unknown>[] = []
  const errors: string[] = []
  let isStopped = false
  const call = (): void => {
    if (isStopped) return
    const { coord } = running[calls.length % running.length] as Replica
    calls.push(coord.durably(() => coord.setData('/first', 1)).catch((error) => errors.push(String(error))))
    replicas.world.scheduler.schedule(10, call)
  }
  call()
  return {
    stop() {
      isStopped = true
      return replicas.until(Promise.all(calls).then(() => errors))
    },
  }
}

describe('the archive with an unreliable store @slow', () => {
  for (let seed = 1; seed <= Number(process.env['SEEDS'] ?? 1); seed += 1)
    it(`rejects no durably call in a rolling deploy while 2 % of the requests fail or hang: seed ${seed}`, async () => {
      await using replicas = new ArchivedReplicas({ seed })
      const random = new Random(seed, 'requests')
      replicas.faultOf = () => (random.chance(0.02) ? { failure: random.pick(['rejected', 'dropped']) } : undefined)
      const running: Replica[] = await replicas.three()
      await confirm(replicas, running[0] as Replica, '/first')
      const load = startLoad(replicas, running)
      for (let count = 0; count < 3; count += 1) {
        running.push(await replicas.join())
        await replicas.advance(3000)
        await replicas.close(running.shift() as Replica)
      }
      assert.deepEqual(await load.stop(), [])
    })

  for (const failure of ['rejected', 'dropped'] as const) {
    it(`hides any single ${failure} request from start to close`, async () => {
      for (let [failing, count] = [1, 1]; failing <= count; failing += 1) {
        await using replicas = new ArchivedReplicas()
        await writeAndClose(replicas, '/a')
        count = 0
        replicas.faultOf = () => (++count === failing ? { failure } : undefined)
        const startedAt = replicas.now
        const replica = await replicas.join()
        await confirm(replicas, replica, '/b')
        await replicas.close(replica)
        assert.deepEqual(replica.warnings, [])
        assert.ok(replicas.now - startedAt < 6000, `request ${failing} held up the replica`)
      }
    })

    for (const size of [2, 3, 4])
      it(`makes the only one of ${size} replicas whose calls are not ${failure} the leader`, async () => {
        await using replicas = new ArchivedReplicas()
        for (let count = 1; count < size; count += 1) await replicas.join()
        await replicas.advance(5000)
        const healthy = await replicas.join()
        await confirm(replicas, healthy, '/first')
        const { session } = healthy.coord
        replicas.faultOf = (process) => (process === healthy.name ? undefined : { failure })
        const startedAt = replicas.now
        await confirm(replicas, healthy, '/a')
        assert.ok(replicas.now - startedAt < 30_000)
        assert.ok(healthy.coord.member.role === 'leader' && healthy.coord.session === session)
      })
  }

  it('keeps a confirmed write if the repetition of a slow upload truncates the same temporary file', async () => {
    await using replicas = new ArchivedReplicas()
    const objects = replicas.objects as Map<string, Uint8Array>
    const temporary = new Map<string, Uint8Array>()
    let diskMs = 1
    const disk = (): Promise<void> => new Promise((resolve) => replicas.world.scheduler.schedule(diskMs, resolve))
    const archive: Archive = {
      description: 'a directory',
      async put(name, bytes, signal) {
        temporary.set(name, new Uint8Array())
        await disk()
        signal.throwIfAborted()
        temporary.set(name, Uint8Array.from(bytes))
        await disk()
        objects.set(name, temporary.get(name) as Uint8Array)
      },
      get: async (name) => objects.get(name),
      list: async () => [...objects.keys()],
      delete: async (name) => void objects.delete(name),
    }
    replicas.objects = undefined
    const replica = await replicas.join({ archive })
    await confirm(replicas, replica, '/first')
    diskMs = 300
    await confirm(replicas, replica, '/slow')
    replicas.crash(replica)
    assert.deepEqual(
      [...objects.keys()].filter((name) => objects.get(name)?.length === 0),
      [],
    )
    assert.ok(await has(replicas, await replicas.join({ archive }), '/slow'))
  })

  it('keeps its leader through a general outage', async () => {
    await using replicas = new ArchivedReplicas()
    const [leader] = await replicas.three()
    const { epoch } = replicas.record
    failPuts(replicas)
    await replicas.until(leader.coord.create('/a', 1))
    await replicas.advance(60_000)
    heal(replicas)
    await replicas.advance(20_000)
    assert.equal(replicas.record.epoch, epoch)
  })

  it('backs off and keeps the lag if every replica passes the probe but fails as the leader', async () => {
    await using replicas = new ArchivedReplicas()
    const all = await replicas.three()
    let takeovers = 0
    for (const { coord } of all) coord.member.on('role', (role) => (takeovers += Number(role === 'leader')))
    replicas.faultOf = (_, __, name) => (name.includes('.log.') ? { failure: 'rejected' } : undefined)
    await replicas.until(all[0].coord.create('/a', 1))
    await replicas.advance(120_000)
    assert.equal(takeovers, 2)
    for (const { coord } of all) assert.ok((coord.measurements.read().archiveLagSeconds ?? 0) > 110)
  })

  it('warns once about a failing periodic snapshot, and rejects no call', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    const { coord, warnings } = replica
    await confirm(replicas, replica, '/first')
    replicas.faultOf = (_, __, name) => (name.includes('.part.') ? { failure: 'rejected' } : undefined)
    for (let count = 0; count < 18; count += 1) await replicas.until(coord.setData('/first', 'x'.repeat(1e6)))
    const load = startLoad(replicas, [replica])
    await replicas.advance(8000)
    assert.deepEqual([await load.stop(), warnings.length], [[], 1])
    assert.match(coord.explain().bootstrapLease?.archive?.failure ?? '', /snapshot is failing: access denied/)
    heal(replicas)
    await replicas.waitFor(() => coord.explain().bootstrapLease?.archive?.failure === undefined)
  })

  it('notices at once that the store lost objects when a request failed', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    await confirm(replicas, replica, '/a')
    await replicas.advance(3000)
    replicas.deleteObjects(() => true)
    replicas.faultOf = () => {
      heal(replicas)
      return { failure: 'rejected' }
    }
    await confirm(replicas, replica, '/b')
    await replicas.advance(1500)
    replicas.crash(replica)
    assert.ok(await has(replicas, await replicas.join(), '/b'))
  })

  it('deletes faster than it uploads, at 150 ms per delete', async () => {
    await using replicas = new ArchivedReplicas()
    const first = await replicas.join()
    for (let count = 0; count < 100; count += 1) await confirm(replicas, first, `/${count}`)
    await replicas.close(first)
    replicas.faultOf = (_, call) => (call === 'delete' ? { requestMs: 150 } : undefined)
    await replicas.join()
    assert.ok((await replicas.waitFor(() => replicas.names.length < 5)) < 5000)
  })

  it('restores from a listing that outlasts the join timeout, although some pages fail or hang', async () => {
    await using replicas = new ArchivedReplicas()
    await writeAndClose(replicas, '/a')
    let count = 0
    replicas.pages = 400
    replicas.faultOf = () => (++count % 50 > 0 ? { replyMs: 200 } : { failure: count % 100 ? 'dropped' : 'rejected' })
    assert.ok(await has(replicas, await replicas.start({ waitFor: 'quorum' }), '/a'))
  })

  it('restores from a long listing without pages', async () => {
    await using replicas = new ArchivedReplicas()
    await writeAndClose(replicas, '/a')
    replicas.faultOf = (_, call) => (call === 'list' ? { replyMs: 40_000 } : undefined)
    assert.ok(await has(replicas, await replicas.join(), '/a'))
  })

  it('does not warn if the store accepts one write per second and key', async () => {
    await using replicas = new ArchivedReplicas()
    const writtenAt = new Map<string, number>()
    replicas.faultOf = (_, call, name) => {
      if (call === 'get' || call === 'list') return undefined
      if (replicas.now - (writtenAt.get(name) ?? -1000) < 1000) return { failure: 'rejected' }
      writtenAt.set(name, replicas.now)
      return undefined
    }
    const all = []
    for (let count = 0; count < 5; count += 1) all.push(await replicas.join())
    await replicas.advance(5000)
    assert.deepEqual(
      all.flatMap(({ warnings }) => warnings),
      [],
    )
    assert.equal(replicas.objects?.size, replicas.names.length + 1)
  })
})
