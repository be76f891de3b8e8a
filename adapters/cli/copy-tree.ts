/**
 * Copies a tree from an ensemble or a backup to an ensemble, or reports the changes in a dry run. Copying is
 * idempotent: a repeated run writes only the differences. Ephemeral nodes are skipped, because they belong to sessions
 * of the source ensemble.
 */
import { pushAll } from '../../lib/base/arrays.ts'
import { hasCode, ignoring } from '../../lib/base/errors.ts'
import type { Client } from '../../lib/coord/client.ts'
import { areSame } from '../../lib/core/tree/acl.ts'
import type { AclEntry, Stat } from '../../lib/index.ts'
import { TargetAccess, type WritePermission } from './copy-access.ts'
import { isOtherQuota, quotasIn } from './copy-quotas.ts'
import { type Deletion, deleteChildren } from './delete-tree.ts'
import { changeData, multiBytesMax, nextNumberOf, raiseNextNumber, versionStepsMax } from './node-counters.ts'
import { isConflict, SharedWrites } from './shared-writes.ts'
import {
  isEphemeral,
  isReservedChild,
  joined,
  nodesAtOnce,
  parentOf,
  type TreeNode,
  type TreeSource,
  walkTree,
} from './walk-tree.ts'

export interface CopyCounts {
  /** The number of nodes that were created. */
  created: number
  /** The number of nodes that were changed. */
  changed: number
  /** The number of nodes that were already identical. */
  unchanged: number
  /** The number of ephemeral nodes that were skipped. */
  ephemeral: number
  /** The number of subtrees that were deleted because the source does not have them. */
  deleted: number
  /**
   * The number of target znodes whose counter for naming sequential children was advanced. Advancing the counter
   * prevents the target ensemble from reusing sequence numbers that the source ensemble has already assigned.
   */
  numbered: number
  /** The number of quotas that were set. */
  quotas: number
}

export interface Between {
  readonly from: TreeSource
  readonly to: Client<Uint8Array>
  readonly fromPath: string
  readonly toPath: string
  /** Whether the source reports which nodes are containers or have a TTL. ZooKeeper does not. */
  readonly hasModes?: boolean | undefined
}

export interface CopyOptions extends Between {
  /** Whether to delete nodes that exist only at the target. */
  readonly deletes: boolean
  /** Whether to count the changes without writing to the target. */
  readonly isDry?: boolean | undefined
  /** `phase` names a pass that writes nothing. */
  readonly progress: (counts: CopyCounts, phase?: string) => void
  /** The rules of a restore. A copy with rules needs a target session that bypasses ACLs. */
  readonly rules?: CopyRules | undefined
  /** Called for each node with children, once the target has the node. */
  readonly beforeChildren?: (path: string, target: string) => Promise<void>
  /** Called with the path of each target node that differs from the source. */
  readonly differs?: (path: string) => void
  /**
   * Called during a dry run with the path of each target node whose ACL would deny a write that the copy needs to make.
   */
  readonly denied?: (path: string) => void
}

export interface NodeContent {
  readonly data: Uint8Array | undefined
  readonly stat: Stat
  readonly acl: readonly AclEntry[]
  readonly storedAcl?: readonly AclEntry[] | undefined
}

/** A node of the source, and its counterpart at the target. */
export interface Comparison {
  readonly path: string
  readonly target: string
  readonly source: NodeContent
  readonly there: NodeContent | undefined
}

/**
 * `copyIfUnchanged` overwrites only the version that was compared. `replace` recreates the target's node, which is the
 * only way to change its mode.
 */
export type Treatment = 'copy' | 'copyIfUnchanged' | 'replace' | 'skip'

export interface SequenceCounter {
  /** The least number that the target may give to a new sequential child. */
  readonly next: number
  /** Whether to raise the counter before the children are copied, so that a concurrent create cannot take their names. */
  readonly isRaisedFirst?: boolean
}

export interface CopyRules {
  /** Returns the content that the target's node should get. */
  sourceOf(comparison: Comparison): Promise<NodeContent>
  treatmentOf(comparison: Comparison): Promise<Treatment>
  /** Whether a node that the source does not have may be deleted. If not, its descendants stay as well. */
  mayDelete(target: string): Promise<boolean>
  counterOf(path: string, children: readonly string[]): SequenceCounter
}

interface Plan extends Comparison {
  readonly node: TreeNode
  readonly treatment: Treatment
  readonly kind: Awaited<ReturnType<TreeSource['getMode']>>
}

type Outcome = 'created' | 'changed' | 'unchanged' | 'skipped'

/** How often a node is compared and written before the copy gives up, if other clients keep changing the node. */
const attemptsMax = 10

export async function copyTree(options: CopyOptions): Promise<CopyCounts> {
  const { from, to, fromPath, rules } = options
  const access = rules === undefined ? await TargetAccess.open(to, (await from.getAcl(fromPath)).stat) : undefined
  const copy = new TreeCopy(options, access)
  const batch: TreeNode[] = []
  const flush = async (): Promise<void> => {
    await copy.copy(batch.splice(0))
    options.progress(copy.counts)
  }
  for await (const nodes of walkTree(from, fromPath)) {
    if (!copy.fitInOneBatch([...batch, ...nodes])) await flush()
    pushAll(batch, nodes)
    // The walk continues with the children, which need their parents.
    if (nodes.some(({ children }) => children.length > 0)) await flush()
  }
  await flush()
  await copy.raiseNumbers()
  await access?.finish()
  await copy.setQuotas()
  return copy.counts
}

class TreeCopy {
  readonly counts: CopyCounts = {
    created: 0,
    changed: 0,
    unchanged: 0,
    ephemeral: 0,
    deleted: 0,
    numbered: 0,
    quotas: 0,
  }
  readonly #options: CopyOptions
  readonly #writes: SharedWrites
  /** By target node: the value to which its sequence counter must be raised, less the children that a dry run omits. */
  readonly #numbers = new Map<string, number>()
  /** The nodes that had no children at the target, so that their children need not be read there. */
  readonly #empty = new WeakSet<TreeNode>()

  readonly #access: TargetAccess | undefined
  /**
   * The target znodes for which a dry run skips permission checks. A real copy operation would set the ACLs of these
   * znodes and grant itself full access, so their current permissions do not matter.
   */
  readonly #owned = new Set<string>()

  constructor(options: CopyOptions, access: TargetAccess | undefined) {
    this.#options = options
    this.#writes = new SharedWrites(options.to)
    this.#access = access
  }

  /**
   * Checks a permission during a dry run, and calls the `denied` callback if the target ensemble would reject the write
   * to `path`. For the delete permission (`d`), the callback receives the parent's path, because the parent's ACL
   * controls deletion.
   */
  async #require(path: string, permission: WritePermission): Promise<void> {
    const { denied } = this.#options
    const decidedBy = permission === 'd' ? parentOf(path) : path
    if (denied === undefined || this.#owned.has(decidedBy)) return
    if ((await this.#access?.permits(path, permission)) === false) denied(decidedBy)
  }

  /**
   * In a dry run, checks that `target` could be created, by testing the create permission on its nearest existing
   * ancestor.
   */
  async #requireCreate(target: string): Promise<void> {
    if (this.#options.denied === undefined) return
    let parent = parentOf(target)
    while (!this.#owned.has(parent) && (await this.#options.to.exists(parent)) === undefined) parent = parentOf(parent)
    await this.#require(parent, 'c')
    this.#owned.add(target)
  }

  /**
   * Small nodes whose parents are copied and were empty can share a larger batch than the walk's, and so a commit. The
   * size of a node that the target may have is unknown.
   */
  fitInOneBatch(nodes: readonly TreeNode[]): boolean {
    const bytes = nodes.reduce((sum, { stat }) => sum + Math.max(1000, stat.dataLength), 0)
    return bytes <= multiBytesMax && nodes.every((node) => this.#isMissing(node))
  }

  #isMissing({ parent }: TreeNode): boolean {
    return parent !== undefined && this.#empty.has(parent)
  }

  /** Reads all nodes before it writes any, so that the target creates them in the given order. */
  async copy(nodes: readonly TreeNode[]): Promise<void> {
    const lasting = nodes.filter(({ stat }) => !isEphemeral(stat))
    this.counts.ephemeral += nodes.length - lasting.length
    const plans = await Promise.all(lasting.map((node) => this.#plan(node, this.#isMissing(node))))
    await Promise.all(plans.filter((plan) => plan !== undefined).map((plan) => this.#copyNode(plan)))
  }

  /** Resolves with undefined for a node that the source has deleted during the copy. Only a missing root is an error. */
  async #plan(node: TreeNode, isMissing = false): Promise<Plan | undefined> {
    const { from, to, fromPath, toPath, hasModes = false, rules } = this.#options
    const [path, target] = [joined(fromPath, node.path), joined(toPath, node.path)]
    const reading = Promise.all([contentOf(from, path), hasModes ? from.getMode(path) : persistent])
    const read = await (node.path === '' ? reading : reading.catch(ignoring('COORD_NO_NODE')))
    if (read === undefined) return undefined
    const [found, kind] = read
    const there = isMissing ? undefined : await contentOf(to, target).catch(ignoring('COORD_NO_NODE'))
    const source = (await rules?.sourceOf({ path, target, source: found, there })) ?? found
    const treatment = (await rules?.treatmentOf({ path, target, source, there })) ?? 'copy'
    return { node, path, target, source, there, kind, treatment }
  }

  async #copyNode(plan: Plan): Promise<void> {
    const { node, path, target, there } = plan
    const { isDry = false, deletes, rules } = this.#options
    const outcome = await (isDry ? this.#check(plan) : this.#writeThroughConflicts(plan))
    if (outcome === 'unchanged') this.counts.unchanged += 1
    else if (outcome !== 'skipped') this.#count(outcome, target)
    if (there !== undefined && there.stat.numChildren > 0) {
      if (deletes) await this.#deleteOthers(target, new Set(node.children))
    } else if (node.children.length > 0) this.#empty.add(node)
    if (outcome === 'skipped') return
    const counter: SequenceCounter = rules?.counterOf(path, node.children) ?? { next: nextNumberOf(node.stat) }
    if (counter.isRaisedFirst === true) await this.#raiseNumber(target, counter.next)
    // A counter that was raised first is checked again, because an empty container can be deleted at any time.
    if (counter.next > 0 && !(isDry && counter.isRaisedFirst === true)) this.#numbers.set(target, counter.next)
  }

  async #check(plan: Plan): Promise<Outcome> {
    const { target, source, there } = plan
    const outcome = outcomeOf(plan)
    if (outcome === 'created') {
      const next = this.#numbers.get(parentOf(target))
      if (next !== undefined) this.#numbers.set(parentOf(target), next - 1)
      await this.#requireCreate(target)
    } else if (outcome === 'changed') {
      const isSameAcl = areSame(source.acl, there?.acl)
      await this.#require(target, isSameAcl ? 'w' : 'a')
      if (!isSameAcl) this.#owned.add(target)
    }
    return outcome
  }

  async #writeThroughConflicts(plan: Plan | undefined, attempt = 1): Promise<Outcome> {
    if (plan === undefined || plan.treatment === 'skip') return 'skipped'
    const { node, path, target } = plan
    const outcome = outcomeOf(plan)
    try {
      if (outcome !== 'unchanged') await this.#write(plan)
      if (node.children.length > 0) await this.#options.beforeChildren?.(path, target)
      return outcome
    } catch (error) {
      if (!isConflict(error) || attempt === attemptsMax) throw error
      // The target may have deleted the parent as an empty container or an expired node.
      if (hasCode(error, 'COORD_NO_NODE') && node.parent !== undefined)
        await this.#writeThroughConflicts(await this.#plan(node.parent))
      return this.#writeThroughConflicts(await this.#plan(node), attempt + 1)
    }
  }

  async #write({ node, target, source, there, kind, treatment }: Plan): Promise<void> {
    const { to } = this.#options
    const { data } = source
    const aclToSet = (): readonly AclEntry[] =>
      source.storedAcl ?? this.#access?.temporaryAcl(target, source.acl) ?? source.acl
    if (there !== undefined && treatment !== 'replace') {
      if (!areSame(source.acl, there.acl)) await to.setAcl(target, aclToSet())
      const writes = writesBetween(source, there)
      if (treatment === 'copyIfUnchanged') await to.setData(target, data, { version: there.stat.version })
      else if (writes === 1) await this.#writes.write({ type: 'setData', path: target, data })
      else await changeData(to, target, data, writes)
      return
    }
    // Create the missing ancestors of the target root separately. They are not part of the copied tree, so they must
    // not get the root's ACL.
    if (node.path === '' && parentOf(target) !== '/' && (await to.exists(parentOf(target))) === undefined)
      await to.create(parentOf(target), undefined, { parents: true }).catch(ignoring('COORD_NODE_EXISTS'))
    const options = { acl: aclToSet(), mode: kind.mode, ttlMs: kind.ttlMs }
    const create = { type: 'create', path: target, data, ...options } as const
    // A recipe's session marks its containers, so that they stay once the application gives them a value or an ACL.
    const creator = kind.isRecipeParent === true ? to.recipeContext().session : to
    if (there !== undefined)
      await creator.multi([{ type: 'delete', path: target, version: there.stat.version }, create])
    else if (creator === to) await this.#writes.write(create)
    else await creator.create(target, data, options)
    const steps = versionSteps(source.stat, { version: 0 })
    if (steps > 0) await changeData(to, target, data, steps)
  }

  #count(kind: Exclude<keyof CopyCounts, 'unchanged' | 'ephemeral'>, path: string): void {
    this.counts[kind] += 1
    this.#options.differs?.(path)
  }

  async #deleteOthers(path: string, known: ReadonlySet<string>): Promise<void> {
    const { to, isDry = false, rules, denied } = this.#options
    const there = await to.getChildren(path).catch(ignoring('COORD_NO_NODE'))
    const others = (there?.children ?? []).filter((name) => !known.has(name) && !isReservedChild(path, name))
    const deletion: Deletion = {
      to,
      denied,
      mayDelete: async (target) => (await rules?.mayDelete(target)) ?? true,
      remove: (target) => (isDry ? this.#require(target, 'd') : this.#writes.write({ type: 'delete', path: target })),
    }
    for (const root of await deleteChildren(deletion, path, others)) this.#count('deleted', root)
  }

  /**
   * Advances the sequence counters. Must run after all children are copied, because creating a child also advances its
   * parent's counter.
   */
  async raiseNumbers(): Promise<void> {
    const numbers = [...this.#numbers]
    for (let start = 0; start < numbers.length; start += nodesAtOnce)
      await Promise.all(
        numbers.slice(start, start + nodesAtOnce).map(([target, next]) => this.#raiseNumber(target, next)),
      )
  }

  async #raiseNumber(target: string, next: number): Promise<void> {
    const { to, isDry = false, progress } = this.#options
    const stat = await to.exists(target)
    if ((stat === undefined ? 0 : nextNumberOf(stat)) >= next) return
    if (isDry) await this.#require(target, 'c')
    else await raiseNextNumber(to, target, next, () => progress(this.counts)).catch(ignoring('COORD_NO_NODE'))
    this.#count('numbered', target)
  }

  async setQuotas(): Promise<void> {
    const { from, to, fromPath, toPath, isDry = false } = this.#options
    for (const { path, limits } of await quotasIn(from, fromPath)) {
      const target = joined(toPath, path)
      if (target === '/' || !(await isOtherQuota(to, target, limits))) continue
      if (!isDry) await to.setQuota(target, limits)
      this.#count('quotas', target)
    }
  }
}

const persistent: Plan['kind'] = { mode: 'persistent', ttlMs: undefined }

function outcomeOf({ source, there, treatment }: Plan): Outcome {
  if (treatment === 'skip') return 'skipped'
  if (there === undefined) return 'created'
  const isSame = treatment !== 'replace' && writesBetween(source, there) === 0 && areSame(source.acl, there.acl)
  return isSame ? 'unchanged' : 'changed'
}

/** The number of writes that give the target's node the value and the version of the source's node. */
const writesBetween = (source: NodeContent, there: NodeContent): number =>
  Math.max(isSameData(source.data, there.data) ? 0 : 1, versionSteps(source.stat, there.stat))

async function contentOf(client: TreeSource, path: string): Promise<NodeContent> {
  const [{ data, stat }, { acl, storedAcl }] = await Promise.all([client.getData(path), client.getAcl(path)])
  return { data, stat, acl, storedAcl }
}

/** Compares two values. A node without data differs from a node with empty data. */
export function isSameData(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return Buffer.compare(a, b) === 0
}

/**
 * Returns the number of writes needed to raise the target znode's version to match the source znode's version. Returns
 * 0 if the target's version is already higher, or if more than `versionStepsMax` writes would be needed.
 */
function versionSteps(source: Pick<Stat, 'version'>, there: Pick<Stat, 'version'>): number {
  const steps = source.version - there.version
  return steps > versionStepsMax ? 0 : Math.max(0, steps)
}
