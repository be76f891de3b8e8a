/**
 * A rejection that nobody handles ends the application's process. The linter finds every unawaited promise except those
 * behind `void`, so this test guards that operator.
 */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'

/** Returns the callees behind `void`, except those with a `catch`, or below a comment that says "never rejects". */
function unguardedCalls(source: string): string[] {
  return source.split('\n').flatMap((line, index, lines) => {
    if (/^\s*(?:\/\/|\/?\*)|\.catch\(/.test(line) || /never rejects/i.test(lines[index - 1] ?? '')) return []
    return [...line.matchAll(/\bvoid (\(|[\w#.?[\]]+(?=[(<]|$))/g)].map(([, callee = '']) => callee)
  })
}

describe('a call whose result is discarded with void', () => {
  it('is recognized', () => {
    assert.deepEqual(unguardedCalls('const end = (): void => void this.#file?.close()'), ['this.#file?.close'])
    assert.deepEqual(unguardedCalls('void (async () => {})()\nvoid served\n  .then(next)'), ['(', 'served'])
    assert.deepEqual(unguardedCalls('void a().catch(warn)\n// The loop never rejects.\nvoid b()'), [])
  })

  it('has a catch, a comment above it that says why it "never rejects", or an entry in unawaited.txt', () => {
    const reviewed = readFileSync('test/repo/unawaited.txt', 'utf8')
      .split(/\r?\n/)
      .flatMap((line) => {
        const [file, ...callees] = line.split(' ')
        return callees.map((callee) => `${file} ${callee}`)
      })
    const found = ['lib', 'adapters']
      .flatMap((folder) =>
        readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`),
      )
      .map((file) => file.replaceAll('\\', '/'))
      .filter((file) => file.endsWith('.ts') && !file.includes('/browser/'))
      .flatMap((file) => unguardedCalls(readFileSync(file, 'utf8')).map((callee) => `${file} ${callee}`))
    assert.deepEqual(
      found.filter((call) => !reviewed.includes(call)),
      [],
    )
  })
})
