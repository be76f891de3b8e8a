/** The warning of the last replica of an ensemble with `bootstrap` and no archive, whose unfinished work is lost. */
import { isDelayed, isItem } from '../recipes/queues/queue-tree.ts'
import type { Member } from '../runtime/member.ts'

type Tree = Member['state']['tree']

/**
 * Returns a predicate that checks by name whether a child of `parent` is a job or a queue item. Returns undefined if
 * `parent` cannot contain either.
 */
function workTestOf(parent: string): ((name: string) => boolean) | undefined {
  if (parent.endsWith('/delayed')) return isDelayed
  if (!parent.endsWith('/items')) return undefined
  return /\/jobs\/[^/]+\/items$/.test(parent) ? () => true : isItem
}

/**
 * Returns a warning if closing the last member of an ensemble would discard unfinished jobs or queue items, and
 * otherwise undefined.
 */
export function discardedWorkText(tree: Tree): string | undefined {
  const count = unfinishedCountOf(tree)
  if (count === 0) return undefined
  return `the last replica is closing, so ${count} unfinished ${count === 1 ? 'job or queue item is' : 'jobs or queue items are'} lost`
}

/** Counts the jobs and queue items in all namespaces. A queue can be at any path, so this walks the whole tree. */
function unfinishedCountOf(tree: Tree): number {
  let count = 0
  const parents = ['']
  for (let path = parents.pop(); path !== undefined; path = parents.pop()) {
    const isWork = workTestOf(path)
    for (const [name, child] of tree.find(path || '/')?.children() ?? []) {
      if (isWork?.(name) === true) count += 1
      else if (typeof child !== 'number' && child.numChildren > 0) parents.push(`${path}/${name}`)
    }
  }
  return count
}
