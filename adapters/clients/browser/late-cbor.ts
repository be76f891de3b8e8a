/**
 * The browser replacement for lib/api/values/cbor.ts. It loads the CBOR codec lazily, when a client connects with
 * `valueEncoding: 'cbor'`.
 */
type Cbor = typeof import('../../../lib/api/values/cbor.ts')

let cbor: Cbor | undefined

export async function loadCbor(): Promise<void> {
  cbor ??= await import('../../../lib/api/values/cbor.ts')
}

function loaded(): Cbor {
  if (cbor !== undefined) return cbor
  throw new TypeError(
    "the 'cbor' value encoding is not loaded: in a browser, call connect(urls, { valueEncoding: 'cbor' }) first",
  )
}

export const toCbor: Cbor['toCbor'] = (value) => loaded().toCbor(value)
export const fromCbor: Cbor['fromCbor'] = (bytes) => loaded().fromCbor(bytes)
