/** How the dashboard's editor treats a value. */
import assert from 'node:assert/strict'
import { commandLine } from '../../../../adapters/operator/browser/command.ts'
import { editable, entered, notationsOf } from '../../../../adapters/operator/browser/data.ts'

describe("the dashboard's editor", () => {
  it('edits JSON with a byte order mark as JSON', () => {
    const bytes = Buffer.from('\uFEFF[1]')
    assert.deepEqual([notationsOf(bytes)[0], JSON.parse(editable(bytes, 'json'))], ['json', [1]])
  })

  it('keeps the layout of the stored value', () => {
    const written = (text: string, notation: 'json' | 'text', stored: string) =>
      entered(text, notation, Buffer.from(stored))
    assert.deepEqual(written('{\n  "a b": 12345678901234567890\n}', 'json', '{}'), {
      text: '{"a b":12345678901234567890}',
    })
    assert.deepEqual(written('[\n  2\n]', 'json', '[\n  1\n]'), { text: '[\n  2\n]' })
    assert.deepEqual(written('{"max": 15,}', 'json', '{}'), { text: '{"max": 15,}' })
    assert.deepEqual(written('a\nc', 'text', 'a\r\nb'), { text: 'a\r\nc' })
  })

  it('shows no command that a shell or a terminal would damage', () => {
    for (const value of ['x'.repeat(200_000), 'a\0', 'a\tb', 'a\rb', '\ud800'])
      assert.equal(commandLine({ args: ['set', '/a', value] }), undefined)
    assert.equal(
      commandLine({ args: ['set', '/a', '-1'], flags: { raw: false, reason: '-> ticket' } }),
      "npx --no embedded-coord set /a '--reason=-> ticket' -- -1",
    )
  })
})
