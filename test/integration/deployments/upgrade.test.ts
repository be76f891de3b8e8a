/** A rolling upgrade from the previous release, with a partial rollback, while all processes write. */

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { featureLevel } from '../../../lib/core/features.ts'
import { encodeRecord } from '../../../lib/core/lease/record.ts'
import type { Coord } from '../../../lib/index.ts'
import { lastRelease } from '../../released/build.ts'
import { archiveOptions } from '../../released/file-archive.ts'
import { fileLease } from '../../released/file-lease.ts'
import type { Report } from '../../released/member.ts'
import { built } from '../../support/bundle.ts'
import { Children, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { until, World } from '../sockets/fixture.ts'

const program = await built('test/released/member.ts')

class Member {
  readonly #process: ChildProcess
  readonly reports: Report[] = []

  constructor(children: Children, args: readonly string[]) {
    this.#process = children.add(startProgram(program, args))
    this.#process.on('message', (message: Report) => this.reports.push(message))
  }

  async isReady(): Promise<void> {
    await until('the member joins', () => this.reports.some(({ ready }) => ready === true), 60_000)
  }

  /** Waits for writes that are acknowledged after this call. */
  async goesOn(): Promise<void> {
    const seen = this.reports.length
    const isNew = (kind: keyof Report): boolean => this.reports.slice(seen).some((each) => each[kind] !== undefined)
    await until('the member writes', () => (['own', 'shared', 'job'] as const).every(isNew), 60_000)
  }

  async end(): Promise<void> {
    const exit = once(this.#process, 'exit')
    this.#process.send('end')
    assert.deepEqual(await exit, [0, null])
  }
}

function assertConsistent(all: readonly Member[]): void {
  assert.deepEqual(
    all.flatMap(({ reports }) => reports.flatMap(({ failed }) => failed ?? [])),
    [],
  )
  const counted = all.flatMap(({ reports }) => reports.flatMap(({ shared }) => shared ?? [])).sort((a, b) => a - b)
  assert.deepEqual(
    counted,
    Array.from(counted, (_, index) => index + 1),
    'each number is counted once',
  )
  const held = all.flatMap(({ reports }) => reports.flatMap(({ heldMs }) => (heldMs === undefined ? [] : [heldMs])))
  held.sort(([one], [other]) => one - other)
  assert.ok(held.length > 0)
  assert.deepEqual(
    held.filter(([from], index) => from < (held[index - 1]?.[1] ?? 0)),
    [],
    'the lock has one holder',
  )
}

async function assertNoWriteIsLost(coord: Coord, all: readonly Member[]): Promise<void> {
  const own = all.flatMap(({ reports }) => reports.flatMap(({ own }) => own ?? []))
  await coord.sync()
  const found = new Set((await coord.getChildren('/own')).children.map((name) => `/own/${name}`))
  assert.deepEqual(
    own.filter((path) => !found.has(path)),
    [],
  )
}

describe('a rolling upgrade from the previous release under load', () => {
  it('loses no writes, fails no calls, and never grants a lock to two holders', async () => {
    await using world = new World()
    const ports = await freePorts(3)
    const folder = world.folder()
    await using children = new Children()
    const all: Member[] = []
    const start = (index: number, build: string): Member => {
      const name = `member-${index + 1}`
      const place = index === 1 ? 'thread' : 'process'
      const member = new Member(children, [build, name, `${ports[index]}`, ports.join(','), join(folder, name), place])
      all.push(member)
      return member
    }
    const members = ports.map((_, index) => start(index, lastRelease))
    await Promise.all(members.map((member) => member.isReady()))
    for (const [index, build] of [
      [0, 'current'],
      [0, lastRelease],
      [1, 'current'],
      [2, 'current'],
      [0, 'current'],
    ] as const) {
      await (members[index] as Member).end()
      const next = start(index, build)
      members[index] = next
      await next.isReady()
      for (const member of members) await member.goesOn()
    }
    for (const member of members.slice(1)) await member.end()
    assertConsistent(all)
    await children[Symbol.asyncDispose]()
    // Two stores form a quorum, so together they contain every acknowledged write.
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const [coord] = await Promise.all(
      [1, 2].map(async (index) => {
        const name = `member-${index + 1}`
        const storage = new FileStorage(join(folder, name))
        return world.join({ name, listen: { port: ports[index] as number }, peers, storage })
      }),
    )
    await assertNoWriteIsLost(coord as Coord, all)
  })

  // Replicas with an archive also use the lease, so the gate runs only that variant.
  for (const hasArchive of process.env['CI_FULL'] ? [false, true] : [true])
    it(`keeps the ensemble, its writes and its locks when replicas with ${hasArchive ? 'an archive' : 'a bootstrap lease'} are replaced`, async () => {
      await using world = new World()
      const archive = world.folder()
      const folder = world.folder()
      await using children = new Children()
      const all: Member[] = []
      const start = async (build: string): Promise<Member> => {
        const place = all.length % 3 === 1 && !hasArchive ? 'thread' : 'process'
        const member = new Member(children, [
          build,
          `replica-${all.length}`,
          '0',
          '',
          folder,
          place,
          ...(hasArchive ? [archive] : []),
        ])
        all.push(member)
        await member.isReady()
        return member
      }
      // A closed predecessor spares the first replica the wait for `replaceAfterMs`.
      const closed = { cluster: 'closed', epoch: 1, addresses: [], replaceAfterMs: 30_000, isClosed: true }
      await fileLease(folder).replace(undefined, encodeRecord(closed, 'first'), new AbortController().signal)
      const members = [await start(lastRelease), await start(lastRelease), await start(lastRelease)]
      // Each new replica starts before the oldest one stops, as in a Deployment. The second is a partial rollback.
      for (const build of ['current', lastRelease, 'current', 'current', 'current']) {
        members.push(await start(build))
        await members.shift()?.end()
        for (const member of members) await member.goesOn()
      }
      const options = {
        listen: { host: '127.0.0.1', port: 0 },
        bootstrap: fileLease(folder),
        ...(hasArchive ? archiveOptions(archive) : {}),
      }
      const coord = await world.join(options)
      await until('the feature level rises', () => coord.session.level === featureLevel)
      for (const member of members) await member.end()
      assertConsistent(all)
      assert.equal(coord.member.predecessor?.clusterId, closed.cluster)
      await assertNoWriteIsLost(coord, all)
      if (!hasArchive) return
      await coord.close()
      await assertNoWriteIsLost(await world.join(options), all)
    })
})
