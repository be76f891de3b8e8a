/**
 * Compares the jobs of one queue in a backup with those at the target. A job is identified by its id and its key,
 * because its node is renamed when a later job takes the id.
 */
import { ignoring } from '../../../lib/base/errors.ts'
import { readAhead } from '../../../lib/base/read-ahead.ts'
import type { Client } from '../../../lib/coord/client.ts'
import { wasSubmittedBefore } from '../../../lib/core/jobs/group-order.ts'
import { asideNameOf, originalNameOf } from '../../../lib/core/jobs/records/outcome-records.ts'
import {
  deadLetterLabelsOf,
  endedCzxidIn,
  recordIn,
  retryOfIn,
  startOptionsOf,
} from '../../../lib/core/jobs/records/records.ts'
import { keyIn } from '../../../lib/core/jobs/records/step-records.ts'
import { dataBytesMax } from '../../../lib/core/tree/request-limits.ts'
import type { Znode } from '../../../lib/core/tree/znode.ts'
import type { NodeContent } from '../../../lib/recipes/common/nodes.ts'
import { below } from '../../../lib/recipes/common/paths.ts'
import { isSameData } from '../copy-tree.ts'
import { nodesAtOnce } from '../walk-tree.ts'
import type { Backup } from './backup.ts'

/** The folders of a job queue in which a job's node can be. */
export const jobFolders: readonly string[] = ['items', 'failed', 'ended']

/** The folders whose nodes hold back the later jobs of their order key. */
const laneFolders: readonly string[] = ['failed', 'items']

interface ComparedQueue {
  readonly from: Backup
  readonly to: Client<Uint8Array>
  /** The queue's path in the backup. */
  readonly root: string
  /** The queue's path at the target. */
  readonly target: string
  readonly deletes: boolean
}

/** A job or dead letter that has an order key. */
interface OrderedJob {
  /** The node's path below the queue, such as `items/ID`. */
  readonly place: string
  readonly name: string
  readonly key: string
  /** Its group and order key. */
  readonly lane: string
  /** 0 for a dead letter or a retried job, which are first in their lane whenever they are created. */
  readonly czxid: bigint
}

interface TargetJob extends OrderedJob {
  readonly hasStarted: boolean
}

export class JobComparison {
  readonly #queue: ComparedQueue
  #earlierOutcomes: Promise<ReadonlyMap<string, readonly string[]>> | undefined
  #deadLetters: ReadonlyMap<string, readonly string[]> | undefined
  #overtaken: Promise<ReadonlySet<string>> | undefined

  constructor(queue: ComparedQueue) {
    this.#queue = queue
  }

  /** Whether the job at a place of the backup has since ended, or was retried, replaced or set aside. */
  async isSuperseded(place: string): Promise<boolean> {
    return (await this.#successorsOf(place)).length > 0
  }

  /** Whether the job at a place of the backup would be restored behind a later job with its order key. */
  async isOvertaken(place: string): Promise<boolean> {
    if (this.#orderedAt(place) === undefined) return false
    this.#overtaken ??= this.#findOvertaken()
    return (await this.#overtaken).has(place)
  }

  /** Whether the job at a place of the target is one of the backup's, which may have been retried since. */
  async isInBackup(place: string): Promise<boolean> {
    const { from, root } = this.#queue
    if (from.tree.find(below(root, place)) !== undefined) return true
    return this.#keyInBackup(place, (await this.#read(place))?.data) !== undefined
  }

  /** Returns the key that a job of the target has in the backup, if it is there. */
  #keyInBackup(place: string, data: Uint8Array | undefined): string | undefined {
    const { from, root } = this.#queue
    this.#deadLetters ??= this.#listDeadLetters()
    const id = idAt(place, data)
    for (const other of [`items/${id}`, ...(this.#deadLetters.get(id) ?? [])]) {
      const node = from.tree.find(below(root, other))
      if (node !== undefined && isSameJob(node, data)) return keyIn(node.data)
    }
    return undefined
  }

  /** Returns the places of the backup's dead letters, by id. */
  #listDeadLetters(): ReadonlyMap<string, readonly string[]> {
    const { from, root } = this.#queue
    const byId = new Map<string, readonly string[]>()
    for (const name of from.tree.find(below(root, 'failed'))?.childNames() ?? []) {
      const place = `failed/${name}`
      const id = idAt(place, from.node(below(root, place)).data)
      byId.set(id, [...(byId.get(id) ?? []), place])
    }
    return byId
  }

  /** Returns the records of the target's nodes that show what has become of a job. */
  async #successorsOf(place: string): Promise<readonly Readonly<Record<string, unknown>>[]> {
    const { from, root } = this.#queue
    const [, name = ''] = place.split('/')
    const node = from.node(below(root, place))
    const key = keyIn(node.data)
    const id = idAt(place, node.data)
    this.#earlierOutcomes ??= this.#listEarlierOutcomes()
    const namesakes = jobFolders.map((other) => `${other}/${name}`)
    const places = new Set([
      ...namesakes,
      ...jobFolders.map((other) => `${other}/${id}`),
      ...(/^[\da-f]{32}$/.test(key) ? [`failed/${asideNameOf(id, key)}`] : []),
      ...((await this.#earlierOutcomes).get(id) ?? []),
    ])
    const read = async (other: string): Promise<Readonly<Record<string, unknown>>[]> => {
      const there = await this.#readChanged(other)
      if (there === undefined) return []
      return isSameJob(node, there.data) || namesakes.includes(other) ? [recordIn(there.data, dataBytesMax)] : []
    }
    return (await Promise.all([...places].map(read))).flat()
  }

  /** Returns the places `ended/ID@CZXID` of the target, by id. */
  async #listEarlierOutcomes(): Promise<ReadonlyMap<string, readonly string[]>> {
    const byId = new Map<string, readonly string[]>()
    for (const name of await this.#list('ended')) {
      const [id = '', czxid] = name.split('@')
      if (czxid !== undefined) byId.set(id, [...(byId.get(id) ?? []), `ended/${name}`])
    }
    return byId
  }

  async #list(folder: string): Promise<readonly string[]> {
    const { to, target } = this.#queue
    return (await to.getChildren(below(target, folder)).catch(ignoring('COORD_NO_NODE')))?.children ?? []
  }

  async #read(place: string): Promise<NodeContent | undefined> {
    const { to, target } = this.#queue
    const path = below(target, place)
    return (await to.exists(path)) && to.getData(path).catch(ignoring('COORD_NO_NODE'))
  }

  /** Reads a node of the target, unless the backup has the same. */
  async #readChanged(place: string): Promise<NodeContent | undefined> {
    const { from, root } = this.#queue
    const path = below(root, place)
    const there = await this.#read(place)
    const node = there && from.tree.find(path)
    if (there === undefined || node === undefined) return there
    const isSame = isSameData(node.data, there.data) || isSameData((await from.getData(path)).data, there.data)
    return isSame ? undefined : there
  }

  #orderedAt(place: string): OrderedJob | undefined {
    const { data, czxid } = this.#queue.from.node(below(this.#queue.root, place))
    return orderedJobOf(place, data, czxid)
  }

  #isLeftOut(place: string): boolean {
    const { from, root } = this.#queue
    return [place, place.split('/')[0] as string].some((part) => from.isLeftOut(below(root, part)))
  }

  /** A new node is last in its lane, so a missing job can return only if no later one has run or would stay ahead of it. */
  async #findOvertaken(): Promise<ReadonlySet<string>> {
    const { from, root } = this.#queue
    const jobs = laneFolders
      .flatMap((folder) => (from.tree.find(below(root, folder))?.childNames() ?? []).map((name) => `${folder}/${name}`))
      .flatMap((place) => this.#orderedAt(place) ?? [])
      .sort((a, b) => (wasSubmittedBefore(a, b) ? -1 : 1))
    const atTarget = await this.#readOrderedJobs()
    const inBackup = new Set(jobs.map(({ key }) => key))
    const present = new Map(atTarget.map((job) => [job.key, job]))
    /** The lanes with a later job that waits, and those with one that has started. The loop begins with the last job. */
    const [waiting, started] = [new Set<string>(), new Set<string>()]
    const note = ({ lane, hasStarted }: TargetJob): unknown => (hasStarted ? started : waiting).add(lane)
    for (const job of atTarget) if (!inBackup.has(job.key) && !this.#willBeDeleted(job.place)) note(job)
    const overtaken = new Set<string>()
    const states = readAhead(jobs.reverse(), nodesAtOnce, async (job) => {
      return { job, successors: present.has(job.key) ? [] : await this.#successorsOf(job.place) }
    })
    for await (const { job, successors } of states) {
      const there = present.get(job.key)
      if (there !== undefined) note(there)
      else if (successors.some(({ cancelled }) => cancelled !== true)) started.add(job.lane)
      else if (started.has(job.lane) || (waiting.has(job.lane) && job.czxid !== 0n)) overtaken.add(job.place)
    }
    return overtaken
  }

  #willBeDeleted(place: string): boolean {
    const { from, root, deletes } = this.#queue
    const isInBackup = from.tree.find(below(root, place)) !== undefined
    return deletes && place.startsWith('items/') && !isInBackup && !this.#isLeftOut(place)
  }

  async #readOrderedJobs(): Promise<readonly TargetJob[]> {
    const jobs: TargetJob[] = []
    for (const folder of laneFolders) {
      const places = (await this.#list(folder)).map((name) => `${folder}/${name}`)
      const read = async (place: string): Promise<TargetJob | undefined> => {
        const node = await this.#read(place)
        const job = node && orderedJobOf(place, node.data, node.stat.czxid)
        if (node === undefined || job === undefined) return undefined
        const key = this.#keyInBackup(place, node.data) ?? job.key
        return { ...job, key, hasStarted: job.czxid === 0n || node.stat.numChildren > 0 }
      }
      for await (const job of readAhead(places, nodesAtOnce, read)) if (job !== undefined) jobs.push(job)
    }
    return jobs
  }
}

function idAt(place: string, data: Uint8Array | undefined): string {
  const [folder, name = ''] = place.split('/')
  return folder === 'failed' ? originalNameOf(name, keyIn(data)) : name
}

/** Whether the target's `data` belongs to a job of the backup that has the same id. */
function isSameJob(job: Pick<Znode, 'data' | 'czxid'>, data: Uint8Array | undefined): boolean {
  const key = keyIn(job.data)
  if (key !== '' && keyIn(data) === key) return true
  // A retry with a new value changes the key.
  const czxid = endedCzxidIn(recordIn(job.data, dataBytesMax)) ?? `${job.czxid}`
  return retryOfIn(recordIn(data, dataBytesMax)).includes(czxid)
}

function orderedJobOf(place: string, data: Uint8Array | undefined, czxid: bigint): OrderedJob | undefined {
  const [folder = '', name = ''] = place.split('/')
  if (!laneFolders.includes(folder)) return undefined
  const { group, orderKey } = deadLetterLabelsOf(data)
  if (orderKey === '') return undefined
  const isFirst = folder === 'failed' || startOptionsOf(data).isRetried
  return { place, name, key: keyIn(data), lane: JSON.stringify([group, orderKey]), czxid: isFirst ? 0n : czxid }
}
