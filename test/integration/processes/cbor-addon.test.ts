/**
 * The application's own use of `cbor-x`. Its native addon, extensions and size limits apply to the whole process, so each
 * case needs a new one.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { toCbor } from '../../../lib/api/values/cbor.ts'

describe('a CBOR value with a date, and with a leading U+FEFF in nested strings and keys', () => {
  const bytes = Uint8Array.of(0xef, 0xbb, 0xbf, ...new Uint8Array(100))
  const strings = [0, 61, 62, 252, 253, 65_533].flatMap((length) =>
    ['\uFEFF', '\uFEFF\uFEFF'].map((prefix) => prefix + 'x'.repeat(length)),
  )
  const input = toCbor(strings.map((text) => ({ [text]: new Map([[text, new Set([text, 'é', bytes, new Date(5)])]]) })))

  for (const [title, preamble] of [
    ['does not use cbor-x', ''],
    ['loads the native addon', "import 'cbor-x'"],
    [
      'encodes dates with a private tag',
      `import { addExtension } from 'cbor-x'
      addExtension({ Class: Date, tag: 40_100, encode: (date, encode) => encode(+date), decode: (ms) => new Date(ms) })`,
    ],
    ['decodes dates as text', "import { addExtension } from 'cbor-x'; addExtension({ tag: 1, decode: String })"],
    ['limits the size of arrays', "import { setSizeLimits } from 'cbor-x'; setSizeLimits({ maxArraySize: 2 })"],
  ]) {
    it(`survives if the application ${title}`, () => {
      const program = `${preamble}
        import { buffer } from 'node:stream/consumers'
        import { fromCbor, toCbor } from '${new URL('../../../lib/api/values/cbor.ts', import.meta.url).href}'
        process.stdout.write(toCbor(fromCbor(await buffer(process.stdin))))`
      const args = ['--import', 'tsx', '--input-type=module', '--eval', program]
      assert.ok(execFileSync(process.execPath, args, { input }).equals(input), 'the value has changed')
    })
  }
})
