/**
 * Lets the readers of a configuration's keys read its revisions and its rollout. An ACL cannot say that: it does not
 * follow `setAcl` on a key, and cannot require one identity per key. So the copy's JSON ends with a list of its keys.
 *
 * The list grants only reads, which the session's member checks, so it does not affect the replicated state.
 */
import { valueOfText } from '../../base/bytes.ts'
import { aclLimits, type Identity, isPermitted, openAcl } from './acl.ts'
import type { DataTree } from './data-tree.ts'
import { nameOf, parentOf } from './path.ts'
import type { WatchEvent } from './watch-table.ts'

export const historyName = '.history'
export const rollOutName = '.rollout'

export interface CopiedKey {
  /** The key's path, relative to the configuration. */
  readonly key: string
  /** The czxid of the key's node: a namesake grants nothing. Undefined if the key was open or missing. */
  readonly czxid: string | undefined
  /** Whether a `world` entry counts. It does not for a former secret, which must not become public with its key. */
  readonly mayBePublic: boolean
}

/** The list is the name of a property without a value, which earlier releases ignore. */
const [listStart, listEnd] = [',".keys=', '":null}']

/** Bounds the work of a denied read. A longer list is left out, and then only the copy's ACL applies. */
export const keyListBytesMax = 4096

/** Appends the list to the JSON of an object. */
export function withKeys(json: Uint8Array, keys: readonly CopiedKey[]): Uint8Array {
  const items = keys.map(
    ({ key, czxid = '', mayBePublic }) => `${czxid}:${Number(mayBePublic)}:${encodeURIComponent(key)}`,
  )
  const list = valueOfText(listStart + items.join() + listEnd)
  if (keys.length === 0 || list.length > keyListBytesMax) return json
  const data = new Uint8Array(json.length - 1 + list.length)
  data.set(json)
  data.set(list, json.length - 1)
  return data
}

const decoder = new TextDecoder()
const tailOf = (data: Uint8Array | undefined, length: number): string => decoder.decode(data?.subarray(-length))

/** Returns no keys if the list is missing or invalid. */
export function keysIn(data: Uint8Array | undefined): readonly CopiedKey[] {
  const tail = tailOf(data, keyListBytesMax)
  const start = tail.lastIndexOf(listStart)
  if (start === -1 || !tail.endsWith(listEnd)) return []
  const keys: CopiedKey[] = []
  for (const item of tail.slice(start + listStart.length, -listEnd.length).split(',')) {
    const [, czxid, flag, name = ''] = /^(\d+)?:([01]):([^"]*)$/.exec(item) ?? []
    if (flag === undefined) return []
    try {
      keys.push({ key: decodeURIComponent(name), czxid, mayBePublic: flag === '1' })
    } catch {
      return []
    }
  }
  return keys
}

/** Returns the path of the configuration, if `path` is that of a revision or rollout. */
export function configurationOf(path: string): string | undefined {
  const parent = parentOf(path)
  if (nameOf(path) === rollOutName) return parent
  return nameOf(parent) === historyName ? parentOf(parent) : undefined
}

/** Whether the identities may read every key that the copy at `path` lists. `setAcl` on the copy turns this off. */
export function mayReadKeysOf(tree: DataTree, path: string, identities: readonly Identity[]): boolean {
  const [configuration, copy] = [configurationOf(path), tree.find(path)]
  if (configuration === undefined || copy?.aversion !== 0 || copy.numChildren > 0) return false
  const [root, keys] = [tree.find(configuration), keysIn(copy.data)]
  let entriesLeft: number = aclLimits.entries
  for (const { key, czxid, mayBePublic } of keys) {
    let node = root
    for (const name of key === '' ? [] : key.split('/')) node = node && tree.childOf(node, name)
    const acl = node?.acl ?? openAcl
    entriesLeft -= acl.length
    if ((czxid !== undefined && `${node?.czxid}` !== czxid) || entriesLeft < 0) return false
    if (!isPermitted(mayBePublic ? acl : acl.filter(({ scheme }) => scheme !== 'world'), 'r', identities)) return false
  }
  return keys.length > 0
}

/**
 * Whether a rollout's watch event goes to these identities because they may list its parent. Checking the keys instead
 * would be too slow for each event, and would hide the end of a rollout from the readers of its former keys.
 */
export function mayWatchRollOut(tree: DataTree, { type, path }: WatchEvent, identities: readonly Identity[]): boolean {
  const parent = nameOf(path) === rollOutName ? tree.find(parentOf(path)) : undefined
  if (parent === undefined || !isPermitted(parent.acl, 'r', identities)) return false
  return type === 'deleted' || tailOf(tree.childOf(parent, rollOutName)?.data, listEnd.length) === listEnd
}
