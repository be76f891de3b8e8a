/** A spread into a call puts every element on the stack, so a user's data can overflow it. lib/base/arrays.ts has replacements. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'

const spreadIntoBuiltIn =
  /(?:Math\.m(?:in|ax)|\.(?:push|unshift|splice|concat|fromCharCode|fromCodePoint))\(\s*(?:[^()[\]{}]*,\s*)?\.\.\./g

/** These spread only arrays of a fixed maximum length. */
const bounded = ['lib/base/arrays.ts', 'adapters/clients/browser/bytes.ts', 'adapters/operator/browser/headline.ts']

const spreadsIn = (text: string): string[] => text.match(spreadIntoBuiltIn) ?? []

describe('argument spreads', () => {
  it('go into no built-in function that takes any number of arguments', () => {
    const found = ['lib', 'adapters']
      .flatMap((folder) =>
        readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(
          (file) => `${folder}/${file.replaceAll('\\', '/')}`,
        ),
      )
      .filter((file) => file.endsWith('.ts') && !bounded.includes(file))
      .flatMap((file) => spreadsIn(readFileSync(file, 'utf8')).map((spread) => `${file}: ${spread}`))
    assert.deepEqual(found, [])
  })

  it('are recognized after other arguments, but not inside an array or an object', () => {
    assert.equal(spreadsIn('a.concat(...b); Math.max(0,\n...c); a.push({ d, ...e }); a.concat([...f])').length, 2)
  })
})
