/**
 * Restores a subtree from a backup into a running ensemble, with the tree copier. Every write is an ordinary write with
 * a new zxid, so no fencing token decreases.
 */
import { CoordError, ignoring } from '../../../lib/base/errors.ts'
import { idsIn } from '../../../lib/core/jobs/records/kept-ids.ts'
import { isPermitted, noIdentities } from '../../../lib/core/tree/acl.ts'
import type { AclEntry } from '../../../lib/index.ts'
import type { RecipeLayout } from '../../../lib/recipes/common/layout.ts'
import { holds, nodesOf } from '../../../lib/recipes/common/node-reader.ts'
import { below, parentOf } from '../../../lib/recipes/common/paths.ts'
import { jobsLayout } from '../../../lib/recipes/jobs/layout.ts'
import { type CopyCounts, type CopyOptions, copyTree } from '../copy-tree.ts'
import { Findings, isRejected } from '../survey.ts'
import { timeText } from '../text.ts'
import { moved } from '../walk-tree.ts'
import { pauseJobs, resumeJobs } from './job-pauses.ts'
import { type Obstacle, type Remark, RestoreRules, type RuleOptions } from './rules.ts'

type Blocker = Obstacle | 'inUse' | 'unknownScheme'

const blockers: Readonly<Record<Blocker, string>> = {
  steps: 'have durable steps, which only restoreFrom can restore: skip the job or its queue with --exclude PATH',
  order:
    'would run after later jobs with the same order key: restore to another path, skip the job with --exclude PATH, or first delete the later jobs with `rm`',
  renumbered:
    'have a sequence number that the target has reused for another value: restore to another path, skip the parent with --exclude PATH, or discard the newer nodes with --delete',
  ephemeral: 'would overwrite an ephemeral node: stop its owner, or use --exclude PATH',
  expiring:
    "would be deleted later, because the target has a container or TTL node with children there: restore to another path or, if a recipe created that node, keep it with `set PATH ''`",
  invalidPath: 'would get a path that is too long or reserved: restore to another path',
  inUse: 'have live consumers, workers or holders at the target: stop them during the restore, or use --exclude PATH',
  unknownScheme: 'have ACLs that the target rejects: configure their schemes at the target',
}

const remarks: Readonly<Record<Remark, string>> = {
  newer:
    'will not be rewound, because the target has made progress since the backup: to get the earlier state, restore to another path',
  ids: 'may issue the ids since the backup again: raise the value with `set` before the service resumes',
  ttl: 'will start the TTL again, even if it has run out since the backup',
  mode: "will keep the target's mode, because a node with children cannot be replaced",
  message: "will be skipped, because subscribers would receive a topic's message again",
}

export class Restore {
  readonly #options: CopyOptions & RuleOptions
  readonly #targetZxid: bigint
  /** The recipes that the restore changes, by their root paths in the backup. */
  readonly #changed = new Map<string, RecipeLayout>()
  /** The target paths of all job queues in the subtree. */
  readonly #jobQueues = new Set<string>()

  constructor(options: CopyOptions & RuleOptions, targetZxid: bigint) {
    this.#options = options
    this.#targetZxid = targetZxid
  }

  /** Rejects if the subtree cannot be restored soundly, and resolves with warnings otherwise. Writes nothing. */
  async survey(): Promise<readonly string[]> {
    const { from, to, fromPath, toPath, progress } = this.#options
    this.#checkSource()
    await this.#inheritFromTarget()
    const [found, remarked] = [new Findings<Blocker>(), new Findings<Remark>()]
    const rules = new RestoreRules(this.#options, {
      obstacle: (kind, path) => found.add(kind, path),
      remark: (kind, path) => remarked.add(kind, path),
    })
    const schemes = new Map<string, { readonly entry: AclEntry; readonly path: string }>()
    const differs = (target: string): void => {
      const path = moved(target, toPath, fromPath)
      const place = from.placeOf(path)
      if (place !== undefined) this.#changed.set(place.root, place.layout)
      for (const entry of from.tree.find(path)?.acl ?? []) schemes.set(entry.scheme, { entry, path })
    }
    await copyTree({
      ...this.#options,
      rules,
      isDry: true,
      differs,
      progress: (counts) => progress(counts, 'checking'),
    })
    for (const { entry, path } of schemes.values())
      if (await isRejected(to, { acl: [entry] }, 'COORD_INVALID_ACL')) found.add('unknownScheme', path)
    for (const [root, layout] of this.#changed) if (await this.#isInUse(root, layout)) found.add('inUse', root)
    if (found.kinds.length > 0) throw rejection(found.texts(blockers).join('; '))
    return [
      `the backup is from ${timeText(from.info.takenAt)}: restored counters, items and jobs may repeat what has happened since`,
      ...remarked.texts(remarks),
    ]
  }

  #checkSource(): void {
    const { from, fromPath } = this.#options
    const place = from.placeOf(fromPath)
    if (place !== undefined && place.root !== fromPath)
      throw rejection(`${fromPath} is only a part of a recipe: restore ${place.root} instead`)
    if (from.info.zxid > this.#targetZxid)
      throw rejection(
        'the backup has a higher zxid than this ensemble, so fencing tokens would decrease: run `transfer` to raise the zxid, and import again. If there is only one voter and it has a store, restart that voter instead. If the error remains, check the clocks of both ensembles',
      )
  }

  /**
   * Nodes that inherit their ACL get the one that their ancestors have now, so that a restore neither readmits a revoked
   * user nor locks out a new one. An open ancestor may have been recreated by a recipe, and so passes on nothing.
   */
  async #inheritFromTarget(): Promise<void> {
    const { from, to, fromPath, toPath } = this.#options
    const ancestors: string[] = []
    for (let at = fromPath; at !== '/'; at = parentOf(at)) ancestors.unshift(parentOf(at))
    for (const path of ancestors.filter((ancestor) => toPath.startsWith(below(ancestor, '')))) {
      const found = await to.getAcl(path).catch(ignoring('COORD_NO_NODE'))
      if (found !== undefined && !isPermitted(found.acl, 'c', noIdentities)) from.passOn(path, found.acl)
    }
  }

  async #isInUse(root: string, { unit }: RecipeLayout): Promise<boolean> {
    const { to, fromPath, toPath } = this.#options
    const target = moved(root, fromPath, toPath)
    const nodes = nodesOf(to.recipeContext())
    // An application's folders may have these names, so only ephemeral nodes count. In a busy recipe, a listed node may
    // be gone before it is read.
    const isNode = async (_: unknown, path: string): Promise<boolean> =>
      ((await nodes.modeOf(path))?.mode ?? 'ephemeral') === 'ephemeral'
    for (const name of unit?.userFolders ?? []) if (await holds(nodes, below(target, name), { isNode })) return true
    return false
  }

  /** Writes the differences, after `survey`. The changed job queues stay paused until `finish`. */
  async copy(): Promise<CopyCounts> {
    const { from, to } = this.#options
    const obstacle = (kind: Obstacle, path: string): never => {
      const found = new Findings<Blocker>()
      found.add(kind, path)
      throw new CoordError(
        'COORD_BAD_ARGUMENTS',
        `the target changed during the restore: ${found.texts(blockers).join()}`,
      )
    }
    const beforeChildren = async (path: string, target: string): Promise<void> => {
      const place = from.placeOf(path)
      if (place?.layout !== jobsLayout || place.root !== path) return
      this.#jobQueues.add(target)
      if (!this.#changed.has(path)) return
      const paused = below(path, 'paused')
      const pause = from.isLeftOut(paused) ? undefined : from.tree.find(paused)
      await pauseJobs(to, target, (pause ?? from.node(path)).acl, pause?.data)
    }
    await this.#createAncestors()
    const counts = await copyTree({
      ...this.#options,
      rules: new RestoreRules(this.#options, { obstacle }),
      beforeChildren,
    })
    for (const target of this.#jobQueues) await this.#restoreKeptIds(below(target, 'taken'))
    return counts
  }

  /** The copy skips a bucket of kept ids that the target has with other content, so its missing ids get their own nodes. */
  async #restoreKeptIds(taken: string): Promise<void> {
    const { from, to, fromPath, toPath } = this.#options
    const source = moved(taken, toPath, fromPath)
    for (const name of from.tree.find(source)?.childNames() ?? []) {
      const { data, acl } = from.node(below(source, name))
      if (!name.startsWith('@') || data === undefined || from.isLeftOut(below(source, name))) continue
      const there = await to.getData(below(taken, name)).catch(ignoring('COORD_NO_NODE'))
      if (there?.data === undefined) continue
      const known = new Set(idsIn(there.data).map(([id]) => id))
      const missing = idsIn(data).filter(([id]) => !known.has(id))
      const keep = ([id, ttlMs]: readonly [string, number]): Promise<unknown> =>
        to
          .create(below(taken, id), undefined, { mode: 'persistent-ttl', ttlMs, acl })
          .catch(ignoring('COORD_NODE_EXISTS'))
      await Promise.all(missing.map(keep))
    }
  }

  /** Creates the target's missing ancestors, with their ACLs from the backup, so that a namespace stays protected. */
  async #createAncestors(): Promise<void> {
    const { from, to, toPath } = this.#options
    const missing: string[] = []
    for (let at = parentOf(toPath); (await to.exists(at)) === undefined; at = parentOf(at)) missing.unshift(at)
    for (const path of missing)
      await to.create(path, undefined, { acl: from.tree.find(path)?.acl }).catch(ignoring('COORD_NODE_EXISTS'))
  }

  compare(differs: (path: string) => void): Promise<CopyCounts> {
    const progress = (counts: CopyCounts): void => this.#options.progress(counts, 'comparing')
    return copyTree({ ...this.#options, rules: new RestoreRules(this.#options), isDry: true, differs, progress })
  }

  async finish(): Promise<void> {
    for (const root of this.#jobQueues) await resumeJobs(this.#options.to, root)
  }
}

const rejection = (reason: string): CoordError =>
  new CoordError('COORD_BAD_ARGUMENTS', `nothing was restored: ${reason}`)
