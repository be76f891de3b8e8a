/**
 * examples/take-over demonstrates the README's leader election, which test/package/tarball/first-steps.test.ts runs.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { animationOf } from '../../../examples/take-over/animation.ts'
import { root } from './pages.ts'
import { readmePrograms } from './together.ts'

describe('the take-over demo', () => {
  it("runs the same code as the README's leader election @slow", () => {
    const program = readFileSync(join(root, 'examples/take-over/mailer.mjs'), 'utf8')
    assert.equal(program, readmePrograms[1]?.code)
  })

  it('is rendered as an SVG animation that shows each line at its recorded time', () => {
    const picture = animationOf([
      { atMs: 0, text: '$ a < b & c' },
      { atMs: 1000, text: 'done' },
    ])
    assert.match(picture, />\$ a &lt; b &amp; c<\/text>/)
    assert.match(picture, /@keyframes l1\{0%,25\.00%\{opacity:0\}/)
    assert.match(picture, /animation:4000ms/)
  })
})
