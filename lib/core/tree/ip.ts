/** Addresses and networks of the `ip` scheme: IPv4 and IPv6 with an optional prefix length, as in `10.0.0.0/8`. */
import { pushAll } from '../../base/arrays.ts'

/** Whether a string is a valid id for the `ip` scheme: an address with an optional prefix length. */
export function isIpPattern(pattern: string): boolean {
  return parsePattern(pattern) !== undefined
}

/** Whether an address is in the network of an ACL entry. An IPv4-mapped IPv6 address is treated as IPv4. */
export function ipMatches(address: string, entry: { readonly id: string }): boolean {
  const network = networkOf(entry)
  const bytes = addressBytesOf(address)
  if (network === undefined || bytes === undefined || bytes.length !== network.bytes.length) return false
  return bytes.every((byte, index) => {
    const shift = 8 - Math.max(0, Math.min(8, network.bits - index * 8))
    return byte >> shift === (network.bytes[index] as number) >> shift
  })
}

/** Whether every address of one ACL entry's network is in another's. */
export function isSubnet(inner: { readonly id: string }, outer: { readonly id: string }): boolean {
  const [address = ''] = inner.id.split('/')
  return ipMatches(address, outer) && (networkOf(inner)?.bits ?? 0) >= (networkOf(outer)?.bits ?? 0)
}

interface Network {
  readonly bytes: readonly number[]
  readonly bits: number
}

/**
 * Caches the parsed network of each ACL entry. An ACL may have a thousand entries, and every access compares all of
 * them.
 */
const networks = new WeakMap<object, Network | undefined>()

function networkOf(entry: { readonly id: string }): Network | undefined {
  if (!networks.has(entry)) networks.set(entry, parsePattern(entry.id))
  return networks.get(entry)
}

/** Caches the last parsed address, because an ACL check compares the same address with each entry. */
let latest: { readonly address: string; readonly bytes: readonly number[] | undefined } = {
  address: '',
  bytes: undefined,
}

function addressBytesOf(address: string): readonly number[] | undefined {
  if (latest.address !== address) latest = { address, bytes: parseAddress(address) }
  return latest.bytes
}

function parsePattern(pattern: string): Network | undefined {
  const [address = '', prefix, ...rest] = pattern.split('/')
  const bytes = parseAddress(address)
  if (bytes === undefined || rest.length > 0) return undefined
  if (prefix === undefined) return { bytes, bits: bytes.length * 8 }
  const bits = parseDecimal(prefix, bytes.length * 8)
  return bits === undefined ? undefined : { bytes, bits }
}

function parseDecimal(text: string, max: number): number | undefined {
  if (!/^\d{1,3}$/.test(text)) return undefined
  const value = Number(text)
  return value <= max ? value : undefined
}

function parseAddress(address: string): readonly number[] | undefined {
  return parseV4(address) ?? withoutMapping(parseV6(address))
}

function parseV4(address: string): readonly number[] | undefined {
  const parts = address.split('.')
  if (parts.length !== 4) return undefined
  const bytes = parts.map((part) => parseDecimal(part, 255))
  return bytes.every((byte) => byte !== undefined) ? (bytes as number[]) : undefined
}

function parseV6(address: string): readonly number[] | undefined {
  const [head = '', tail, ...rest] = address.split('::')
  if (rest.length > 0) return undefined
  const before = parseGroups(head)
  const after = tail === undefined ? [] : parseGroups(tail)
  if (before === undefined || after === undefined) return undefined
  const missing = 16 - before.length - after.length
  if (tail === undefined ? missing !== 0 : missing < 2) return undefined
  return [...before, ...Array.from({ length: missing }, () => 0), ...after]
}

/** Parses colon-separated IPv6 groups into bytes. The last group may be an IPv4 address. */
function parseGroups(text: string): readonly number[] | undefined {
  if (text === '') return []
  const groups = text.split(':')
  const bytes: number[] = []
  for (const [index, group] of groups.entries()) {
    const v4 = index === groups.length - 1 ? parseV4(group) : undefined
    if (v4 !== undefined) pushAll(bytes, v4)
    else if (/^[0-9a-f]{1,4}$/i.test(group))
      bytes.push(Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 255)
    else return undefined
  }
  return bytes
}

/** Converts an IPv4-mapped address to IPv4. A dual-stack socket reports 10.0.0.1 as `::ffff:10.0.0.1`. */
function withoutMapping(bytes: readonly number[] | undefined): readonly number[] | undefined {
  if (bytes === undefined) return undefined
  const isMapped = bytes.slice(0, 10).every((byte) => byte === 0) && bytes[10] === 255 && bytes[11] === 255
  return isMapped ? bytes.slice(12) : bytes
}
