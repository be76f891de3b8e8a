/**
 * The stored format of the list of keys in a configuration's revision or rollout. copy-access.ts has the rule that uses it.
 *
 *     list      .keys=ITEM,ITEM,…    where ITEM is CZXID:WAS_PUBLIC:KEY, as in 17:0:db%2Fpassword
 *     revision  {…,"LIST":null}      the name of the last property
 *     rollout   {…,"salt":"SALTLIST",…}
 *
 * A rollout has the list in its salt, because earlier releases drop unknown properties when they widen it.
 */
import { valueOfText } from '../../base/bytes.ts'

export interface CopiedKey {
  /** The key's path, relative to the configuration. */
  readonly key: string
  /** The czxid of the key's node: a namesake grants nothing. Undefined if the key was open or missing. */
  readonly czxid: string | undefined
  /** If false, a `world` entry does not count for a revision: a former secret must not become public with its key. */
  readonly wasPublic: boolean
}

const listStart = '.keys='

/** Bounds the work of a denied read. A longer list is left empty, and then grants nothing. */
export const keyListBytesMax = 4096

/** Encodes the list, which a rollout appends to its salt. */
export function keyList(keys: readonly CopiedKey[] | undefined): string {
  if (keys === undefined) return ''
  const items = keys.map(({ key, czxid = '', wasPublic }) => `${czxid}:${Number(wasPublic)}:${encodeURIComponent(key)}`)
  const list = listStart + items.join()
  return list.length > keyListBytesMax ? listStart : list
}

/** Appends the list to a revision, as the name of a property without a value, which earlier releases ignore. */
export function withKeys(json: Uint8Array, keys: readonly CopiedKey[] | undefined): Uint8Array {
  if (keys === undefined) return json
  const list = valueOfText(`,"${keyList(keys)}":null}`)
  const data = new Uint8Array(json.length - 1 + list.length)
  data.set(json)
  data.set(list, json.length - 1)
  return data
}

const decoder = new TextDecoder()
/** How far from either end of a copy its list may be. Earlier releases write the audience before the salt. */
const searchedBytes = 4 * keyListBytesMax

/** Returns the encoded items of a copy's list, if it has one. */
export function listIn(data: Uint8Array | undefined): string | undefined {
  const [, list] =
    /[{,]"salt":"\w*\.keys=([^"]*)"/.exec(decoder.decode(data?.subarray(0, searchedBytes))) ??
    /,"\.keys=([^"]*)":null}$/.exec(decoder.decode(data?.subarray(-searchedBytes))) ??
    []
  return list !== undefined && list.length <= keyListBytesMax ? list : undefined
}

/** Returns no keys if the list is missing or invalid. */
export function keysIn(data: Uint8Array | undefined): readonly CopiedKey[] {
  const keys: CopiedKey[] = []
  for (const item of listIn(data)?.split(',') ?? []) {
    const [, czxid, flag, name = ''] = /^(\d+)?:([01]):([^"]*)$/.exec(item) ?? []
    if (flag === undefined) return []
    try {
      keys.push({ key: decodeURIComponent(name), czxid, wasPublic: flag === '1' })
    } catch {
      return []
    }
  }
  return keys
}
