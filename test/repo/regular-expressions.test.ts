/** A regular expression that backtracks can block the event loop on a long text, which costs the process its locks. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { analyse } from 'scslre'
import ts from 'typescript-5.9'

/** The expressions that the checker reports, with the reason why no long text from a user reaches their slow case. */
const exceptions: readonly (readonly [file: string, expression: RegExp, reason: string])[] = [
  ['adapters/bootstrap-kubernetes/kubernetes-lease.ts', /\/+$/, "the API server's URL, from an option"],
  ['adapters/cli/lock/processes.ts', /^\s*(?<pid>\d+)\s+(?<parent>\d+)\s+[^Z\s]\S*\s+(?<name>.*)$/, 'a line of ps'],
  ['adapters/cli/lock/processes.ts', /^NSpid:\s*(?<ids>.*)$/m, 'a file in /proc'],
  ['adapters/cli/lock/start-command.ts', /(\\*)"/g, "an argument of the operator's own command"],
  ['adapters/cli/lock/start-command.ts', /(\\+)$/, "an argument of the operator's own command"],
  ['adapters/cli/run.ts', /=.*$/s, 'the first attempt always matches'],
  ['adapters/operator/handler.ts', /\?(.*)$/s, 'the first attempt always matches'],
  ['adapters/storage-level/opening.ts', /ignoring error.*?(IO error: .*?(\d+\.log): .*)/i, "LevelDB's own log"],
  ['adapters/storage-shared/space.ts', /^\s*0\s+0\s/m, 'a file in /proc'],
  ['lib/base/text-file.ts', /[\r\n]+$/, 'the file that contains the secret'],
  ['lib/core/zab/configuration.ts', /^(?:\w+:\/\/)?(.*?)(?::(\d+))?(?:\/.*)?$/, "a member's address"],
]

/** Returns the literals that can take more than linear time. The analysis is static, so it measures no time. */
function superlinearIn(text: string): string[] {
  const found: string[] = []
  const visit = (node: ts.Node): void => {
    if (ts.isRegularExpressionLiteral(node)) {
      const end = node.text.lastIndexOf('/')
      const { reports } = analyse({ source: node.text.slice(1, end), flags: node.text.slice(end + 1) })
      if (reports.length > 0) found.push(node.text)
    }
    ts.forEachChild(node, visit)
  }
  visit(ts.createSourceFile('source.ts', text, ts.ScriptTarget.Latest))
  return found
}

describe('regular expressions @slow', () => {
  it('take linear time, apart from the listed exceptions', () => {
    const found = ['lib', 'adapters']
      .flatMap((folder) =>
        readdirSync(folder, { recursive: true, encoding: 'utf8' }).map(
          (file) => `${folder}/${file.replaceAll('\\', '/')}`,
        ),
      )
      .filter((file) => file.endsWith('.ts'))
      .flatMap((file) => superlinearIn(readFileSync(file, 'utf8')).map((literal) => `${file}: ${literal}`))
    assert.deepEqual(found.sort(), exceptions.map(([file, expression]) => `${file}: ${expression}`).sort())
  })

  it('are reported if they are quadratic or exponential', () => {
    const source = String.raw`const all = [/\n\s+at /, /\n[ \t]+at /, /^(a+)+$/, /^a+$/]`
    assert.deepEqual(superlinearIn(source), [String.raw`/\n\s+at /`, '/^(a+)+$/'])
  })
})
