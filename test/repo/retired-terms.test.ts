/**
 * Keeps retired terms out of the code. Only terms without a legitimate use are listed, so that nobody is pushed into a
 * paraphrase. lib/GLOSSARY.md has the current terms.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'

const retired: readonly (readonly [term: string, replacement: string])[] = [
  ['(?:stands?|standing|stood) still', 'stalls, is blocked'],
  ['desks?', 'job dispatcher'],
  ['succession', 'restart grace period'],
  ['certainty', 'session lease'],
  ['askers?', 'operator client, requester'],
  ['strangers?', 'unauthenticated peer'],
  ['anew', 'again'],
  ['for ever', 'forever'],
  ['also if', 'even if'],
]

/** The retired terms in a text, including the parts of camelCase identifiers, each with its line and replacement. */
function findRetired(text: string): string[] {
  return text.split('\n').flatMap((line, index) => {
    const words = line.replaceAll(/(?<=[a-z])(?=[A-Z])/g, ' ')
    return retired.flatMap(([term, replacement]) => {
      const [found] = new RegExp(`\\b${term}\\b`, 'i').exec(words) ?? []
      return found === undefined ? [] : [`${index + 1}: replace "${found}" with: ${replacement}`]
    })
  })
}

describe('retired terminology check @slow', () => {
  for (const folder of ['lib', 'adapters'])
    it(`finds no retired terms in ${folder}`, () => {
      const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) =>
        /\.(?:ts|md|css|html)$/.test(name),
      )
      assert.ok(files.length > 100)
      const found = files.flatMap((name) =>
        findRetired(readFileSync(`${folder}/${name}`, 'utf8')).map((use) => `${folder}/${name}:${use}`),
      )
      assert.deepEqual(found, [])
    })

  it('flags retired terms in comments and identifiers, but not inside other words', () => {
    assert.deepEqual(findRetired('// The process stood still.\nconst jobDesk = desktop // for every uncertainty'), [
      '1: replace "stood still" with: stalls, is blocked',
      '2: replace "Desk" with: job dispatcher',
    ])
  })
})
