import assert from 'node:assert/strict'
import { ArchivedReplicas, confirm, expectRefusal, has, writeAndClose } from '../../support/archived-replicas.ts'
import type { Replica } from '../../support/replicas.ts'

const namesOf = (replicas: ArchivedReplicas, kind: string): string[] =>
  replicas.names.filter((name) => name.includes(`.${kind}.`))
const damage = (replicas: ArchivedReplicas, kind: string, index = -1): void =>
  void replicas.objects?.set(namesOf(replicas, kind).at(index) as string, new Uint8Array(9))

async function writeTwoSnapshots(replicas: ArchivedReplicas): Promise<Replica> {
  const replica = await replicas.join()
  await confirm(replicas, replica, '/big')
  while (namesOf(replicas, 'head').length < 2)
    await replicas.until(replica.coord.durably(() => replica.coord.setData('/big', 'x'.repeat(1e6))))
  await confirm(replicas, replica, '/last')
  return replica
}

describe('a damaged archive @slow', () => {
  for (const kind of ['part', 'head'])
    it(`is restored from the older snapshot if the newest has a damaged ${kind}`, async () => {
      await using replicas = new ArchivedReplicas()
      await replicas.close(await writeTwoSnapshots(replicas))
      damage(replicas, kind)
      const next = await replicas.join()
      assert.ok(await has(replicas, next, '/last'))
      assert.match(next.warnings.join(), /is damaged. All data was restored/)
    })

  it('is not restored from an older snapshot whose log ends earlier', async () => {
    await using replicas = new ArchivedReplicas({ join: { replaceAfterMs: 20_000 } })
    replicas.crash(await writeTwoSnapshots(replicas))
    damage(replicas, 'part')
    replicas.objects?.delete(namesOf(replicas, 'log').at(-5) as string)
    const next = await replicas.start()
    await replicas.advance(40_000)
    assert.match(next.coord.explain().reason, /is damaged/)
  })

  it('gets a new snapshot from a leader that finds a damaged head', async () => {
    await using replicas = new ArchivedReplicas()
    const [old, next] = [await replicas.join(), await replicas.join()]
    await confirm(replicas, old, '/a')
    damage(replicas, 'head')
    await replicas.close(old)
    await confirm(replicas, next, '/b')
    replicas.crash(next)
    assert.ok(await has(replicas, await replicas.join(), '/b'))
  })

  for (const hasRecord of [true, false])
    it(`restarts ${hasRecord ? 'with' : 'without'} its record if an unused series is damaged`, async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/old')
      replicas.lease.set(undefined)
      await writeAndClose(replicas, '/new')
      damage(replicas, 'head', 0)
      if (!hasRecord) replicas.lease.set(undefined)
      assert.ok(await has(replicas, await replicas.join(), '/new'))
    })

  describe('without a lease record', () => {
    for (const kind of ['part', 'head'])
      for (const series of [1, 2])
        it(`starts only once the newest snapshot's missing ${kind} is put back (${series} series)`, async () => {
          await using replicas = new ArchivedReplicas()
          for (let count = 1; count <= series; count += 1) {
            await writeAndClose(replicas, `/${count}`)
            replicas.lease.set(undefined)
          }
          const name = namesOf(replicas, kind).at(-1) as string
          const bytes = replicas.objects?.get(name) as Uint8Array
          replicas.objects?.delete(name)
          const next = await expectRefusal(replicas, new RegExp(`${kind}.* is missing. Put the missing objects back`))
          replicas.objects?.set(name, bytes)
          await replicas.until(next.coord.ready())
          assert.ok(await has(replicas, next, `/${series}`))
        })

    it('warns that it starts empty if only parts are left', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      replicas.deleteObjects((name) => !name.includes('.part.'))
      replicas.lease.set(undefined)
      assert.match((await replicas.join()).warnings.join(), /head of its snapshot is missing.*starts empty/)
    })

    it('warns before it copies a series that is still growing', async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      const name = namesOf(replicas, 'log').at(-1) as string
      const bytes = replicas.objects?.get(name) as Uint8Array
      replicas.objects?.delete(name)
      replicas.lease.set(undefined)
      const { coord, warnings } = await replicas.start({ replaceAfterMs: 30_000 })
      await replicas.advance(12_000)
      assert.equal(warnings.length, 0)
      replicas.objects?.set(name, bytes)
      await replicas.advance(7000)
      assert.match(warnings.join(), /still growing, so another service or lease/)
      assert.match(coord.explain().reason, /still growing/)
      assert.equal(coord.member.role, 'looking')
    })
  })

  for (const hasRecord of [true, false])
    it(`reports a gap ${hasRecord ? 'beyond the mark' : 'without a lease record'}`, async () => {
      await using replicas = new ArchivedReplicas({ join: { replaceAfterMs: 20_000 } })
      const old = await replicas.join()
      for (const path of ['/a', '/b', '/c']) await confirm(replicas, old, path)
      replicas.crash(old)
      replicas.objects?.delete(namesOf(replicas, 'log').at(-2) as string)
      if (!hasRecord) replicas.lease.set(undefined)
      const { warnings } = await replicas.join()
      await replicas.advance(3000)
      assert.match(warnings.join(), /the log segment after zxid \S+ is missing.*starts without the writes after/)
      assert.doesNotMatch(warnings.join(), /Delete those objects/)
    })
})
