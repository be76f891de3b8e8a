/** Complete upgrades with `compatibleWith`, which are rolled back to the previous release without losing a write. */
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import { encodeRecord } from '../../../lib/core/lease/record.ts'
import { type Coord, type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { lastRelease, type Release, released } from '../../released/build.ts'
import { replicaOptions } from '../../released/file-archive.ts'
import { freePorts } from '../../support/free-ports.ts'
import { runCli } from '../adapters/run-cli.ts'
import { addressAt, leaderOf, until, World } from '../sockets/fixture.ts'

const current: Release = { FileStorage, joinEnsemble }

const previous = await released(lastRelease)
const held: Release = {
  FileStorage,
  joinEnsemble: ((options: JoinOptions) =>
    joinEnsemble({ ...options, compatibleWith: lastRelease })) as typeof joinEnsemble,
}

/** Members with stores that restart on any release, and the nodes that they have written. */
class Members implements AsyncDisposable {
  readonly coords: Coord[] = []
  readonly #world = new World()
  readonly #folder = this.#world.folder()
  readonly #written: string[] = []
  readonly #ports: readonly number[]
  readonly #founders: number

  constructor(ports: readonly number[], founders = ports.length) {
    this.#ports = ports
    this.#founders = founders
  }

  /** Restarts members together. A member that could not read its store would return with a new id. */
  async restart(release: Release, ...indexes: number[]): Promise<void> {
    const ids = indexes.map((index) => this.coords[index]?.member.id)
    await Promise.all(indexes.map(async (index) => this.coords[index]?.close()))
    await Promise.all(
      indexes.map(async (index, position) => {
        const coord = await release.joinEnsemble({
          name: `m${index}`,
          listen: { port: this.#ports[index] as number },
          peers: this.#ports.slice(0, this.#founders).map(addressAt),
          role: index < this.#founders ? 'auto' : 'observer',
          storage: new release.FileStorage(join(this.#folder, `${index}`)),
        })
        this.coords[index] = coord
        assert.equal(coord.member.id, ids[position] ?? coord.member.id)
        assert.equal(coord.explain().damage, undefined)
        const mode = 'persistent-sequential'
        this.#written.push(await coord.create('/written/n-', undefined, { mode, parents: true }))
      }),
    )
  }

  /** Writes until every store has a new checkpoint, which includes a session with a lock, a job and a key. */
  async checkpoint(): Promise<void> {
    const [coord] = this.coords as [Coord]
    const checkpoints = (index: number) =>
      readdirSync(join(this.#folder, `${index}`)).filter((name) => /^checkpoint-\d+$/.test(name))
    const before = this.coords.map((_, index) => checkpoints(index))
    await using _lock = await coord.lock('/lock')
    await coord.jobs('jobs').submit(new Uint8Array(1))
    await coord.keyValue('store').set('key', new Uint8Array(1))
    for (let count = 0; count <= defaultLimits.checkpointEntries; count += 1000)
      await Promise.all(Array.from({ length: 1000 }, () => coord.setData('/written', undefined)))
    await until('every store has a checkpoint', () =>
      before.every((old, index) => checkpoints(index).some((name) => !old.includes(name))),
    )
  }

  async assertComplete(): Promise<void> {
    for (const coord of this.coords) {
      await coord.sync()
      const { children } = await coord.getChildren('/written')
      assert.deepEqual(children.map((name) => `/written/${name}`).sort(), this.#written.toSorted())
    }
  }

  async levelLine(): Promise<string | undefined> {
    const { text } = await runCli(['status', '--peers', addressAt(this.#ports[0] as number)], {}, false)
    return /^feature level.*/m.exec(text)?.[0]
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.coords.map((coord) => coord.close({ timeoutMs: 200 })))
    await this.#world[Symbol.asyncDispose]()
  }
}

describe(`an upgrade from ${lastRelease} with compatibleWith`, () => {
  it('is rolled back member by member, and raises the level once the option is removed', async () => {
    await using members = new Members(await freePorts(3))
    await members.restart(previous, 0, 1, 2)
    for (const index of [0, 1, 2]) await members.restart(held, index)
    await members.checkpoint()
    assert.match((await members.levelLine()) ?? '', /^feature level 12 of 13, held back by m., m., m. \(compatibleWith/)
    for (const index of [0, 1, 2]) await members.restart(previous, index)
    await members.assertComplete()
    for (const release of [held, current]) for (const index of [0, 1, 2]) await members.restart(release, index)
    await until('the level rises', () => members.coords.every(({ session }) => session.level === featureLevel))
    assert.equal(await members.levelLine(), undefined)
    await members.assertComplete()
  })

  for (const indexes of [[0], [0, 1, 2]])
    it(`is rolled back offline, if the new release has created the stores of ${indexes.length} voters`, async () => {
      await using members = new Members(await freePorts(indexes.length))
      await members.restart(held, ...indexes)
      await members.checkpoint()
      await members.restart(previous, ...indexes)
      await members.assertComplete()
    })

  it('is rolled back from an archive after all replicas have stopped', async () => {
    await using world = new World()
    const options = replicaOptions(world.folder())
    // A closed predecessor spares the first replica the wait for `replaceAfterMs`.
    const closed = { cluster: 'closed', epoch: 1, addresses: [], replaceAfterMs: 6000, isClosed: true }
    await options.bootstrap?.replace(undefined, encodeRecord(closed, 'first'), new AbortController().signal)
    for (const [index, release] of [previous, held, held, previous].entries()) {
      await using coord = await release.joinEnsemble(options)
      assert.equal(await coord.counter('/starts').add(1), index + 1)
    }
  })

  it('is rolled back in a share directory, even if only a process that is not the host has the option', async () => {
    await using world = new World()
    const options = { share: join(world.folder(), 'coord') }
    const first = await previous.joinEnsemble(options)
    await using host = await current.joinEnsemble(options)
    await first.close()
    await host.create('/first')
    await (async () => {
      await using guest = await held.joinEnsemble(options)
      // A new host waits 5 s for other processes before it allows a higher level.
      await sleep(7500)
      await guest.create('/second')
      await host.close()
    })()
    await using last = await previous.joinEnsemble(options)
    await using guest = await held.joinEnsemble(options)
    assert.notEqual(await last.exists('/first'), undefined)
    assert.notEqual(await guest.exists('/second'), undefined)
  })
})

describe('an upgrade of the voters', () => {
  it('lets an observer of the previous release restart, and names it in the status', async () => {
    await using members = new Members(await freePorts(4), 3)
    await members.restart(previous, 0, 1, 2, 3)
    for (const index of [0, 1]) await members.restart(current, index)
    await members.coords[2]?.transferLeadership('m2')
    await until('the previous release leads', () => leaderOf(members.coords) === members.coords[2])
    assert.match(
      (await members.levelLine()) ?? '',
      /^feature level 12 of 13, held back by m2, m3 \(an earlier release\)$/,
    )
    await members.restart(current, 2)
    assert.equal(await members.levelLine(), 'feature level 12 of 13, held back by m3 (an earlier release)')
    await members.coords[3]?.close()
    await sleep(1000)
    assert.equal(await members.levelLine(), 'feature level 12 of 13, held back by m3 (not connected)')
    await members.restart(previous, 3)
    await members.assertComplete()
  })
})
