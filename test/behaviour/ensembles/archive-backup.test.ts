import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { writeSnapshot } from '../../../lib/runtime/store/snapshot-file.ts'
import {
  ArchivedReplicas,
  confirm,
  expectRefusal,
  failPuts,
  has,
  heal,
  writeAndClose,
} from '../../support/archived-replicas.ts'
import type { Replica } from '../../support/replicas.ts'
import { TempFolder } from '../../support/temp-folder.ts'

/** Advances the virtual clock until the condition holds, but not while the replica reads the real file. */
async function waitFor(replicas: ArchivedReplicas, { coord }: Replica, condition: () => boolean): Promise<void> {
  for (const deadline = replicas.now + 100_000; !condition(); ) {
    const { reason } = coord.explain()
    assert.ok(replicas.now < deadline, reason)
    await (reason.includes('is reading the backup') ? setImmediate() : replicas.advance(10))
  }
}

describe('restoreFrom with an archive @slow', () => {
  let folder: TempFolder
  let restoreFrom: string
  let backup: { readonly zxid: bigint; readonly takenAt: number }

  async function restore(replicas: ArchivedReplicas): Promise<Replica> {
    const replica = await replicas.start({ restoreFrom })
    await waitFor(replicas, replica, () => replica.coord.state === 'connected')
    return replica
  }

  // The backup is from a clock that is a day ahead, so its zxid is above those of the tests' ensembles.
  before(async () => {
    folder = new TempFolder()
    restoreFrom = folder.at('backup')
    await using replicas = new ArchivedReplicas({ seed: 2 })
    await replicas.advance(86_400_000)
    const { coord, machine } = await replicas.join()
    await replicas.until(coord.create('/saved', 1))
    await replicas.until(coord.create('/ephemeral', 1, { mode: 'ephemeral' }))
    await replicas.until(coord.create('/ttl', 1, { mode: 'persistent-ttl', ttlMs: 60_000 }))
    const chunks: Buffer[] = []
    assert.ok(machine.member)
    const source = await machine.member.snapshotSource(undefined)
    backup = await writeSnapshot(async (chunk) => void chunks.push(chunk), source, undefined)
    writeFileSync(restoreFrom, Buffer.concat(chunks))
  })
  after(() => folder[Symbol.dispose]())

  it('starts from the file after the usual wait, with higher tokens and without sessions', async () => {
    await using replicas = new ArchivedReplicas()
    const replica = await restore(replicas)
    assert.ok(replicas.now >= 6000)
    assert.deepEqual(
      [await has(replicas, replica, '/saved'), await has(replicas, replica, '/ephemeral')],
      [true, false],
    )
    assert.ok((await replicas.until(replica.coord.lock('/lock'))).token > backup.zxid)
    assert.equal(replica.coord.member.predecessor?.backupTakenAt, backup.takenAt)
    assert.match(replica.warnings.join(), /^this ensemble started from the backup that was taken at/)
  })

  it('resumes the TTLs of an old backup', async () => {
    await using replicas = new ArchivedReplicas()
    await replicas.advance(7 * 86_400_000)
    const replica = await restore(replicas)
    await replicas.advance(50_000)
    assert.ok(await has(replicas, replica, '/ttl'))
    await replicas.advance(15_000)
    assert.equal(await has(replicas, replica, '/ttl'), false)
  })

  for (const ending of ['a clean stop', 'a crash', 'the loss of the lease record'])
    it(`does not restore again after ${ending}`, async () => {
      await using replicas = new ArchivedReplicas()
      const first = await restore(replicas)
      await replicas.until(first.coord.durably(() => first.coord.delete('/saved')))
      if (ending === 'a clean stop') await replicas.close(first)
      else replicas.crash(first)
      await replicas.advance(100)
      if (ending === 'the loss of the lease record') replicas.lease.set(undefined)
      const next = await restore(replicas)
      assert.deepEqual([await has(replicas, next, '/saved'), await has(replicas, next, '/ttl')], [false, true])
      assert.match(next.warnings.join(), /restoreFrom .* was ignored/)
    })

  it('needs the file only if it applies', async () => {
    await using replicas = new ArchivedReplicas()
    const missing = { restoreFrom: folder.at('missing') }
    const waiting = await replicas.start(missing)
    await waitFor(replicas, waiting, () => /restoreFrom failed.*ENOENT/.test(waiting.coord.explain().reason))
    const blank = await expectRefusal(replicas, /lists no ensemble/)
    replicas.crash(waiting, blank)
    await writeAndClose(replicas, '/a')
    for (let count = 0; count < 2; count += 1) assert.ok(await has(replicas, await replicas.join(missing), '/a'))
  })

  it('outbids a replica without the file that started earlier', async () => {
    await using replicas = new ArchivedReplicas()
    await replicas.start()
    await replicas.advance(4000)
    assert.ok(await has(replicas, await restore(replicas), '/saved'))
  })

  it('never starts empty after a crash between recording the ensemble and archiving it', async () => {
    const outcomes = new Set<string>()
    for (let delayMs = 0; delayMs <= 240; delayMs += 20) {
      await using replicas = new ArchivedReplicas()
      const first = await replicas.start({ restoreFrom })
      await waitFor(replicas, first, () => replicas.lease.text?.includes('"archive"') === true)
      await replicas.advance(delayMs)
      replicas.crash(first)
      const blank = await replicas.start()
      await replicas.advance(10_000)
      outcomes.add(blank.coord.member.role)
      if (blank.coord.member.role === 'looking') assert.match(blank.coord.explain().reason, /Set restoreFrom again/)
      assert.ok(await has(replicas, await restore(replicas), '/saved'))
    }
    assert.deepEqual([...outcomes], ['looking', 'leader'])
  })

  it('never replaces the unarchived data of a survivor', async () => {
    await using replicas = new ArchivedReplicas()
    failPuts(replicas)
    const [leader, survivor] = [await replicas.join(), await replicas.join({ restoreFrom })]
    await replicas.until(survivor.coord.create('/live', 1))
    replicas.crash(leader)
    heal(replicas)
    const next = await restore(replicas)
    assert.deepEqual([await has(replicas, next, '/live'), await has(replicas, next, '/saved')], [true, false])
  })

  const obstacles: Record<string, [prepare: (replicas: ArchivedReplicas) => void, reason: RegExp]> = {
    'the lease records data that is gone': [
      (replicas) => replicas.deleteObjects(() => true),
      /records data up to.*restoreFrom/,
    ],
    'only parts are left': [
      (replicas) => {
        replicas.deleteObjects((name) => !name.includes('.part.'))
        replicas.lease.set(undefined)
      },
      /needs an empty archive/,
    ],
    'the lease has forgotten the archive': [
      ({ lease }) => lease.set(JSON.stringify({ ...JSON.parse(lease.text ?? ''), format: 1, archive: undefined })),
      /needs an empty archive/,
    ],
    'the listing fails': [
      (replicas) => {
        replicas.faultOf = () => ({ failure: 'rejected' })
        replicas.lease.set(undefined)
      },
      /access denied/,
    ],
  }
  for (const [name, [prepare, reason]] of Object.entries(obstacles))
    it(`waits if ${name}`, async () => {
      await using replicas = new ArchivedReplicas()
      await writeAndClose(replicas, '/a')
      prepare(replicas)
      await expectRefusal(replicas, reason, { restoreFrom })
    })

  it('applies after a closed ensemble that had no archive', async () => {
    await using replicas = new ArchivedReplicas()
    replicas.objects = undefined
    await replicas.close(await replicas.join())
    replicas.objects = new Map()
    const replica = await restore(replicas)
    await confirm(replicas, replica, '/saved/child')
    assert.equal(replica.coord.member.predecessor?.keptZxid, backup.zxid)
  })
})
