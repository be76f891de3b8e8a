/** A member that fills and drains job queues on request. Its arguments are its options as JSON, and its directory. */
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'

const [options = '{}', directory = ''] = process.argv.slice(2)
// Imitates a container's memory limit, from which the default budget is derived.
const { MEMORY_LIMIT: limit } = process.env
if (limit !== undefined) process.constrainedMemory = () => Number(limit)
const coord = await joinEnsemble({
  ...(JSON.parse(options) as JoinOptions),
  storage: new FileStorage(directory),
  valueEncoding: 'utf8',
  waitFor: 'start',
  sessionTimeoutMs: 120_000,
  requestTimeoutMs: 120_000,
  timing: { pingIntervalMs: 2000, syncLimitMs: 30_000 },
})
const phases = new Set<string>()
coord.member.on('progress', ({ phase }) => phases.add(phase)).on('warning', () => {})
const jobs = coord.jobs<string>('mails')

const commands = {
  /** Resolves with the numbers of the acknowledged jobs. */
  async fill(): Promise<number[]> {
    const accepted: number[] = []
    for (let next = 0; accepted.length === next; ) {
      const submit = (number: number) =>
        jobs.submit(`${number}`.padEnd(600)).then(
          () => accepted.push(number),
          ({ message }) => assert.match(message, /memoryBudget/),
        )
      await Promise.all(Array.from({ length: 500 }, () => submit(next++)))
    }
    return accepted
  },
  /** Creates nodes whose values lie outside the heap. Once one is rejected, makes room for `overwrite`. */
  async fillWithValues(): Promise<number> {
    let count = 0
    const createAll = async (): Promise<never> => {
      for (;;) await coord.create(`/value-${count++}`, 'x'.repeat(50_000))
    }
    await Promise.all(Array.from({ length: 8 }, () => assert.rejects(createAll(), { code: 'COORD_QUOTA_EXCEEDED' })))
    for (let index = 0; index < 40; index++) await coord.delete(`/value-${index}`)
    return count
  },
  /** Submits workflows that sleep, between reads. Resolves with their number once one is rejected. */
  async fillWithWorkflows(): Promise<number> {
    await coord.create('/page', 'x'.repeat(4000))
    await jobs.work((_, run) => run.sleep('time for returns', 30 * 86_400_000), { capacity: 50 })
    let count = 0
    const submitAll = async (): Promise<never> => {
      for (; ; count++) {
        await coord.multiRead([1, 2].map(() => ({ type: 'getData', path: '/page' }) as const))
        await jobs.submit('x'.repeat(100))
      }
    }
    await Promise.all(Array.from({ length: 4 }, () => assert.rejects(submitAll(), { code: 'COORD_QUOTA_EXCEEDED' })))
    return count
  },
  /** Writes more than the log's tail holds. */
  async overwrite(): Promise<void> {
    await coord.create('/page', '', { mode: 'ephemeral' })
    for (let write = 0; write < 20; write++) await coord.setData('/page', 'x'.repeat(1_000_000))
  },
  async countByListing(): Promise<number> {
    await coord.sync()
    return (await coord.getChildren('/jobs/mails/items')).children.length
  },
  async phases(): Promise<string[]> {
    await coord.withLock('/lock', () => {})
    return [...phases]
  },
  async drain(): Promise<number[]> {
    const done = new Set<number>()
    await jobs.work((value) => void done.add(Number(value)), { capacity: 500 })
    while (((await coord.exists('/jobs/mails/items'))?.numChildren ?? 0) > 0) await sleep(100)
    await jobs.submit('', { delayMs: 60_000 })
    return [...done]
  },
  async deleteMany(): Promise<number> {
    await coord.create('/many')
    let next = 0
    const create = () => ({ type: 'create', path: `/many/node-${next++}` }) as const
    const fillBudget = async (): Promise<never> => {
      for (;;) await coord.multi(Array.from({ length: 500 }, create))
    }
    await assert.rejects(fillBudget, { code: 'COORD_QUOTA_EXCEEDED' })
    assert.ok(next > 280_000, `the budget has room for only ${next} znodes`)
    await coord.delete('/many', { recursive: true })
    return coord.measurements.read().znodes
  },
  /** Leaves out the pages of mapped files, mostly the Node.js binary, because a container reclaims them. */
  async peakBytes(): Promise<number> {
    const status = await readFile('/proc/self/status', 'utf8').catch(() => '')
    const kBOf = (field: string, otherwise: number): number =>
      Number(new RegExp(`^${field}:\\s*(\\d+) kB`, 'm').exec(status)?.[1] ?? otherwise)
    // On Linux, `maxRSS` starts at the size of the parent process.
    return (kBOf('VmHWM', process.resourceUsage().maxRSS) - kBOf('RssFile', 0)) * 1024
  },
}

export type Commands = typeof commands

process.on('message', (name: keyof Commands) => void commands[name]().then((result) => process.send?.({ result })))
