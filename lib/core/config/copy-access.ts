/**
 * Lets the readers of a configuration's keys read its revisions and its rollout. An ACL cannot say that: it does not
 * follow `setAcl` on a key, and cannot require one identity per key. So the copy's JSON has a list of its keys.
 *
 * The list grants only reads, which the session's member checks, so it does not affect the replicated state.
 */
import { aclLimits, type Identity, isPermitted, openAcl } from '../tree/acl.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { historyName, nameOf, parentOf, rollOutName } from '../tree/path.ts'
import { keysIn } from './key-list.ts'

/** Returns the path of the configuration, if `path` is that of a revision or rollout. */
export function configurationOf(path: string): string | undefined {
  // Every read comes here, and most paths have no such name.
  if (!path.includes('/.')) return undefined
  const parent = parentOf(path)
  if (nameOf(path) === rollOutName) return parent
  return nameOf(parent) === historyName ? parentOf(parent) : undefined
}

/** False if `path` is that of a revision or rollout, and the identities lack the permission on its configuration. */
export function mayReadConfigurationOf(
  tree: Pick<DataTree, 'find'>,
  path: string,
  identities: readonly Identity[],
  wanted: string = 'r',
): boolean {
  const configuration = configurationOf(path)
  return configuration === undefined || isPermitted(tree.find(configuration)?.acl, wanted, identities)
}

export interface KeyAccess {
  readonly key: string
  /** Whether the key's node exists and may be read. */
  readonly isVisible: boolean
  /** Whether its value in the copy may be read. */
  readonly isGranted: boolean
}

/** Checks each key that the copy at `path` lists. Returns no keys if their ACLs have too many entries. */
export function accessToKeys(tree: DataTree, path: string, identities: readonly Identity[]): readonly KeyAccess[] {
  const [root, isRollOut] = [tree.find(configurationOf(path) as string), nameOf(path) === rollOutName]
  const found: KeyAccess[] = []
  let entriesLeft: number = aclLimits.entries
  for (const { key, czxid, wasPublic } of keysIn(tree.find(path)?.data)) {
    let node = root
    for (const name of key === '' ? [] : key.split('/')) node = node && tree.childOf(node, name)
    const acl = node?.acl ?? openAcl
    entriesLeft -= acl.length
    if (entriesLeft < 0) return []
    const granting = wasPublic || isRollOut ? acl : acl.filter(({ scheme }) => scheme !== 'world')
    const isGranted = (czxid === undefined || `${node?.czxid}` === czxid) && isPermitted(granting, 'r', identities)
    found.push({ key, isGranted, isVisible: node !== undefined && isPermitted(acl, 'r', identities) })
  }
  return found
}

/** Whether the identities may read every key that the copy at `path` lists. `setAcl` on the copy turns this off. */
export function mayReadKeysOf(tree: DataTree, path: string, identities: readonly Identity[]): boolean {
  const [configuration, copy] = [configurationOf(path), tree.find(path)]
  if (configuration === undefined || copy?.aversion !== 0 || copy.numChildren > 0) return false
  const keys = mayReadConfigurationOf(tree, path, identities) ? accessToKeys(tree, path, identities) : []
  return keys.length > 0 && keys.every(({ isGranted }) => isGranted)
}
