/**
 * No decision may compare the wall clocks of two machines, because either clock may be off by hours (design D10). A
 * function that has to compare them must say so in its comment, and describe the effect of a wrong clock.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const phrase = 'wall clocks of two machines'
const ownClock = /\b(wallNow|wallMs|Date\.now)\b/
/** Timestamps in the tree come from the leader's wall clock at the time that it created the entry. */
const othersClock = /\.timeMs\b|\b(mtime|ctime|submittedAt|changedAt)\b(?!:)/

/** Legacy code is exempt, because it must keep the behaviour of older releases. */
const ofReleased = /(^|[\\/])legacy-/

/**
 * Splits a file into its functions and methods, each with its comment. This relies on the formatter putting each
 * closing brace on its own line.
 */
const functionsIn = (text: string): string[] =>
  text
    .split(/^\}$/m)
    .flatMap((code) => (/^(?:export )?(?:abstract )?class /m.test(code) ? code.split(/^ {2}\}$/m) : [code]))

/**
 * Returns the first line of each function that compares the local wall clock with another machine's clock without
 * documenting it.
 */
function silentIn(text: string): string[] {
  const says = (code: string): boolean => code.replace(/\s+(\*|\/\/)?\s*/g, ' ').includes(phrase)
  const functions = functionsIn(text)
  // A documented function is responsible for the timestamps that callers pass to it.
  const saying = functions.filter(says).flatMap((code) => /^(?:async )?function (\w+)/m.exec(code)?.[1] ?? [])
  const isSilent = (code: string): boolean => {
    const bare = code.replace(/^\s*(\/\*\*|\*|\/\/).*$/gm, '')
    const rest = saying.reduce((left, name) => left.replace(new RegExp(`\\b${name}\\(.*`), ''), bare)
    return ownClock.test(rest) && othersClock.test(rest)
  }
  const heads = functions.filter((code) => !says(code) && isSilent(code))
  return heads.map((code) => /^ {0,2}[\w#].*\{$/m.exec(code)?.[0].trim() ?? code.trim())
}

describe('the lint check for wall clock comparisons across machines', () => {
  it('finds no undocumented comparisons in the sources', () => {
    const silent: string[] = []
    for (const folder of ['lib', 'adapters']) {
      for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
        if (!name.endsWith('.ts') || ofReleased.test(name)) continue
        for (const head of silentIn(readFileSync(join(folder, name), 'utf8'))) silent.push(`${folder}/${name}: ${head}`)
      }
    }
    assert.deepEqual(silent, [])
  })

  it('flags a function that compares two machines’ wall clocks without documenting it', () => {
    const code = 'function isOld(clock: Clock) {\n  return clock.wallNow() - stat.mtime > 5000\n}\n'
    assert.deepEqual(silentIn(code), ['function isOld(clock: Clock) {'])
    assert.deepEqual(silentIn(`/** Compares the wall clocks of\n * two machines. */\n${code}`), [])
  })
})
