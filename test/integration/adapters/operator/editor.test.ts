/** How the dashboard's editor treats a value. */
import assert from 'node:assert/strict'
import { editable, mayNeedRaw, notationsOf } from '../../../../adapters/operator/browser/data.ts'

describe("the dashboard's editor", () => {
  it('edits JSON with a byte order mark as JSON', () => {
    const bytes = Buffer.from('\uFEFF[1]')
    assert.deepEqual([notationsOf(bytes)[0], JSON.parse(editable(bytes, 'json'))], ['json', [1]])
  })

  it('shows a command with --raw only if it may replace JSON or CBOR with other data', () => {
    const [json, cbor, text] = [Buffer.from('{}'), Uint8Array.of(0xa0), Buffer.from('plain')]
    assert.deepEqual(
      [mayNeedRaw(json, 'text'), mayNeedRaw(cbor, 'hex'), mayNeedRaw(json, 'json'), mayNeedRaw(text, 'text')],
      [true, true, false, false],
    )
  })
})
