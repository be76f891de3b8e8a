/**
 * ACL checks for job operations. Each item in an operation requires the same permissions as the equivalent ordinary
 * writes. The exception is a worker's report on its own assignment, which requires no permissions on the queue, because
 * otherwise an ACL change could leave a job marked as running forever.
 */
import { isPermitted, type Permission } from '../tree/acl.ts'
import { type EvaluationContext, firstDenied } from '../tree/evaluate.ts'
import { finish } from '../tree/steps.ts'
import type { Znode } from '../tree/znode.ts'

export class JobAccess {
  readonly #context: EvaluationContext
  readonly #root: string
  readonly #rootNode: Znode

  constructor(context: EvaluationContext, root: string, rootNode: Znode) {
    this.#context = context
    this.#root = root
    this.#rootNode = rootNode
  }

  may(permission: Permission, node: Znode): boolean {
    return isPermitted(node.acl, permission, this.#context.identities)
  }

  /**
   * Whether the session may create a node under `parent`, a child of the queue's root. If `parent` is missing or
   * ephemeral, the session needs permission to create or replace `parent` instead.
   */
  mayCreateIn(parent: string): boolean {
    const root = this.#rootNode
    const node = this.#context.tree.childOf(root, parent)
    if (node !== undefined && node.mode !== 'ephemeral') return this.may('c', node)
    return this.may('c', root) && (node === undefined || this.may('d', root))
  }

  /** Whether the session may read this job, dead letter or limit, and delete it recursively. */
  mayRemove(parent: 'items' | 'failed' | 'limits', name: string, node: Znode): boolean {
    const { tree, identities } = this.#context
    if (!this.may('r', node) || !this.may('d', tree.childOf(this.#rootNode, parent) as Znode)) return false
    if (node.numChildren === 0) return true
    return finish(firstDenied({ path: `${this.#root}/${parent}/${name}`, node }, identities)) === undefined
  }

  /**
   * Whether the session may report on this worker's jobs: it either owns the worker's registration or has permission to
   * delete the worker's assignments.
   */
  mayActFor(worker: string, inbox: Znode): boolean {
    const { tree, session } = this.#context
    return this.may('d', inbox) || tree.find(`${this.#root}/workers/${worker}`)?.ephemeralOwner === session
  }

  /**
   * Whether the session may create the queue's dispatcher. The dispatcher modifies jobs and deletes the inboxes
   * (assignment lists) of dead workers, so the session needs comparable permissions:
   *
   * - Create and delete permission on `items`, or on both `workers` and `inbox`.
   * - Permission to delete every inbox recursively. Inboxes of live workers count too, because the dispatcher deletes
   *   them as soon as those workers are unregistered.
   */
  mayStartDispatcher(): boolean {
    const { tree, identities } = this.#context
    const [items, inboxes, workers] = ['items', 'inbox', 'workers'].map((name) => tree.find(`${this.#root}/${name}`))
    const root = this.#rootNode
    const manages = (node: Znode): boolean => this.may('c', node) && this.may('d', node)
    const managesJobs = this.may('c', root) && manages(items ?? root)
    if (inboxes === undefined) return managesJobs && this.may('d', root)
    const managesWorkers = items !== undefined && workers !== undefined && manages(inboxes) && manages(workers)
    // Guard against privilege escalation. A session with create permission on the queue's root could have created the
    // `inbox` and `workers` nodes itself. Its permissions on those nodes must therefore not give it control over other
    // users' jobs under `items`.
    const mayBeHijack = items !== undefined && items.numChildren > 0 && this.may('c', root)
    if (!managesJobs && (!managesWorkers || mayBeHijack)) return false
    return finish(firstDenied({ path: `${this.#root}/inbox`, node: inboxes }, identities)) === undefined
  }
}
