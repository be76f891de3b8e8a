/**
 * Importing `cbor-x` loads its native addon for the whole process, which changes how strings are decoded. Each case
 * needs a new process.
 */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { toCbor } from '../../../lib/api/values/cbor.ts'

describe('a leading U+FEFF in nested CBOR strings and keys', () => {
  const bytes = Uint8Array.of(0xef, 0xbb, 0xbf, ...new Uint8Array(100))
  const strings = [0, 61, 62, 252, 253, 65_533].flatMap((length) =>
    ['\uFEFF', '\uFEFF\uFEFF'].map((prefix) => prefix + 'x'.repeat(length)),
  )
  const input = toCbor(strings.map((text) => ({ [text]: new Map([[text, new Set([text, 'é', bytes])]]) })))

  for (const [title, preamble] of [
    ['without', ''],
    ['with', "import 'cbor-x'"],
  ]) {
    it(`survives decoding ${title} the native addon`, () => {
      const program = `${preamble}
        import { buffer } from 'node:stream/consumers'
        import { fromCbor, toCbor } from '${new URL('../../../lib/api/values/cbor.ts', import.meta.url).href}'
        process.stdout.write(toCbor(fromCbor(await buffer(process.stdin))))`
      const args = ['--import', 'tsx', '--input-type=module', '--eval', program]
      assert.ok(execFileSync(process.execPath, args, { input }).equals(input), 'the value has changed')
    })
  }
})
