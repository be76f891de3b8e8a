/**
 * Decides for each node what a restore does to a running ensemble. Values return to those of the backup. What the
 * ensemble has done or handed out since then stays: finished jobs, ids, and everything that belongs to a session.
 */
import { pathLengthMax } from '../../../lib/api/values/size-limits.ts'
import { ignoring } from '../../../lib/base/errors.ts'
import { deadLetterLabelsOf } from '../../../lib/core/jobs/records/records.ts'
import { type Acl, areSame, isOpen, openAcl } from '../../../lib/core/tree/acl.ts'
import { isSystemPath } from '../../../lib/core/tree/data-tree.ts'
import { inheritedAcl, widenedMark, withoutMark } from '../../../lib/core/tree/inherited-acl.ts'
import type { Znode } from '../../../lib/core/tree/znode.ts'
import type { NodeModeInfo } from '../../../lib/index.ts'
import { hasRole } from '../../../lib/overviews/layouts.ts'
import { fromJson } from '../../../lib/recipes/common/json.ts'
import type { NodeTraits } from '../../../lib/recipes/common/layout.ts'
import { holds, isEphemeralAt, nodesOf } from '../../../lib/recipes/common/node-reader.ts'
import { below, isUniqueName, nameOf, parentOf } from '../../../lib/recipes/common/paths.ts'
import { jobsLayout } from '../../../lib/recipes/jobs/layout.ts'
import { workersLayout } from '../../../lib/recipes/workers/layout.ts'
import {
  type Between,
  type Comparison,
  type CopyRules,
  isSameData,
  type NodeContent,
  type SequenceCounter,
  type Treatment,
} from '../copy-tree.ts'
import { isEphemeral, moved } from '../walk-tree.ts'
import type { Backup } from './backup.ts'
import { JobComparison, jobFolders } from './job-comparison.ts'

/** A reason to reject the restore. */
export type Obstacle = 'steps' | 'order' | 'renumbered' | 'ephemeral' | 'expiring' | 'invalidPath'
/** A deviation from the backup, of which the operator is notified. */
export type Remark = 'newer' | 'ids' | 'ttl' | 'mode' | 'message'

export interface RuleOptions extends Between {
  readonly from: Backup
  readonly deletes: boolean
}

/** Receives findings with the node's path in the backup. */
interface RuleListener {
  readonly obstacle?: (kind: Obstacle, path: string) => void
  readonly remark?: (kind: Remark, path: string) => void
}

export class RestoreRules implements CopyRules {
  readonly #options: RuleOptions
  readonly #listener: RuleListener
  /** The ACLs of the parents that are open in the backup, but inherit at the target, by their paths in the backup. */
  readonly #protected = new Map<string, Acl>()
  /** By the path of the queue in the backup. */
  readonly #jobs = new Map<string, JobComparison>()

  constructor(options: RuleOptions, listener: RuleListener = {}) {
    this.#options = options
    this.#listener = listener
  }

  /**
   * A backup from before `inherit-acl` must not undo that command. A node that was created open therefore inherits if
   * it does at the target or, if it is missing there, if its parent does for that reason.
   */
  async sourceOf({ path, target, source, there }: Comparison): Promise<NodeContent> {
    if (source.storedAcl !== undefined || source.stat.aversion > 0 || (there && isOpen(there.acl))) return source
    const found = there && (await this.#options.to.getAclWithOrigin(target).catch(ignoring('COORD_NO_NODE')))
    if (found?.inheritedLevels === 0) return source
    const acl = found ? [widenedMark, ...found.acl] : inheritedAcl(this.#protected.get(parentOf(path)), nameOf(path))
    if (acl === undefined) return source
    if (source.stat.numChildren > 0) this.#protected.set(path, acl)
    return { ...source, acl: withoutMark(acl) ?? openAcl, storedAcl: acl }
  }

  async treatmentOf(comparison: Comparison): Promise<Treatment> {
    const { path, target, there } = comparison
    const { from } = this.#options
    const node = from.node(path)
    if (from.isTransient(path, node)) return 'skip'
    if (hasRole('message', path, node)) return this.#remark('message', path, 'skip')
    if (target.length > pathLengthMax || isSystemPath(target)) return this.#reject('invalidPath', path)
    if (there !== undefined && isEphemeral(there.stat)) return this.#reject('ephemeral', path)
    const place = from.placeOf(path)
    const [folder = '', job, inner] = place?.names ?? []
    if (place?.layout === jobsLayout && job !== undefined && jobFolders.includes(folder)) {
      const jobs = this.#jobsAt(place.root)
      if (await jobs.isSuperseded(`${folder}/${job}`))
        return inner === undefined ? this.#remark('newer', path, 'skip') : 'skip'
      if (there === undefined && from.hasStepHistory(place.root, path)) return this.#reject('steps', path)
      if (there === undefined && inner === undefined && (await jobs.isOvertaken(`${folder}/${job}`)))
        return this.#reject('order', `${path} (order key ${JSON.stringify(deadLetterLabelsOf(node.data).orderKey)})`)
    }
    if (there !== undefined) return this.#treatmentOfExisting({ ...comparison, there }, node)
    if (nameOf(path) === '.ids') return this.#remark('ids', path, 'copy')
    return node.mode === 'ttl' && place === undefined ? this.#remark('ttl', path, 'copy') : 'copy'
  }

  async #treatmentOfExisting(
    { path, target, source, there }: Comparison & { readonly there: object },
    node: Znode,
  ): Promise<Treatment> {
    const { from, to, deletes } = this.#options
    const [wanted, found] = await Promise.all([from.getMode(path), to.getMode(target).catch(ignoring('COORD_NO_NODE'))])
    if (!isSameData(source.data, there.data)) {
      if (hasRole('idCounter', path, node))
        return Number(fromJson(there.data)) > Number(fromJson(source.data))
          ? this.#remark('newer', path, 'skip')
          : 'copyIfUnchanged'
      if (this.#isProgress(path) || hasRole('effect', path, traitsOf(found, there.data)))
        return this.#remark('newer', path, 'skip')
      const parent = parentOf(path)
      const isNumbered = !hasRole('keys', parent, from.node(parent)) && isSequential(nameOf(path), from.node(parent))
      if (!deletes && isNumbered && there.stat.czxid !== node.czxid) return this.#reject('renumbered', path)
    }
    if (found === undefined || (found.mode === wanted.mode && found.ttlMs === wanted.ttlMs)) return 'copy'
    if (there.stat.numChildren === 0) return 'replace'
    const losesContent = found.mode !== 'persistent' && (node.dataLength > 0 || !areSame(source.acl, there.acl))
    return losesContent ? this.#reject('expiring', path) : this.#remark('mode', path, 'copy')
  }

  /** Whether a node records the progress of a recipe, such as a job queue or a schedule. */
  #isProgress(path: string): boolean {
    const place = this.#options.from.placeOf(path)
    return place?.layout.unit?.recordsProgress === true && place.names.length > 0
  }

  #jobsAt(root: string): JobComparison {
    const { from, to, fromPath, toPath, deletes } = this.#options
    const jobs =
      this.#jobs.get(root) ?? new JobComparison({ from, to, root, target: moved(root, fromPath, toPath), deletes })
    this.#jobs.set(root, jobs)
    return jobs
  }

  async mayDelete(target: string): Promise<boolean> {
    const { from, to, fromPath, toPath } = this.#options
    const path = moved(target, toPath, fromPath)
    if (from.isLeftOut(path)) return false
    const place = from.placeOf(path)
    if (place !== undefined && this.#isProgress(path)) {
      // Deleting a job that the backup does not have cancels it.
      const [folder, job] = place.names
      return folder === 'items' && (job === undefined || !(await this.#jobsAt(place.root).isInBackup(`items/${job}`)))
    }
    const [found, content] = await Promise.all([
      to.getMode(target).catch(ignoring('COORD_NO_NODE')),
      to.getData(target).catch(ignoring('COORD_NO_NODE')),
    ])
    const traits = traitsOf(found, content?.data)
    if (hasRole('idCounter', target, traits) || hasRole('effect', target, traits)) return false
    return !(await this.#servesLiveWorkers(target, found))
  }

  /**
   * Whether a node is an inbox, folder or mark of a job queue or task list with a live worker, whose assignments are
   * persistent nodes. Only the target can show this, because the backup may have no trace of the recipe.
   */
  async #servesLiveWorkers(target: string, found: NodeModeInfo | undefined): Promise<boolean> {
    const [parent, name] = [parentOf(target), nameOf(target)]
    const isInbox = nameOf(parent) === 'inbox' && isUniqueName(name)
    const layouts = nameOf(parentOf(parent)) === 'jobs' ? [workersLayout, jobsLayout] : [workersLayout]
    const isOwn = found?.mode === 'container' || layouts.some(({ root }) => root.ownNames.includes(name))
    if (!isInbox && !isOwn) return false
    const workers = below(isInbox ? parentOf(parent) : parent, 'workers')
    return holds(nodesOf(this.#options.to.recipeContext()), workers, { isName: isUniqueName, isNode: isEphemeralAt })
  }

  counterOf(path: string, children: readonly string[]): SequenceCounter {
    const { from } = this.#options
    const node = from.node(path)
    if (node.creates === 0 || this.#isProgress(path) || hasRole('keys', path, node)) return { next: 0 }
    const lasting = children.filter((name) => from.tree.childOf(node, name)?.mode !== 'ephemeral')
    if (lasting.some((name) => isSequential(name, node)))
      return { next: node.creates, isRaisedFirst: !hasRole('revisions', path, node) }
    // A container's counter restarts whenever the container has been empty, and creating the children counts them.
    return { next: node.mode === 'container' || node.creates === lasting.length ? 0 : node.creates }
  }

  #remark(kind: Remark, path: string, treatment: Treatment): Treatment {
    this.#listener.remark?.(kind, path)
    return treatment
  }

  /** The listener of a pass that writes must throw. In other passes, the node counts as a difference. */
  #reject(kind: Obstacle, path: string): Treatment {
    this.#listener.obstacle?.(kind, path)
    return 'replace'
  }
}

const traitsOf = (found: NodeModeInfo | undefined, data: Uint8Array | undefined): NodeTraits => ({
  data,
  ttlMs: found?.ttlMs,
  numChildren: found?.stat.numChildren ?? 0,
})

/** Whether a name ends with a number that the parent's sequence counter has issued. */
const isSequential = (name: string, parent: Znode): boolean =>
  /\d{10}$/.test(name) && Number(name.slice(-10)) < parent.creates
