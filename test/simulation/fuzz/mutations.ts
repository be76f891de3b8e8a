/** Mutates the fields of a valid message to boundary values or to values of another type. */
import { aclLimits } from '../../../lib/core/tree/acl.ts'
import { dataBytesMax, multiReadMax, pathLengthMax } from '../../../lib/core/tree/request-limits.ts'
import type { Random } from '../../../lib/testing/random.ts'

const around = (limit: number): readonly number[] => [limit - 1, limit, limit + 1]
const lengths = [0, 1, 2, ...around(64), ...around(aclLimits.idLength), ...around(pathLengthMax)]
const numbers = [
  0,
  -0,
  1,
  -1,
  0.5,
  2 ** 31 - 1,
  2 ** 31,
  2 ** 32,
  2 ** 53 - 1,
  2 ** 53,
  Number.NaN,
  Number.POSITIVE_INFINITY,
]
const texts = [
  '',
  '/',
  '//',
  '/../x',
  '\0',
  '\n',
  '\ud800',
  '/\udc00',
  'ü',
  '😀',
  '__proto__',
  'constructor',
  '/zookeeper/quota/x',
]
const bigints = [0n, 1n, -1n, 2n ** 63n - 1n, 2n ** 63n, 2n ** 64n]
const others = [undefined, null, true, [], {}, 'x', 0, 1n, new Uint8Array(1)]

/** Returns a boundary value of the same type or, one time in five, a value of any type. */
function otherThan(value: unknown, random: Random, countMax: number): unknown {
  if (random.chance(0.2)) return random.pick(others)
  if (typeof value === 'number') return random.pick(numbers)
  if (typeof value === 'bigint') return random.pick(bigints)
  if (typeof value === 'boolean') return !value
  if (value instanceof Uint8Array) return new Uint8Array(random.pick([...lengths, ...around(dataBytesMax)]))
  if (typeof value === 'string') {
    if (random.chance(0.5)) return random.pick(texts)
    return `${value.startsWith('/') ? '/' : ''}${'x'.repeat(random.pick(lengths))}`
  }
  if (Array.isArray(value)) {
    const [first] = value
    return Array.from(
      { length: Math.min(countMax, random.pick([0, 2, ...around(aclLimits.entries), ...around(multiReadMax)])) },
      () => first,
    )
  }
  return random.pick(others)
}

/** Returns a copy with one field or element mutated. A replaced list has at most `countMax` elements. */
export function mutated(value: unknown, random: Random, countMax: number = Number.POSITIVE_INFINITY): unknown {
  const isLeaf = typeof value !== 'object' || value === null || value instanceof Uint8Array
  if (isLeaf || random.chance(0.1)) return otherThan(value, random, countMax)
  if (Array.isArray(value)) {
    if (value.length === 0) return otherThan(value, random, countMax)
    const index = random.between(0, value.length - 1)
    return value.map((item, at) => (at === index ? mutated(item, random, countMax) : item))
  }
  const names = Object.keys(value)
  if (names.length === 0 || random.chance(0.05))
    return { ...value, [random.pick(['superDigest', 'x'])]: random.pick(others) }
  const name = random.pick(names)
  return { ...value, [name]: mutated((value as Record<string, unknown>)[name], random, countMax) }
}

/** Returns a copy with a few corrupted bytes, sometimes truncated or extended. */
export function damaged(bytes: Uint8Array, random: Random): Uint8Array {
  const copy = Uint8Array.from(bytes)
  for (let count = random.between(1, 3); count > 0 && copy.length > 0; count -= 1)
    copy[random.between(0, copy.length - 1)] = random.pick([0, 0x7f, 0x80, 0xff, random.between(0, 255)])
  if (random.chance(0.2)) return copy.subarray(0, random.between(0, copy.length))
  return random.chance(0.1) ? Buffer.concat([copy, random.bytes(20)]) : copy
}
