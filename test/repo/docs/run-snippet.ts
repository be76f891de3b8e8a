/** Runs a fragment of the manual in the test's process. */
import { compileFunction } from 'node:vm'
import { transformSync } from 'esbuild'

/**
 * Runs `code`, and resolves with the expression `result`. `scope` has the variables that the page leaves to the reader.
 * Imports resolve as they do in the tests.
 */
export async function runSnippet<T>(code: string, scope: Record<string, unknown>, result = ''): Promise<T> {
  const body = code
    .replaceAll(/^import (\w+) from/gm, 'import { default: $1 } from')
    .replaceAll(/^import (\{.*\}) from ('.*')/gm, 'const $1 = await load($2)')
  const { code: source } = transformSync(`async function run() {\n${body}\nreturn ${result}\n}`, { target: 'node20' })
  const variables = { ...scope, load: (name: string) => import(name) }
  return compileFunction(`${source}\nreturn run()`, Object.keys(variables))(...Object.values(variables))
}
