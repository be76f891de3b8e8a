/**
 * Shortcuts for field names, which make up most of a message. They do not change the encoding: an object that matches no
 * layout takes the general path.
 */

/** A short ASCII string in CBOR, as little-endian words that are written or compared four bytes at a time. */
export class EncodedName {
  readonly text: string
  /** The encoded length in bytes. */
  readonly length: number
  readonly #words: number[] = []
  /** Selects the bytes of the last word that belong to the name. */
  readonly #lastMask: number

  /** @param text - At most 255 ASCII characters. */
  constructor(text: string) {
    const head = text.length < 24 ? [0x60 | text.length] : [0x78, text.length]
    const bytes = [...head, ...Array.from(text, (char) => char.charCodeAt(0))]
    for (const [at, byte] of bytes.entries())
      this.#words[at >> 2] = (this.#words[at >> 2] ?? 0) | (byte << (8 * (at % 4)))
    this.text = text
    this.length = bytes.length
    const paddingBytes = 4 * this.#words.length - bytes.length
    this.#lastMask = (0xffff_ffff >>> (8 * paddingBytes)) | 0
  }

  /** May overwrite three more bytes. */
  writeAt(view: DataView, at: number): void {
    const words = this.#words
    for (let index = 0; index < words.length; index += 1) view.setInt32(at + 4 * index, words[index] as number, true)
  }

  /** May miss a name that is followed by fewer than three of the `left` bytes. */
  isAt(view: DataView, at: number, left: number): boolean {
    const words = this.#words
    const last = words.length - 1
    if (left < 4 * words.length) return false
    for (let index = 0; index < last; index += 1) if (view.getInt32(at + 4 * index, true) !== words[index]) return false
    return (view.getInt32(at + 4 * last, true) & this.#lastMask) === words[last]
  }
}

type Build = (values: readonly unknown[]) => Record<string, unknown>

/** The most frequent objects. V8 creates a literal several times faster than it adds fields by computed names. */
const builders: readonly Build[] = [
  (v) => ({ kind: v[0], id: v[1], result: v[2], zxid: v[3] }),
  (v) => ({ kind: v[0], id: v[1], result: v[2], zxid: v[3], watched: v[4] }),
  (v) => ({ path: v[0] }),
  (v) => ({ path: v[0], isAlone: v[1] }),
  (v) => ({ kind: v[0], id: v[1], read: v[2], consistency: v[3], patient: v[4] }),
  (v) => ({ kind: v[0], id: v[1], operation: v[2], cxid: v[3], answeredThrough: v[4] }),
  (v) => ({
    kind: v[0],
    items: v[1],
    received: v[2],
    zxid: v[3],
    serving: v[4],
    level: v[5],
    durability: v[6],
    vouchedAt: v[7],
    confirmedMs: v[8],
    heardAt: v[9],
    isPing: v[10],
  }),
  (v) => ({ kind: v[0], calls: v[1], received: v[2], sentAt: v[3], isPing: v[4] }),
  (v) => ({ kind: v[0], stream: v[1], events: v[2], through: v[3], merged: v[4], staysPulled: v[5] }),
  (v) => ({ kind: v[0], event: v[1] }),
  (v) => ({ kind: v[0], event: v[1], first: v[2], changes: v[3] }),
  (v) => ({ type: v[0], path: v[1], data: v[2], stat: v[3] }),
  (v) => ({ type: v[0], data: v[1], stat: v[2] }),
  (v) => ({ type: v[0], stat: v[1] }),
  (v) => ({ type: v[0], path: v[1], watch: v[2] }),
  (v) => ({ type: v[0], path: v[1], data: v[2], version: v[3] }),
  (v) => ({ type: v[0], path: v[1], stat: v[2] }),
  (v) => ({ type: v[0], path: v[1], zxid: v[2] }),
  (v) => ({ type: v[0], path: v[1], request: v[2] }),
  (v) => ({ type: v[0], answer: v[1] }),
  (v) => ({ type: v[0], results: v[1] }),
  (v) => ({ type: v[0], children: v[1], stat: v[2] }),
  (v) => ({ type: v[0], code: v[1], path: v[2] }),
  (v) => ({ type: v[0] }),
  (v) => ({ data: v[0], type: v[1], path: v[2], zxid: v[3] }),
  (v) => ({ of: v[0], zxid: v[1] }),
  (v) => ({ outcome: v[0] }),
  (v) => ({ outcome: v[0], value: v[1] }),
  (v) => ({
    czxid: v[0],
    mzxid: v[1],
    pzxid: v[2],
    ctime: v[3],
    mtime: v[4],
    version: v[5],
    cversion: v[6],
    aversion: v[7],
    ephemeralOwner: v[8],
    dataLength: v[9],
    numChildren: v[10],
  }),
]

/** A sequence of field names, as a node of a prefix tree. */
export interface Layout {
  readonly names: readonly string[]
  readonly last: EncodedName
  /** The layouts that continue this layout with one more field. */
  readonly longer: Layout[]
  /** Creates the object from its values, if a frequent object has exactly these fields. */
  build: Build | undefined
}

export function layoutAfter({ longer }: Layout, name: string): Layout | undefined {
  for (const layout of longer) if (layout.last.text === name) return layout
  return undefined
}

function newLayout(names: readonly string[]): Layout {
  return { names, last: new EncodedName(names.at(-1) ?? ''), longer: [], build: undefined }
}

function prefixTree(): Layout {
  const root = newLayout([])
  for (const build of builders) {
    let layout = root
    for (const name of Object.keys(build([]))) {
      if (layoutAfter(layout, name) === undefined) layout.longer.push(newLayout([...layout.names, name]))
      layout = layoutAfter(layout, name) as Layout
    }
    layout.build = build
  }
  return root
}

export const emptyLayout: Layout = prefixTree()
