import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { joinEnsemble } from 'embedded-coord'
import { epochOf } from '../../../lib/base/zxid.ts'
import { TreeRestoration } from '../../../lib/core/state/restoration.ts'
import { parseListing } from '../../../lib/runtime/archive/layout.ts'
import {
  ArchivedReplicas,
  confirm,
  expectRefusal,
  failPuts,
  has,
  heal,
  writeAndClose,
} from '../../support/archived-replicas.ts'

const ignore = (): void => {}
const forever = (): Promise<never> => new Promise(ignore)

describe('the archive', () => {
  it('keeps every acknowledged write through a clean stop, but no session @slow', async () => {
    await using replicas = new ArchivedReplicas()
    const all = await replicas.three()
    await replicas.until(all[1].coord.create('/plain', 1))
    await replicas.close(...all)
    const next = await replicas.join()
    assert.ok(await has(replicas, next, '/plain'))
    assert.equal(next.coord.member.predecessor?.ending, 'closed')
    assert.deepEqual(next.warnings, [])
  })

  it('keeps confirmed writes through a crash, drops ephemeral nodes and counts the downtime @slow', async () => {
    await using replicas = new ArchivedReplicas()
    const all = await replicas.three()
    const { coord } = all[2]
    await replicas.until(coord.create('/ephemeral', 1, { mode: 'ephemeral' }))
    await replicas.until(coord.create('/short', 1, { mode: 'persistent-ttl', ttlMs: 60_000 }))
    await replicas.until(coord.create('/long', 1, { mode: 'persistent-ttl', ttlMs: 600_000 }))
    await confirm(replicas, all[2], '/confirmed')
    replicas.crash(...all)
    await replicas.advance(100_000)
    const next = await replicas.join()
    const { children: names } = await replicas.until(next.coord.getChildren('/'))
    assert.deepEqual([...names].sort(), ['confirmed', 'long', 'zookeeper'])
    assert.match(next.warnings.join(), /from the archive.*Later writes are lost/)
  })

  it('deletes earlier ensembles and old snapshots @slow', async () => {
    await using replicas = new ArchivedReplicas()
    await writeAndClose(replicas, '/a')
    const next = await replicas.join()
    for (let round = 0; round < 70; round += 1)
      await replicas.until(next.coord.durably(() => next.coord.setData('/a', 'x'.repeat(1_000_000))))
    await replicas.advance(61_000)
    assert.ok(replicas.names.every((name) => name.includes(`/${next.coord.member.clusterId}/`)))
    assert.equal(replicas.names.filter((name) => name.includes('.head.')).length, 2)
  })

  it('writes a snapshot only after 1,024 small uploads @slow', async () => {
    await using replicas = new ArchivedReplicas()
    const { coord } = await replicas.join()
    const heads = new Set<string>()
    replicas.faultOf = (_, __, name) => void (name.includes('.head.') && heads.add(name))
    await replicas.until(coord.durably(() => coord.create('/a', 0)))
    const writeUntil = async (count: number): Promise<void> => {
      while ((await replicas.until(coord.durably(() => coord.setData('/a', 0)))).version < count);
      await replicas.advance(61_000)
    }
    await writeUntil(1000)
    assert.equal(heads.size, 1)
    await writeUntil(1050)
    assert.equal(heads.size, 2)
  })

  it('restores the objects and the lease record of format 1', async () => {
    const file = new URL('archive-format-1.json', import.meta.url)
    await using replicas = new ArchivedReplicas()
    // The fixture must never change. A new format gets a new fixture.
    if (process.env['GOLDEN'] === 'write-archive') {
      await writeAndClose(replicas, '/adopted')
      replicas.lease.set(undefined)
      const writer = await replicas.join()
      await confirm(replicas, writer, '/logged')
      await replicas.until(writer.coord.durably(() => writer.coord.jobs('orders').submit(7)))
      replicas.crash(writer)
      const objects = [...(replicas.objects ?? [])].map(([name, bytes]) => [
        name,
        Buffer.from(bytes).toString('base64'),
      ])
      writeFileSync(
        file,
        `${JSON.stringify({ lease: replicas.lease.text, objects: Object.fromEntries(objects) }, undefined, 2)}\n`,
      )
      return
    }
    const { lease, objects } = JSON.parse(readFileSync(file, 'utf8')) as {
      lease: string
      objects: Record<string, string>
    }
    replicas.objects = new Map(Object.entries(objects).map(([name, text]) => [name, Buffer.from(text, 'base64')]))
    // The first process of a simulation would have the id of the fixture's writer.
    replicas.crash(await replicas.start(), await replicas.start())
    await replicas.advance(100)
    replicas.lease.set(lease)
    const next = await replicas.join()
    assert.ok((await has(replicas, next, '/adopted')) && (await has(replicas, next, '/logged')))
    assert.equal(await replicas.until(new Promise((resolve) => void next.coord.jobs('orders').work(resolve))), 7)
  })

  describe('durably', () => {
    it('waits through an outage without delaying other calls, and rejects later calls before they write @slow', async () => {
      await using replicas = new ArchivedReplicas()
      const [, follower] = await replicas.three()
      const { coord } = follower
      await confirm(replicas, follower, '/first')
      failPuts(replicas)
      let isConfirmed = false
      const waiting = coord.durably(() => coord.create('/a', 1)).then(() => (isConfirmed = true))
      const repeated = assert.rejects(
        coord.durably(() => coord.create('/a', 1)).finally(() => assert.ok(isConfirmed)),
        { code: 'COORD_NODE_EXISTS' },
      )
      await replicas.advance(35_000)
      await replicas.until(coord.create('/b', 1))
      const refusal = { code: 'COORD_ARCHIVE_UNAVAILABLE', notApplied: true, message: /access denied/ }
      await assert.rejects(replicas.until(coord.durably(() => assert.fail('write was called'))), refusal)
      assert.equal(isConfirmed, false)
      assert.ok((coord.measurements.read().archiveLagSeconds ?? 0) > 30)
      heal(replicas)
      await replicas.until(Promise.all([waiting, repeated]))
    })

    it('rejects if the ensemble is replaced first @slow', async () => {
      await using replicas = new ArchivedReplicas()
      const [leader, follower, third] = await replicas.three()
      await confirm(replicas, follower, '/first')
      failPuts(replicas, 'dropped')
      const rejected = assert.rejects(
        follower.coord.durably(() => follower.coord.create('/a', 1)),
        { code: 'COORD_NOT_ARCHIVED' },
      )
      await replicas.advance(500)
      replicas.crash(leader, third)
      heal(replicas)
      await replicas.until(rejected)
    })

    it('confirms nothing before the lease has a mark', async () => {
      await using replicas = new ArchivedReplicas()
      const objects = replicas.objects
      replicas.objects = undefined
      const old = await replicas.join()
      replicas.objects = objects
      const added = await replicas.join()
      await replicas.advance(1500)
      await assert.rejects(confirm(replicas, added, '/a'), { message: /leader was started without the archive/ })
      replicas.faultOf = (_, __, name) => {
        if (name.includes('.head.')) replicas.cutFromLease(added)
        return undefined
      }
      await replicas.close(old)
      await assert.rejects(confirm(replicas, added, '/a'), { code: 'COORD_NOT_ARCHIVED' })
      assert.ok(replicas.names.some((name) => name.includes('.head.')))
    })

    it('only calls the function on a standalone member, and rejects without an archive', async () => {
      await using coord = await joinEnsemble()
      assert.equal(await coord.durably(() => 7), 7)
      await assert.rejects(coord.durably(Promise.resolve() as never), TypeError)
      await assert.rejects(joinEnsemble({ archive: undefined }), /archive must be an Archive/)
      await using replicas = new ArchivedReplicas()
      replicas.objects = undefined
      await assert.rejects(confirm(replicas, await replicas.join(), '/a'), { code: 'COORD_UNIMPLEMENTED' })
    })

    it('never confirms an id twice @slow', async () => {
      await using replicas = new ArchivedReplicas()
      const [leader, second, cutOff] = await replicas.three()
      await confirm(replicas, leader, '/first')
      failPuts(replicas, 'dropped')
      const ids = cutOff.coord.names('/names').ids()
      await replicas.until(ids.next())
      const reconnect = replicas.isolate(cutOff)
      replicas.cutFromLease(cutOff)
      replicas.crash(leader, second)
      heal(replicas)
      const next = await replicas.join()
      reconnect()
      replicas.cutFromLease()
      await replicas.waitFor(
        () => cutOff.coord.member.clusterId === next.coord.member.clusterId && cutOff.coord.state === 'connected',
      )
      const others = next.coord.names('/names').ids()
      const taken = [await replicas.until(others.next()), await replicas.until(others.next())]
      assert.ok(!taken.includes(await replicas.until(cutOff.coord.durably(() => ids.next()))))
    })
  })

  describe('jobs @slow', () => {
    for (const effect of ['a step', 'a child', 'a last attempt'])
      it(`start ${effect} only after its causes are archived`, async () => {
        await using replicas = new ArchivedReplicas()
        const replica = await replicas.join()
        const { coord } = replica
        let runs = 0
        const act = (): void => {
          runs += 1
        }
        const children = coord.jobs('children')
        await replicas.until(children.work(act))
        const jobs = coord.jobs('orders')
        const attempts = effect === 'a last attempt' ? 1 : 3
        await replicas.until(
          jobs.work(
            (_, run) =>
              effect === 'a step' ? run.step('act', act) : effect === 'a child' ? run.child('act', children, 1) : act(),
            { attempts },
          ),
        )
        await confirm(replicas, replica, '/first')
        failPuts(replicas)
        const job = await replicas.until(jobs.submit(1))
        await replicas.advance(20_000)
        assert.equal(runs, 0)
        heal(replicas)
        await replicas.until(job.result())
        assert.equal(runs, 1)
      })

    it('count every crash after the first if a job crashes its replica at once', async () => {
      await using replicas = new ArchivedReplicas()
      let replica = await replicas.join()
      await replicas.until(replica.coord.durably(() => replica.coord.jobs('orders').submit(1, { id: 'a' })))
      const crash = (): Promise<never> => {
        replicas.crash(replica)
        return forever()
      }
      for (let crashes = 0; crashes < 3; crashes += 1) {
        void replica.coord
          .jobs('orders')
          .work(crash, { attempts: 2 })
          .then((worker) => worker.on('failed', ignore), ignore)
        await replicas.waitFor(() => !replica.machine.isUp)
        replica = await replicas.join()
      }
      const jobs = replica.coord.jobs('orders')
      ;(await replicas.until(jobs.work(() => 'ran again', { attempts: 2 }))).on('failed', ignore)
      await assert.rejects(replicas.until(jobs.job('a').result()), { code: 'COORD_JOB_FAILED' })
    })

    it('use up the attempts of a job that crashes every replica, behind short jobs and with slow snapshots', async () => {
      await using replicas = new ArchivedReplicas()
      const first = await replicas.join()
      const submit = (value: number): Promise<unknown> =>
        first.coord.jobs('orders').submit(value, { id: `job-${value}` })
      await replicas.until(
        first.coord.durably(() => Promise.all(Array.from({ length: 102 }, (_, value) => submit(value)))),
      )
      await replicas.close(first)
      replicas.faultOf = (_, call, name) =>
        call === 'put' && name.includes('.part.') ? { requestMs: 2500 } : undefined
      let [crashes, isDone] = [0, false]
      let partsAtNextJob: number | undefined
      while (!isDone) {
        // The manual allows two crashes beyond the job's attempts.
        assert.ok(crashes <= 3 + 2, 'the job keeps crashing the replicas')
        const replica = await replicas.join()
        const handle = (value: unknown): unknown => {
          if (value === 101) partsAtNextJob ??= replicas.names.filter((name) => name.includes('.part.')).length
          if (value !== 100) return undefined
          crashes += 1
          replicas.crash(replica)
          return forever()
        }
        void replica.coord
          .jobs('orders')
          .work(handle, { attempts: 3, capacity: 1 })
          .then((worker) => worker.on('failed', ignore), ignore)
        const jobs = replica.coord.jobs('orders')
        const failed = assert.rejects(jobs.job('job-100').result(), { code: 'COORD_JOB_FAILED' })
        void Promise.all([failed, jobs.job('job-101').result()]).then(() => (isDone = true), ignore)
        await replicas.waitFor(() => isDone || !replica.machine.isUp)
      }
      await replicas.waitFor(() => replicas.names.filter((name) => name.includes('.part.')).length === 1)
      assert.ok(partsAtNextJob !== undefined && partsAtNextJob <= 2, `${partsAtNextJob} parts`)
    })

    for (const effect of ['step', 'child'])
      it(`do not time out while a ${effect} waits for the archive`, async () => {
        await using replicas = new ArchivedReplicas()
        const replica = await replicas.join()
        const [jobs, children] = [replica.coord.jobs('orders'), replica.coord.jobs('children')]
        const failures: unknown[] = []
        await replicas.until(children.work(() => 7))
        const working = jobs.work(
          (_, run) => (effect === 'step' ? run.step('a', () => 7, { attempts: 1 }) : run.child('a', children, 1)),
          { timeoutMs: 2000 },
        )
        ;(await replicas.until(working)).on('failed', (error) => failures.push(error))
        await confirm(replicas, replica, '/first')
        failPuts(replicas)
        const job = await replicas.until(jobs.submit(1))
        await replicas.advance(10_000)
        heal(replicas)
        assert.deepEqual([await replicas.until(job.result()), failures], [7, []])
      })

    for (const obstacle of ['its race is lost', 'its worker closes'])
      it(`do not start a step if ${obstacle} while it waits for the archive`, async () => {
        await using replicas = new ArchivedReplicas()
        const replica = await replicas.join()
        const jobs = replica.coord.jobs('orders')
        let shipments = 0
        const worker = await replicas.until(
          jobs.work((_, run) => Promise.race([run.step('ship', () => ++shipments), run.waitFor('cancel')]), {
            graceMs: 60_000,
          }),
        )
        await confirm(replicas, replica, '/first')
        failPuts(replicas)
        const job = await replicas.until(jobs.submit(1))
        await replicas.advance(500)
        const ended = obstacle === 'its race is lost' ? job.send('cancel').then(() => job.result()) : worker.close()
        await replicas.advance(500)
        heal(replicas)
        await replicas.until(ended)
        await replicas.advance(30_000)
        await confirm(replicas, replica, '/second')
        assert.equal(shipments, 0)
      })

    it('do not start a step during an outage that is already known', async () => {
      await using replicas = new ArchivedReplicas()
      const replica = await replicas.join()
      const jobs = replica.coord.jobs('orders')
      let shipments = 0
      await confirm(replicas, replica, '/first')
      failPuts(replicas)
      await replicas.until(jobs.work((_, run) => run.step('ship', () => ++shipments)))
      await replicas.waitFor(() => replica.warnings.some((text) => text.includes('cannot write to the archive')))
      await replicas.advance(2000)
      const job = await replicas.until(jobs.submit(1))
      await replicas.advance(10_000)
      assert.equal(shipments, 0)
      heal(replicas)
      assert.equal(await replicas.until(job.result()), 1)
    })

    it('time out in a step that hangs after the wait', async () => {
      await using replicas = new ArchivedReplicas()
      const jobs = (await replicas.join()).coord.jobs('orders')
      const worker = await replicas.until(
        jobs.work((_, run) => run.step('a', ({ signal }) => once(signal, 'abort')), { timeoutMs: 2000 }),
      )
      const failed = new Promise((resolve) => worker.on('failed', resolve))
      await replicas.until(jobs.submit(1))
      assert.match(String(await replicas.until(failed)), /longer than its limit/)
    })

    it('keep running steps under a leader without the option', async () => {
      await using replicas = new ArchivedReplicas()
      replicas.objects = undefined
      await replicas.join()
      replicas.objects = new Map()
      const jobs = (await replicas.join()).coord.jobs('orders')
      await replicas.until(jobs.work((_, run) => run.step('act', () => 7)))
      assert.equal(await replicas.until((await replicas.until(jobs.submit(1))).result()), 7)
    })
  })

  describe('a restart @slow', () => {
    it('waits if the archive is behind the mark, until the operator deletes the lease record', async () => {
      await using replicas = new ArchivedReplicas()
      const first = await replicas.join()
      await confirm(replicas, first, '/kept')
      const kept = new Set(replicas.names)
      await confirm(replicas, first, '/lost')
      await replicas.close(first)
      replicas.deleteObjects((name) => !kept.has(name))
      const next = await expectRefusal(replicas, /ends at zxid.*delete the lease record/)
      replicas.lease.set(undefined)
      await replicas.until(next.coord.ready())
      assert.deepEqual([await has(replicas, next, '/kept'), await has(replicas, next, '/lost')], [true, false])
      // The procedure works again, although the archive now has two series.
      await confirm(replicas, next, '/later')
      await replicas.close(next)
      replicas.lease.set(undefined)
      assert.ok(await has(replicas, await replicas.join(), '/later'))
    })

    it('prefers a newer archive to a survivor', async () => {
      await using replicas = new ArchivedReplicas()
      const [leader, follower, survivor] = await replicas.three()
      await confirm(replicas, survivor, '/first')
      const { clusterId } = survivor.coord.member
      replicas.isolate(survivor)
      await confirm(replicas, leader, '/confirmed')
      replicas.crash(leader, follower)
      await replicas.waitFor(
        () => survivor.coord.member.clusterId !== clusterId && survivor.coord.state === 'connected',
      )
      assert.ok(await has(replicas, survivor, '/confirmed'))
    })

    it('waits if a survivor has reached the mark, but its store has not', async () => {
      await using replicas = new ArchivedReplicas()
      const { objects } = replicas
      const pair = [await replicas.join(), await replicas.join()] as const
      replicas.objects = new Map()
      const survivor = await replicas.join()
      await confirm(replicas, survivor, '/first')
      await replicas.advance(3000)
      const reconnect = replicas.isolate(survivor)
      await confirm(replicas, pair[0], '/confirmed')
      replicas.crash(...pair)
      await replicas.advance(20_000)
      assert.match(survivor.coord.explain().reason, /has no complete snapshot/)
      reconnect()
      replicas.crash(survivor)
      replicas.objects = objects
      assert.ok(await has(replicas, await replicas.join(), '/confirmed'))
    })

    it("never finds another leader's epoch in the store of a deposed leader", async () => {
      await using replicas = new ArchivedReplicas()
      const objects = replicas.objects as Map<string, Uint8Array>
      const isSlow = (process: string, name: string): boolean => process === 'r1' && name.includes('.head.')
      replicas.faultOf = (process, call, name) => (call === 'get' && isSlow(process, name) ? { replyMs: 20_000 } : {})
      const deposed = await replicas.join()
      const { epoch } = replicas.record
      replicas.objects = new Map()
      const [next] = [await replicas.join(), await replicas.join()]
      await replicas.waitFor(() => next.coord.member.role === 'follower')
      await replicas.until(next.coord.transferLeadership(next.name))
      await replicas.advance(1500)
      await confirm(replicas, next, '/a')
      await replicas.advance(25_000)
      await replicas.close(deposed)
      const epochs = parseListing([...objects.keys()]).objects.map(({ zxid }) => epochOf(zxid))
      assert.deepEqual(new Set(epochs), new Set([epoch]))
    })

    it('backs off while the archive cannot be restored, and lets the join time out', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      let downloads = 0
      replicas.faultOf = (_, __, name) => {
        if (name.includes('.head.')) downloads += 1
        return name.includes('.part.') ? { failure: 'rejected' } : undefined
      }
      await assert.rejects(replicas.start({ waitFor: 'quorum' }), { code: 'COORD_TIMEOUT', message: /access denied/ })
      assert.ok(downloads <= 7, `${downloads} downloads`)
    })

    it('builds the tree only once', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      const finish = Reflect.get(TreeRestoration.prototype, 'finish')
      const trees = new Set<unknown>()
      using _ = { [Symbol.dispose]: () => void Object.assign(TreeRestoration.prototype, { finish }) }
      TreeRestoration.prototype.finish = function () {
        const restored = finish.call(this)
        trees.add(restored.tree)
        return restored
      }
      const next = await replicas.join()
      assert.ok(trees.size === 1 && trees.has(next.machine.member?.state.tree))
    })

    it('confirms writes at once after a repair, and withdraws its warning', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      replicas.faultOf = () => ({ failure: 'rejected' })
      const next = await expectRefusal(replicas, /access denied/)
      assert.equal(next.coord.explain().bootstrapLease?.archive?.failure, 'access denied')
      heal(replicas)
      await replicas.until(next.coord.ready())
      await confirm(replicas, next, '/b')
      assert.equal(next.coord.explain().bootstrapLease?.archive?.failure, undefined)
      assert.match(next.warnings.at(-1) ?? '', /needs no further action/)
    })

    it('names the head of a snapshot with a damaged part', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      replicas.objects?.set(replicas.names.find((name) => name.includes('.part.')) as string, new Uint8Array(9))
      await expectRefusal(replicas, /\.head\.\S+ is damaged.*delete it/)
    })

    it('reports no loss after a move', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      replicas.lease.set(undefined)
      const { warnings } = await replicas.join()
      assert.match(warnings.join(), /started with a copy of the archive/)
      assert.doesNotMatch(warnings.join(), /writes are lost/)
    })

    it('names a damaged object, and starts empty once the objects and the record are deleted', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      const name = replicas.names.find((object) => object.includes('.log.')) as string
      replicas.objects?.get(name)?.fill(0, 8, 12)
      const next = await expectRefusal(replicas, new RegExp(`${name} is damaged.*delete it and then the lease record`))
      replicas.deleteObjects(() => true)
      replicas.lease.set(undefined)
      await replicas.until(next.coord.ready())
      assert.equal(await has(replicas, next, '/a'), false)
    })

    it('never prefers a rehearsal to later production writes, with or without its lease record', async () => {
      await using replicas = new ArchivedReplicas()
      const production = await replicas.join()
      await confirm(replicas, production, '/early')
      const early = new Map(replicas.objects)
      await confirm(replicas, production, '/late')
      await replicas.close(production)
      const all = replicas.objects as Map<string, Uint8Array>
      replicas.objects = early
      replicas.lease.set(undefined)
      await writeAndClose(replicas, '/rehearsal')
      const { series } = replicas.record.archive as { series: string }
      replicas.objects = new Map([...all, ...early])
      const next = await expectRefusal(replicas, /was continued elsewhere/)
      replicas.lease.set(undefined)
      await replicas.advance(20_000)
      assert.match(next.coord.explain().reason, /several series/)
      replicas.deleteObjects((name) => name.startsWith(`v1/${series}/`))
      await replicas.until(next.coord.ready())
      assert.deepEqual([await has(replicas, next, '/late'), await has(replicas, next, '/rehearsal')], [true, false])
    })

    it('moves to another cluster, and does not revive the old cluster', async () => {
      await using replicas = new ArchivedReplicas()
      const oldRecord = await writeAndClose(replicas, '/old')
      replicas.lease.set(undefined)
      await writeAndClose(replicas, '/new')
      await writeAndClose(replicas, '/newer')
      replicas.lease.set(oldRecord)
      const back = await expectRefusal(replicas, /was continued elsewhere/)
      replicas.lease.set(undefined)
      await replicas.until(back.coord.ready())
      assert.ok((await has(replicas, back, '/old')) && (await has(replicas, back, '/newer')))
    })

    it('survives a crash between adopting a series and the first snapshot', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      replicas.lease.set(undefined)
      failPuts(replicas, 'dropped')
      replicas.crash(await replicas.join())
      heal(replicas)
      assert.ok(await has(replicas, await replicas.join(), '/a'))
    })

    it('needs a secret of the archive, which may be a former one', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      const names = replicas.names
      replicas.crash(await expectRefusal(replicas, /written with another secret/, { secret: 'new' }))
      assert.deepEqual(replicas.names, names)
      await replicas.close(await replicas.join({ secret: 'new', formerSecret: 'right' }))
      assert.ok(await has(replicas, await replicas.join({ secret: 'new' }), '/a'))
    })

    it('follows a rotation of the secret by rolling deploys', async () => {
      await using replicas = new ArchivedReplicas()
      const old = await replicas.join()
      await confirm(replicas, old, '/a')
      const both = await replicas.join({ secret: ['new', 'right'] })
      await replicas.close(old)
      await confirm(replicas, both, '/b')
      replicas.crash(both)
      assert.ok(await has(replicas, await replicas.join({ secret: 'new' }), '/b'))
    })

    it('stops at a newer format only in its own series', async () => {
      await using replicas = new ArchivedReplicas()
      replicas.objects?.set('unrelated', new Uint8Array(1))
      await writeAndClose(replicas, '/a')
      replicas.objects?.set('v2/staging/x', new Uint8Array(1))
      await writeAndClose(replicas, '/b')
      replicas.objects?.set(`v2/${replicas.record.archive?.series}/x`, new Uint8Array(1))
      await expectRefusal(replicas, /a newer release wrote/)
    })

    it('does not revive data from before the option was removed', async () => {
      await using replicas = new ArchivedReplicas()
      const { objects } = replicas
      const archived = await replicas.join()
      await confirm(replicas, archived, '/stale')
      replicas.objects = undefined
      const plain = await replicas.join()
      await replicas.close(archived)
      await replicas.advance(10_000)
      await replicas.close(plain)
      replicas.objects = objects
      assert.equal(await has(replicas, await replicas.join(), '/stale'), false)
    })

    it('keeps the mark under a leader without the option, which never replaces the ensemble', async () => {
      await using replicas = new ArchivedReplicas()
      const { objects } = replicas
      const archived = [await replicas.join(), await replicas.join()] as const
      await confirm(replicas, archived[0], '/a')
      replicas.objects = undefined
      const plain = await replicas.join()
      await replicas.waitFor(() => plain.coord.member.role === 'follower')
      await replicas.until(plain.coord.transferLeadership(plain.name))
      await replicas.advance(20_000)
      replicas.crash(plain, ...archived)
      await expectRefusal(replicas, /this replica has no archive option/)
      replicas.objects = objects
      assert.ok(await has(replicas, await replicas.join(), '/a'))
    })

    it('succeeds although the listing and the download outlast replaceAfterMs and the join timeout', async () => {
      await using replicas = new ArchivedReplicas()
      const first = await replicas.join()
      await confirm(replicas, first, '/first')
      await confirm(replicas, first, '/a')
      replicas.crash(first)
      replicas.faultOf = (_, call) =>
        call === 'list' ? { replyMs: 5000 } : call === 'get' ? { replyMs: 20_000 } : undefined
      await replicas.start()
      assert.ok(await has(replicas, await replicas.start({ waitFor: 'quorum' }), '/a'))
    })

    it('outlasts the join timeout after a failed call too', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      const healsAt = replicas.now + 2000
      replicas.faultOf = (_, call) =>
        replicas.now < healsAt ? { failure: 'rejected' } : call === 'get' ? { replyMs: 25_000 } : undefined
      assert.ok(await has(replicas, await replicas.start({ waitFor: 'quorum' }), '/a'))
      assert.ok(replicas.now - healsAt > 60_000)
    })
  })

  it('warns at startup on a follower that cannot read it', async () => {
    await using replicas = new ArchivedReplicas()
    await replicas.join()
    replicas.faultOf = (process, call) => (process === 'r2' && call === 'get' ? { failure: 'rejected' } : undefined)
    const follower = await replicas.join()
    await replicas.advance(1500)
    assert.match(follower.warnings.join(), /this replica cannot use the archive.*access denied/)
    assert.equal(follower.coord.explain().bootstrapLease?.archive?.failure, 'access denied')
  })
})
