/**
 * Checks that the documentation's lists match the code, its links resolve, and the tests that it names exist.
 * test/package/doc-examples.test.ts runs its examples.
 */

import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, posix } from 'node:path'
import { dataBytesMax, errorCodes } from 'embedded-coord'
import { joinOptionNames } from '../../../lib/api/options/join-option-scopes.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { pages, root, textOf } from './pages.ts'

/** Returns the cells of each table row whose first cell is a name in backticks, keyed by that name. */
function rowsOf(page: string): Map<string, readonly string[]> {
  const rows = new Map<string, readonly string[]>()
  for (const [line, name] of textOf(page).matchAll(/^\| `([^`]+)` +\|.*$/gm)) {
    assert.ok(line.startsWith('| `timing.') || !rows.has(name as string), `${page} has ${name} twice`)
    const cells = line.split(/(?<!\\)\|/).map((cell) => cell.trim())
    rows.set(name as string, cells.slice(2, -1))
  }
  return rows
}

describe('docs/reference/errors.md', () => {
  const rows = [...rowsOf('docs/reference/errors.md')].filter(([code]) => code.startsWith('COORD_'))

  it('lists every error code, with a description and a fix for each code that the library throws', () => {
    assert.deepEqual(rows.map(([code]) => code).sort(), Object.keys(errorCodes).filter(isRaised).sort())
    for (const [code, cells] of rows) assert.ok(cells.length === 2 && cells.every((cell) => cell !== ''), code)
    for (const code of Object.keys(errorCodes))
      assert.ok(textOf('docs/reference/errors.md').includes(`\`${code}\``), code)
  })

  it('lists the error codes that leave the outcome of an operation unknown', () => {
    const [, sentence = ''] = /^These codes never make.*?: (.*?)\./m.exec(textOf('docs/reference/errors.md')) ?? []
    const open = Object.entries(errorCodes).filter(([, { retryable }]) => !retryable)
    assert.equal(
      sentence,
      open
        .map(([code]) => `\`${code}\``)
        .sort()
        .join(', '),
    )
  })
})

const sources = ['lib', 'adapters'].flatMap((folder) =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts') && name !== 'errors.ts')
    .map((name) => readFileSync(join(root, folder, name), 'utf8')),
)

const isRaised = (code: string): boolean => sources.some((text) => new RegExp(`'${code}'`).test(text))

describe('docs/reference/options.md', () => {
  it('documents every option of joinEnsemble', () => {
    const [, section = ''] = textOf('docs/reference/options.md').split(/^## /m)
    const documented = [...section.matchAll(/^\| `(\w+)` \|/gm)].map(([, name]) => name as string)
    assert.deepEqual(documented.sort(), joinOptionNames.toSorted())
  })
})

describe('docs/reference/limits.md', () => {
  it('states the current tree and session limits', () => {
    const { timeoutMs, outstandingCallsMax, allOutstandingCallsMax, watchesMax, window } = defaultLimits.session
    const page = textOf('docs/reference/limits.md')
    assert.ok(page.includes(`${dataBytesMax.toLocaleString('en')} bytes (\`dataBytesMax\`)`))
    for (const value of [
      timeoutMs.min,
      timeoutMs.max,
      outstandingCallsMax,
      allOutstandingCallsMax,
      watchesMax,
      window.changes,
    ])
      assert.ok(page.includes(value.toLocaleString('en')), `${value}`)
  })
})

/** The anchors of the page's headings. */
function anchorsOf(page: string): ReadonlySet<string> {
  const headings = [...textOf(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => heading.toLowerCase())
  return new Set(headings.map((heading) => heading.replaceAll(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-')))
}

describe('shell commands in the docs', () => {
  // Interactive zsh, the default shell on macOS, treats `#` as an argument.
  for (const page of pages) {
    it(`contain no shell comments in ${page}, so they can be pasted into any shell`, () => {
      const blocks = [...textOf(page).matchAll(/^```(?:sh|bash|console)\n(?<lines>.*?)^```$/gms)]
      const commented = blocks.flatMap(({ groups }) => groups?.['lines']?.match(/^.*(?:^|\s)#.*$/gm) ?? [])
      assert.deepEqual(commented, [])
    })
  }
})

describe('links in the docs', () => {
  for (const page of pages) {
    it(`point only to existing files in ${page}`, () => {
      const dead = [...textOf(page).matchAll(/\]\((?!\w+:|#)(?<target>[^)#\s]+)(?:#[^)]*)?\)/g)]
        .map(({ groups }) => groups?.['target'] ?? '')
        .filter((target) => !existsSync(join(root, posix.dirname(page), target)))
      assert.deepEqual(dead, [])
    })

    it(`point only to existing headings in ${page}`, () => {
      const dead = [...textOf(page).matchAll(/\]\((?<target>[^):\s]*\.md)?#(?<anchor>[^)]+)\)/g)]
        .map(
          ({ groups }) =>
            [
              posix.join(posix.dirname(page), groups?.['target'] ?? posix.basename(page)),
              groups?.['anchor'] ?? '',
            ] as const,
        )
        .filter(([target, anchor]) => !anchorsOf(target).has(anchor))
      assert.deepEqual(dead, [])
    })
  }
})
