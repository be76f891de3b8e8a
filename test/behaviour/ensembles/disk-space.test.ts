/** Members whose volumes are too small for their data or for a checkpoint. */

import assert from 'node:assert/strict'
import { GuardedStorage } from '../../../adapters/storage-shared/guarded-storage.ts'
import { digestId, joinEnsemble } from '../../../lib/index.ts'
import type { LogRecord, StorageChange } from '../../../lib/ports/storage.ts'
import { sleep } from '../../../lib/system/sleep.ts'
import { TestEnsemble } from '../../../lib/testing/test-ensemble.ts'

const MiB = 2 ** 20
const commit = Reflect.get(GuardedStorage.prototype, 'commit')
const measureSpace = Reflect.get(GuardedStorage.prototype, 'measureSpace')
const limits = { checkpointEntries: 20, checkpointShare: 0 }

/** Gives the stores these free bytes, in the order in which they open. */
function setFreeBytes(free: readonly number[]): void {
  const stores = new Set<object>()
  GuardedStorage.prototype.measureSpace = async function () {
    return { freeBytes: free[[...stores.add(this)].indexOf(this)] ?? 0, usedBytes: 0, logReserveBytes: 1000 }
  }
}

function onCommit(listener: (change: StorageChange) => void): void {
  GuardedStorage.prototype.commit = function (change) {
    listener(change)
    return commit.call(this, change)
  }
}

/** Gives each store a volume of this size, and returns the most that any store has used. */
function simulateVolumes(capacity: number): { bytes: number } {
  const peak = { bytes: 0 }
  const volumes = new Map<object, { checkpoint: number; staged: number; log: LogRecord[] }>()
  const usedBy = (store: object): number => {
    const { checkpoint = 0, staged = 0, log = [] } = volumes.get(store) ?? {}
    return log.reduce((sum, { bytes }) => sum + bytes.length, checkpoint + staged)
  }
  GuardedStorage.prototype.measureSpace = async function () {
    return { freeBytes: capacity - usedBy(this), usedBytes: usedBy(this), logReserveBytes: capacity / 5 }
  }
  GuardedStorage.prototype.commit = function (change) {
    const { stage, append = [], truncateAfter, purgeThrough = 0n } = change
    const volume = volumes.get(this) ?? { checkpoint: 0, staged: 0, log: [] }
    volumes.set(this, volume)
    if (stage?.from === 0) volume.staged = 0
    for (const { length } of stage?.chunks ?? []) volume.staged += length
    const kept = volume.log.filter(({ last }) => last > purgeThrough && last <= (truncateAfter ?? last))
    volume.log.push(...append)
    peak.bytes = Math.max(peak.bytes, usedBy(this))
    volume.log = [...kept, ...append]
    if (change.checkpoint !== undefined) Object.assign(volume, { checkpoint: volume.staged, staged: 0 })
    return commit.call(this, change)
  }
  return peak
}

describe('a shortage of disk space @slow', () => {
  afterEach(() => Object.assign(GuardedStorage.prototype, { commit, measureSpace }))

  it('rejects growth only while a majority is short', async () => {
    const free = [MiB, 100 * MiB, 100 * MiB]
    setFreeBytes(free)
    await using ensemble = await TestEnsemble.create<3, unknown>({ size: 3, durable: true })
    const [coord] = ensemble.coords
    const resize = async (bytes: number): Promise<void> => {
      free[1] = bytes
      // A volume with enough room is measured only after a write.
      await ensemble.advance(1000)
      await ensemble.until(coord.setData('/b', undefined))
      await ensemble.advance(100)
    }
    await ensemble.until(coord.create('/a', new Uint8Array(600_000)).then(() => coord.create('/b')))
    await resize(MiB)
    await ensemble.until(assert.rejects(coord.create('/c'), /the disk space of member/))
    const usages = ensemble.coords.map(({ measurements }) => measurements.read())
    assert.deepEqual(
      usages.flatMap(({ disk }) => disk?.rejects ?? []),
      ['growth', 'growth'],
    )
    assert.ok(usages.every(({ disk, memory }) => (disk?.usedBytes ?? 0) > 600_000 && memory?.rejects === undefined))
    await resize(100 * MiB)
    await ensemble.until(coord.create('/c'))
  })

  for (const [outcome, leftBytes] of [
    ['abandons', MiB],
    ['finishes', 50 * MiB],
  ] as const)
    it(`${outcome} the running checkpoint of a store that compacts if another program leaves ${leftBytes} bytes`, async () => {
      let freeBytes = 1000 * MiB
      GuardedStorage.prototype.measureSpace = async () => ({
        freeBytes,
        usedBytes: 0,
        logReserveBytes: 1000,
        headroomBytes: 1000,
      })
      await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true }, { limits })
      const [coord] = ensemble.coords
      const events: string[] = []
      GuardedStorage.prototype.commit = async function (change) {
        if (change.checkpoint !== undefined) events.push('finished')
        if (change.stage?.from === 0 && events.push('begun') === 1) {
          freeBytes = leftBytes
          await sleep(coord.hosting.clock, 200)
        }
        return commit.call(this, change)
      }
      for (let node = 0; node < 6; node++) await ensemble.until(coord.create(`/${node}`, new Uint8Array(600_000)))
      while (events.length === 0) await ensemble.until(coord.setData('/0', undefined))
      await ensemble.advance(3000)
      assert.deepEqual(events, outcome === 'abandons' ? ['begun'] : ['begun', 'finished'])
      freeBytes = 1000 * MiB
      await ensemble.advance(20_000)
      assert.equal(events.at(-1), 'finished')
    })

  it('accepts the first write after space has returned', async () => {
    const free = [MiB]
    setFreeBytes(free)
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true })
    const [coord] = ensemble.coords
    await ensemble.until(coord.create('/a', new Uint8Array(600_000)))
    await ensemble.until(assert.rejects(coord.create('/b'), /the disk space of member/))
    await ensemble.advance(60_000)
    free[0] = 100 * MiB
    await ensemble.advance(2000)
    await ensemble.until(coord.create('/b'))
  })

  it('accepts jobs for as long as two checkpoints fit', async () => {
    setFreeBytes([4 * MiB])
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true })
    const submit = async (count: number): Promise<void> => {
      for (let job = 0; job < count; job++) await ensemble.coords[0].jobs('mails').submit(new Uint8Array(20_000))
    }
    await ensemble.until(submit(101))
    await ensemble.until(assert.rejects(submit(4), /the disk space of member/))
  })

  const backlogs = [
    { title: 'at the budget', count: 100, bytes: 20_000, capacity: 50 },
    { title: 'whose assignments exceed the budget', count: 200, bytes: 8000, capacity: 100 },
    { title: 'of small jobs that all run at once', count: 150, bytes: 400, capacity: Infinity, free: MiB / 8 },
    { title: 'whose last job has overshot the budget', count: 3, bytes: 800_000, capacity: 1 },
    { title: 'after the volume has shrunk', count: 80, bytes: 20_000, capacity: 1, free: 2 * MiB },
    { title: 'that opens above the budget', count: 80, bytes: 20_000, capacity: 50, free: 2 * MiB, restarts: true },
  ]
  for (const { title, count, bytes, capacity, free = 4 * MiB, restarts } of backlogs)
    it(`drains a backlog ${title}`, async () => {
      const volumes = [4 * MiB]
      setFreeBytes(volumes)
      await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true })
      let [coord] = ensemble.coords
      for (let job = 0; job < count; job++) await ensemble.until(coord.jobs('mails').submit(new Uint8Array(bytes)))
      volumes[0] = volumes[1] = free
      await ensemble.advance(2000)
      if (restarts === true) {
        ensemble.crash(coord)
        coord = await ensemble.restart(coord)
      }
      let runs = 0
      await ensemble.until(coord.jobs('mails').work((_, run) => ++runs && coord.claim(run.id), { capacity }))
      await ensemble.advance(60_000)
      assert.equal((await ensemble.until(coord.exists('/claims')))?.numChildren, count)
      // Only the jobs that are running at the first rejection may run again.
      assert.ok(runs <= count + Math.min(count, capacity), `${runs} runs`)
    })

  const aclOf = (length: number) => [
    { scheme: 'ip', id: '10.0.0.1', permissions: 'r' },
    ...Array.from({ length }, (_, n) => ({ scheme: 'digest', id: digestId(`app${n}`, 'pw'), permissions: 'cdrwa' })),
  ]

  it('keeps room for the checkpoint of a protected queue, and rejects an ACL that would multiply it', async () => {
    const peak = simulateVolumes(8 * MiB)
    await using ensemble = await TestEnsemble.create({ size: 1, durable: true, valueEncoding: 'json' })
    const [coord] = ensemble.coords
    await ensemble.until(coord.addAuth('digest', 'app0:pw'))
    await ensemble.until(coord.create('/shop', undefined, { acl: aclOf(1) }))
    const mails = coord.namespace('/shop').jobs('mails')
    const submit = () => ensemble.until(Promise.all(Array.from({ length: 500 }, () => mails.submit(1))))
    for (let round = 0; round < 4; round += 1) await submit()
    await assert.rejects(ensemble.until(coord.setAcl('/shop', aclOf(100))), { code: 'COORD_QUOTA_EXCEEDED' })
    await ensemble.until(coord.setAcl('/shop', aclOf(15)))
    await ensemble.until(coord.create('/state', 'x'.repeat(20_000)))
    await assert.rejects(
      async () => {
        for (;;) await submit()
      },
      { code: 'COORD_QUOTA_EXCEEDED' },
    )
    for (let n = 0; n < 400; n += 1) await ensemble.until(coord.setData('/state', `${n % 10}`.repeat(20_000)))
    assert.ok(peak.bytes <= 8 * MiB, `${peak.bytes} bytes`)
  })

  it('stops handlers that grow without limit at the end of the reserve', async () => {
    setFreeBytes([4 * MiB])
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true })
    const [coord] = ensemble.coords
    let written = 0
    const grow = async (): Promise<void> => {
      for (; written < 3 * MiB; written += 10_000) await coord.create(`/${written}`, new Uint8Array(10_000))
    }
    await ensemble.until(coord.jobs('crawl').submit(new Uint8Array(1)))
    await ensemble.until(coord.jobs('crawl').work(grow))
    await ensemble.advance(300_000)
    assert.ok(written > 2 * MiB && written < 2.06 * MiB, `${written} bytes`)
  })

  it('rejects nothing with memoryBudget: Infinity', async () => {
    setFreeBytes([MiB])
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true, memoryBudget: Infinity })
    const [coord] = ensemble.coords
    await ensemble.until(coord.create('/a', new Uint8Array(600_000)))
    assert.equal(await ensemble.until(coord.create('/b')), '/b')
  })

  it('keeps the memory budget with diskBudget: Infinity', async () => {
    setFreeBytes([MiB])
    const options = { size: 1, durable: true, memoryBudget: MiB, diskBudget: Infinity } as const
    await using ensemble = await TestEnsemble.create<1, unknown>(options)
    const [coord] = ensemble.coords
    for (const path of ['/a', '/b']) await ensemble.until(coord.create(path, new Uint8Array(600_000)))
    await ensemble.until(assert.rejects(coord.create('/c'), /the memoryBudget of member.*embedded-coord du/))
    await assert.rejects(joinEnsemble({ diskBudget: MiB }), /^RangeError: diskBudget must be Infinity/)
  })

  it('postpones a checkpoint that does not fit until data is deleted', async () => {
    setFreeBytes([MiB / 2])
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true }, { limits })
    const [coord] = ensemble.coords
    const warnings: string[] = []
    coord.member.on('warning', (message) => warnings.push(message))
    await ensemble.until(coord.create('/a', new Uint8Array(600_000)))
    await ensemble.advance(1000)
    let checkpoints = 0
    onCommit(({ checkpoint }) => (checkpoints += Number(checkpoint !== undefined)))
    for (let call = 0; call < 30; call++) await ensemble.until(coord.withLock('/lock', () => {}))
    await ensemble.advance(20_000)
    assert.deepEqual([checkpoints, warnings.filter((text) => text.includes('does not fit')).length], [0, 1])
    await ensemble.until(coord.delete('/a'))
    await ensemble.advance(20_000)
    assert.ok(checkpoints > 0)
  })

  it('starts no checkpoint that cannot fit while the log takes the remaining space', async () => {
    const free = [100 * MiB]
    setFreeBytes(free)
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true }, { limits })
    const [coord] = ensemble.coords
    coord.member.on('warning', () => {})
    await ensemble.until(
      coord.create('/a', new Uint8Array(900_000)).then(() => coord.create('/b', new Uint8Array(5000))),
    )
    let [left, stages] = [400_000, 0]
    onCommit(({ stage, append = [] }) => {
      stages += Number(stage !== undefined)
      for (const { bytes } of append) left -= bytes.length
      free[0] = left
    })
    await ensemble.advance(1000)
    while (left > 50_000)
      await ensemble.until(coord.setData('/b', new Uint8Array(5000)).then(() => ensemble.sleep(1000)))
    assert.equal(stages, 0)
  })

  it('tries a postponed checkpoint once the log has outgrown the reported space', async () => {
    setFreeBytes([50_000])
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true })
    const [coord] = ensemble.coords
    coord.member.on('warning', () => {})
    await ensemble.until(coord.create('/a', new Uint8Array(100_000)))
    await ensemble.advance(1000)
    let checkpoints = 0
    onCommit(({ checkpoint }) => (checkpoints += Number(checkpoint !== undefined)))
    for (let write = 0; write < 5; write++) await ensemble.until(coord.setData('/a', new Uint8Array(100_000)))
    assert.ok(checkpoints > 0)
  })

  for (const size of [1, 3])
    it(`keeps room for the checkpoints of ${size} members during a burst of overwrites and a catch-up`, async () => {
      const peak = simulateVolumes(4 * MiB)
      await using ensemble = await TestEnsemble.create<number, unknown>({ size, durable: true })
      const coord = ensemble.coords.find(({ member }) => member.role === 'leader') ?? assert.fail()
      const lagging = ensemble.coords.find((other) => other !== coord)
      for (const { member } of ensemble.coords) member.on('warning', () => {})
      const value = new Uint8Array(50_000)
      for (let index = 0; index < 30; index++) await ensemble.until(coord.create(`/${index}`, value))
      if (lagging !== undefined)
        ensemble.partition(
          [lagging],
          ensemble.coords.filter((other) => other !== lagging),
        )
      await ensemble.advance(3000)
      await ensemble.until(
        Promise.all(Array.from({ length: 90 }, (_, index) => coord.setData(`/${index % 30}`, value))),
      )
      ensemble.heal()
      await ensemble.advance(3000)
      assert.equal((await ensemble.until((lagging ?? coord).exists('/29')))?.version, 3)
      assert.ok(peak.bytes <= 4 * MiB, `${peak.bytes} bytes`)
    })

  it('backs off after failed checkpoints, keeps every write, and retries when idle', async () => {
    await using ensemble = await TestEnsemble.create<1, unknown>({ size: 1, durable: true }, { limits })
    const [coord] = ensemble.coords
    coord.member.on('warning', () => {})
    let [failures, checkpoints] = [0, 0]
    onCommit(({ stage }) => stage !== undefined && ++failures && ensemble.failNextCommit(coord))
    for (let write = 0; write < 120; write++)
      await ensemble.until(coord.setData('/', undefined)).then(() => ensemble.advance(500))
    assert.ok(failures > 1 && failures <= 5, `${failures} failures`)
    onCommit(({ checkpoint }) => (checkpoints += Number(checkpoint !== undefined)))
    await ensemble.advance(90_000)
    assert.equal(checkpoints, 1)
    ensemble.crash(coord, { loseUnsynced: true })
    const restarted = await ensemble.restart(coord)
    assert.equal((await ensemble.until(restarted.getData('/'))).stat.version, 120)
  })
})
