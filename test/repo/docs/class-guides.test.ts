/** The site's API reference takes examples from the guides, so an edit of a guide can break its build. */
import assert from 'node:assert/strict'

const source = new URL('../../../docs/site/class-guides.js', import.meta.url)

describe('the main classes of the API reference', () => {
  it('each have an example in their guide', async () => {
    const { classGuides, readClassGuide } = await import(source.href)
    for (const [name, [, selector]] of classGuides) assert.ok(readClassGuide(name).example.includes(selector), name)
  })
})
