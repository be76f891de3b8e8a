/** A rolling upgrade during which legacy and current processes submit and run jobs. */

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { Job } from '../../../lib/recipes/index.ts'
import { lastRelease, type Release, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { founders, until } from '../sockets/fixture.ts'

const current: Release = { FileStorage, joinEnsemble }

it('stored jobs survive a rolling upgrade: no job is lost or runs twice concurrently', async () => {
  const earlier = await released(lastRelease)
  using folder = new TempFolder()
  const options = founders(await freePorts(3))
  const running = new Set<number>()
  const done = new Map<number, string>()
  const work = async (value: number, by: string): Promise<string> => {
    assert.ok(!running.has(value), `${value} runs twice at a time`)
    running.add(value)
    await sleep(value % 10 === 0 ? 300 : 10)
    running.delete(value)
    done.set(value, by)
    return by
  }
  const start = async (index: number, release: Release): Promise<Coord<unknown>> => {
    const storage = new release.FileStorage(folder.at(String(index)))
    const coord = await release.joinEnsemble({ ...options[index], storage, valueEncoding: 'json' })
    const by = release === current ? 'current' : 'earlier'
    await coord.jobs<number>('mails').work((value) => work(value, by), { capacity: 3 })
    return coord
  }
  const coords = await Promise.all([0, 1, 2].map((index) => start(index, earlier)))
  const submitted: Job[] = []
  const submit = async (coord: Coord<unknown>, options_ = {}): Promise<void> => {
    submitted.push(await coord.jobs<number>('mails').submit(submitted.length, options_))
  }
  // These jobs stay delayed throughout the upgrade.
  const [first] = coords as [Coord<unknown>]
  for (let count = 0; count < 10; count += 1) await submit(first, { delayMs: 8_000 })
  for (let index = 0; index < coords.length; index += 1) {
    const others = coords.filter((_, other) => other !== index)
    const submitting = (async () => {
      for (let count = 0; count < 40; count += 1) await submit(others[count % 2] as Coord<unknown>)
    })()
    await coords[index]?.close()
    coords[index] = await start(index, current)
    await submitting
    const due = submitted.length
    await until('those that were submitted meanwhile are done', () => done.size >= due - 10)
  }
  await until('all are done', () => done.size === submitted.length)
  const [last] = coords as [Coord<unknown>]
  const before = submitted.length
  for (let count = 0; count < 20; count += 1) await submit(last)
  for (const job of submitted.slice(before)) assert.equal(await job.result(), 'current')
  await Promise.all(coords.map((coord) => coord.close()))
})

it('no job is lost or runs twice concurrently when a worker behind the gateway becomes the master and then disconnects', async () => {
  await using coord = await joinEnsemble({ valueEncoding: 'json' })
  await using server = await serveZooKeeper(coord, { port: 0 })
  const running = new Set<number>()
  const by = new Map<number, string>()
  const work = (name: string) => async (value: number) => {
    assert.ok(!running.has(value), `${value} runs twice at a time`)
    running.add(value)
    await sleep(20)
    running.delete(value)
    by.set(value, name)
  }
  const jobs = coord.jobs<number>('mails')
  await jobs.work(work('present'), { capacity: 2 })
  let count = 0
  const submitSome = async (): Promise<void> => {
    const submitted = Array.from({ length: 30 }, () => jobs.submit(count++))
    for (const job of await Promise.all(submitted)) await job.result()
  }
  await submitSome()
  const client = await connectZooKeeper(`127.0.0.1:${server.port}`, { valueEncoding: 'json' })
  await client.jobs<number>('mails').work(work('master'), { capacity: 2 })
  await until('it is the master', async () => (await coord.exists('/jobs/mails/masters'))?.numChildren === 1)
  await submitSome()
  assert.ok([...by.values()].includes('master'))
  await client.close()
  await submitSome()
  assert.equal(by.size, count)
})
