import assert from 'node:assert/strict'
import { ArchivedReplicas, confirm, failPuts, has, heal, writeAndClose } from '../../support/archived-replicas.ts'
import type { Replica } from '../../support/replicas.ts'

describe('a clean stop with an archive @slow', () => {
  async function expectKept(replicas: ArchivedReplicas, replica: Replica): Promise<void> {
    await replicas.until(replica.coord.create('/last', 1))
    await replicas.close(replica)
    heal(replicas)
    const next = await replicas.join()
    assert.ok(await has(replicas, next, '/last'))
    assert.deepEqual([next.coord.member.predecessor?.ending, replica.warnings], ['closed', []])
  }

  it("keeps the last writes if the process exits as soon as a job's own close() resolves", async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    const { coord } = replica
    await replicas.until(coord.jobs('restart').submit(1))
    await confirm(replicas, replica, '/first')
    replicas.faultOf = (_, call) => (call === 'put' ? { requestMs: 1800 } : undefined)
    await replicas.until(
      new Promise((resolve) => {
        void coord.jobs('restart').work(async () => {
          await coord.create('/last', 1)
          await coord.close()
          resolve(replicas.crash(replica))
        })
      }),
    )
    heal(replicas)
    assert.ok(await has(replicas, await replicas.join(), '/last'))
  })

  it('does not wait for the deletion of earlier ensembles', async () => {
    await using replicas = new ArchivedReplicas()
    const first = await replicas.join()
    for (let count = 0; count < 20; count += 1) await confirm(replicas, first, `/${count}`)
    await replicas.close(first)
    replicas.faultOf = (_, call) => (call === 'delete' ? { requestMs: 5000 } : undefined)
    await writeAndClose(replicas, '/second')
    const third = await replicas.join()
    await confirm(replicas, third, '/third')
    assert.ok(replicas.names.filter((name) => name.includes(`/${first.coord.member.clusterId}/0`)).length > 15)
    await expectKept(replicas, third)
  })

  for (const when of ['before', 'after'])
    it(`keeps the last writes if listings become slow ${when} the first upload`, async () => {
      await using replicas = new ArchivedReplicas()
      const replica = await replicas.start()
      if (when === 'after') await replicas.until(replica.coord.ready()).then(() => confirm(replicas, replica, '/a'))
      else await replicas.waitFor(() => replicas.lease.text?.includes('"bid"') === true)
      const isLeading = (): boolean => replicas.record.cluster !== ''
      replicas.faultOf = (_, call) => (call === 'list' && isLeading() ? { replyMs: 14_000 } : undefined)
      await replicas.until(replica.coord.ready())
      await expectKept(replicas, replica)
    })

  for (const lost of ['list', 'get'] as const)
    it(`keeps the last writes if a ${lost} request was lost in an outage that has ended`, async () => {
      await using replicas = new ArchivedReplicas()
      const replica = await replicas.join()
      await confirm(replicas, replica, '/first')
      let isLost = false
      replicas.faultOf = (_, call) => {
        isLost ||= call === lost
        return call === 'put' || call === lost ? { failure: 'dropped' } : undefined
      }
      await replicas.until(replica.coord.create('/last', 1))
      await replicas.waitFor(() => isLost)
      heal(replicas)
      await replicas.close(replica)
      assert.ok(await has(replicas, await replicas.join(), '/last'))
    })

  /** Returns a replica whose upload of the largest size has just been lost. Later uploads take `requestMs`. */
  async function loseLargestUpload(replicas: ArchivedReplicas, requestMs: number): Promise<Replica> {
    const replica = await replicas.join()
    await confirm(replicas, replica, '/first')
    let puts = 0
    replicas.faultOf = (_, call) =>
      call !== 'put' ? undefined : ++puts <= 2 ? { failure: 'dropped' } : { requestMs: puts === 3 ? requestMs : 10 }
    const writes = Array.from({ length: 32 }, () => replica.coord.setData('/first', 'x'.repeat(128 * 1024 - 200)))
    await replicas.until(Promise.all([...writes, replica.coord.create('/last', 1)]))
    await replicas.waitFor(() => puts === 2)
    return replica
  }

  for (const requestMs of [10, 10_000])
    it(`keeps the last writes if an upload of the largest size was lost, and its repetition takes ${requestMs} ms`, async () => {
      await using replicas = new ArchivedReplicas()
      const replica = await loseLargestUpload(replicas, requestMs)
      await replicas.close(replica)
      assert.doesNotMatch(replica.warnings.join(), /closing with writes/)
      assert.ok(await has(replicas, await replicas.join(), '/last'))
    })

  it('does not duplicate the uploads of a backlog on a link of 400 KiB per second', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    await confirm(replicas, replica, '/first')
    let freeAt = 0
    replicas.faultOf = (_, call, name) => {
      if (call !== 'put') return undefined
      const kib = Number(name.split('.').at(-1))
      freeAt = Math.max(freeAt, replicas.now) + kib / 0.4
      return { requestMs: freeAt - replicas.now }
    }
    for (let count = 0; count < 32; count += 1)
      await replicas.until(replica.coord.setData('/first', 'x'.repeat(256 * 1024)))
    await expectKept(replicas, replica)
  })

  for (const [since, limitMs] of [
    ['its start', 200],
    ['a moment ago', 1500],
  ] as const)
    it(`does not hold up a healthy leader's follower that has had no access since ${since}`, async () => {
      await using replicas = new ArchivedReplicas()
      let isDenied = since === 'its start'
      replicas.faultOf = (process) => (isDenied && process === 'r2' ? { failure: 'rejected' } : undefined)
      const [, follower] = await replicas.three()
      await replicas.advance(2000)
      isDenied = true
      const startedAt = replicas.now
      await replicas.close(follower)
      assert.ok(replicas.now - startedAt < limitMs, `close() took ${replicas.now - startedAt} ms`)
    })

  it('holds off a successor while it repeats a lost upload', async () => {
    await using replicas = new ArchivedReplicas()
    const closing = (await loseLargestUpload(replicas, 10)).coord.close()
    await replicas.advance(200)
    const next = await replicas.join()
    await replicas.until(closing)
    assert.ok(await has(replicas, next, '/last'))
  })

  it('keeps the last writes if a listing was lost, and its repetition is slow', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    await confirm(replicas, replica, '/first')
    let isLost = false
    replicas.faultOf = (_, call) => {
      isLost ||= call === 'list'
      return { failure: 'dropped' }
    }
    await replicas.until(replica.coord.create('/last', 1))
    await replicas.waitFor(() => isLost)
    replicas.faultOf = (_, call) => (call === 'list' ? { replyMs: 5000 } : undefined)
    await replicas.close(replica)
    heal(replicas)
    assert.ok(await has(replicas, await replicas.join(), '/last'))
  })

  it('does not fill a pool of two connections with repeated listings', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    await confirm(replicas, replica, '/first')
    failPuts(replicas)
    await replicas.until(replica.coord.create('/last', 1))
    await replicas.waitFor(() => replica.warnings.length > 0)
    // As in PostgreSQL, an aborted query keeps its connection.
    let freeAt: readonly [number, number] = [0, 0]
    replicas.faultOf = (_, call) => {
      const endsAt = Math.max(replicas.now, Math.min(...freeAt)) + (call === 'list' ? 12_000 : 20)
      freeAt = [Math.max(...freeAt), endsAt]
      return { requestMs: endsAt - replicas.now }
    }
    await replicas.close(replica)
    heal(replicas)
    assert.ok(await has(replicas, await replicas.join(), '/last'))
  })

  it('gives up if it no longer leads and the store rejects only a part of its snapshot', async () => {
    await using replicas = new ArchivedReplicas()
    replicas.faultOf = (_, call, name) =>
      call === 'put' && name.includes('.head.') ? { failure: 'rejected' } : undefined
    const replica = await replicas.join()
    await replicas.until(replica.coord.create('/last', 1))
    replicas.cutFromLease(replica)
    await replicas.waitFor(() => replica.coord.member.role !== 'leader')
    await replicas.advance(2000)
    let isClosed = false
    void replica.coord.close({ timeoutMs: 1000 }).then(() => (isClosed = true))
    await replicas.advance(31_000)
    heal(replicas)
    assert.ok(isClosed)
    assert.match(replica.warnings.join(), /closing with writes that are not in the archive/)
  })

  for (const failure of ['rejected', 'dropped'] as const)
    it(`gives up with a warning within the manual's 30 s if every upload is ${failure}`, async () => {
      await using replicas = new ArchivedReplicas()
      const replica = await replicas.join()
      await confirm(replicas, replica, '/first')
      failPuts(replicas, failure)
      await replicas.until(replica.coord.create('/last', 1))
      let isClosed = false
      void replica.coord.close().then(() => (isClosed = true))
      await replicas.advance(30_000)
      assert.ok(isClosed)
      assert.match(replica.warnings.join(), /closing with writes that are not in the archive/)
    })

  it('uses its whole timeoutMs to outlast an outage', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    await confirm(replicas, replica, '/first')
    failPuts(replicas)
    await replicas.until(replica.coord.create('/last', 1))
    const closing = replica.coord.close({ timeoutMs: 90_000 })
    await replicas.advance(110_000)
    heal(replicas)
    await replicas.until(closing)
    assert.ok(await has(replicas, await replicas.join(), '/last'))
  })

  /** Makes each large upload take 12 s, and writes enough for four of them. */
  async function writeBacklog(replicas: ArchivedReplicas, { coord }: Replica): Promise<void> {
    replicas.faultOf = (_, call, name) =>
      call === 'put' && !name.includes('.head.') && Number(name.split('.').at(-1)) > 100
        ? { requestMs: 12_000 }
        : undefined
    for (let count = 0; count < 19; count += 1) await replicas.until(coord.setData('/first', 'x'.repeat(1e6)))
    await replicas.until(coord.create('/last', 1))
  }

  for (const size of [1, 3])
    it(`waits without a timeoutMs for as long as the uploads of ${size} closing replicas make progress`, async () => {
      await using replicas = new ArchivedReplicas()
      const all = size === 1 ? ([await replicas.join()] as const) : await replicas.three()
      await confirm(replicas, all[0], '/first')
      await writeBacklog(replicas, all[0])
      await replicas.close(...all)
      heal(replicas)
      const next = await replicas.join()
      assert.ok(await has(replicas, next, '/last'))
      assert.equal(next.coord.member.predecessor?.ending, 'closed')
    })

  it('stops waiting for progress when a second call sets a timeoutMs', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await replicas.join()
    await confirm(replicas, replica, '/first')
    await writeBacklog(replicas, replica)
    void replica.coord.close()
    await replicas.advance(5000)
    const deadline = replicas.now + 30_000
    await replicas.until(replica.coord.close({ timeoutMs: 0 }))
    assert.ok(replicas.now <= deadline)
  })

  it('does not count the repeated parts of a failing snapshot as progress', async () => {
    await using replicas = new ArchivedReplicas()
    replicas.faultOf = (_, call, name) => {
      if (call !== 'get' || !name.includes('.head.')) return undefined
      replicas.deleteObjects(() => true)
      return { failure: 'rejected' }
    }
    const replica = await replicas.join()
    await replicas.until(replica.coord.create('/last', 1))
    const deadline = replicas.now + 35_000
    await replicas.close(replica)
    assert.ok(replicas.now <= deadline)
    assert.match(replica.warnings.join(), /closing with writes that are not in the archive/)
  })

  for (const trouble of ['a hung store and lease', 'slow uploads', 'a second call'])
    it(`ends within timeoutMs plus 30 s with ${trouble}, and leaves the record open`, async () => {
      await using replicas = new ArchivedReplicas({ join: { replaceAfterMs: 30_000 } })
      const replica = await replicas.join()
      const { coord } = replica
      await confirm(replicas, replica, '/first')
      replicas.faultOf = () => (trouble === 'slow uploads' ? { requestMs: 10_000 } : { failure: 'dropped' })
      const writes = trouble === 'slow uploads' ? 20 : 1
      for (let count = 0; count < writes; count += 1) await replicas.until(coord.setData('/first', 'x'.repeat(1e6)))
      if (trouble === 'a hung store and lease') replicas.cutFromLease(replica)
      const rejected = assert.rejects(
        coord.durably(() => {}),
        { code: 'COORD_NOT_ARCHIVED', message: /close\(\).*timeoutMs/ },
      )
      if (trouble === 'a second call') void coord.close({ timeoutMs: 90_000 })
      const deadline = replicas.now + 31_000
      await replicas.until(Promise.all([coord.close({ timeoutMs: 1000 }), rejected]))
      assert.ok(replicas.now <= deadline)
      assert.match(replica.warnings.join(), /closing with writes that are not in the archive/)
      assert.equal(replicas.record.isClosed, undefined)
    })

  it('waits for durably calls, also of a namespace, but not for later ones', async () => {
    await using replicas = new ArchivedReplicas()
    const { coord } = await replicas.join()
    replicas.faultOf = () => ({ requestMs: 1000 })
    const calls = [coord, coord.namespace('/shop')].map((client, index) =>
      client.durably(() => coord.create(`/${index}`, 1).then(() => coord.create(`/${index}/child`, 1))),
    )
    const startedAt = replicas.now
    const closing = coord.close({ timeoutMs: 60_000 })
    void coord.durably(() => new Promise(() => {})).catch(() => {})
    await replicas.until(Promise.all([...calls, closing]))
    assert.ok(replicas.now - startedAt < 15_000)
  })

  it('keeps the process alive after unref()', async () => {
    await using replicas = new ArchivedReplicas()
    const { coord, machine } = await replicas.join()
    const refs: boolean[] = []
    machine.process.clock.setRef = (isHeld) => refs.push(isHeld)
    await replicas.until(coord.unref().close())
    assert.deepEqual(refs, [false, true, false])
  })

  it('deletes the objects of earlier short runs', async () => {
    await using replicas = new ArchivedReplicas()
    replicas.faultOf = (_, call) => (call === 'list' || call === 'delete' ? { requestMs: 150 } : undefined)
    for (let run = 0; run < 6; run += 1) await writeAndClose(replicas, `/${run}`)
    assert.equal(replicas.names.filter((name) => name.includes('.part.')).length, 1)
  })

  for (const failure of ['rejected', 'dropped'] as const)
    for (const order of ['012', '102', '120', '201'])
      it(`keeps the writes of a leader whose calls are ${failure}, if the replicas close in the order ${order}`, async () => {
        for (const delayMs of [0, 8000]) {
          await using replicas = new ArchivedReplicas()
          const all = await replicas.three()
          await confirm(replicas, all[0], '/first')
          replicas.faultOf = (process) => (process === all[0].name ? { failure } : undefined)
          await replicas.until(all[0].coord.create('/last', 1))
          await replicas.advance(delayMs)
          for (const index of order) await replicas.close(all[Number(index)] as Replica)
          assert.ok(await has(replicas, await replicas.join(), '/last'))
        }
      })

  it('keeps the writes of a leader that never had access, if the last replica with access closes', async () => {
    await using replicas = new ArchivedReplicas()
    const [healthy, second, third] = await replicas.three()
    await confirm(replicas, healthy, '/first')
    replicas.faultOf = (process) => (process === healthy.name ? undefined : { failure: 'rejected' })
    await replicas.until(healthy.coord.transferLeadership(third.name))
    await replicas.until(healthy.coord.create('/last', 1))
    await replicas.advance(3000)
    await replicas.close(healthy)
    replicas.crash(second, third)
    heal(replicas)
    assert.ok(await has(replicas, await replicas.join(), '/last'))
  })

  it('holds off a successor until a long upload has ended', async () => {
    await using replicas = new ArchivedReplicas()
    const old = await replicas.join()
    await confirm(replicas, old, '/first')
    replicas.faultOf = (_, call) => (call === 'put' ? { requestMs: 2800 } : undefined)
    for (let count = 0; count < 20; count += 1) await replicas.until(old.coord.setData('/first', 'x'.repeat(1e6)))
    await replicas.until(old.coord.create('/last', 1))
    const closing = old.coord.close()
    await replicas.advance(500)
    const next = await replicas.join()
    await replicas.until(closing)
    assert.ok(await has(replicas, next, '/last'))
  })
})
