/** Test selection for suites that start their tests concurrently, from a hook. */
import { parseArgs } from 'node:util'

/** Whether `--grep` selects the test. Mocha does not expose its filter to hooks, so this reads the command line. */
export function isSelected(test: Mocha.Test): boolean {
  const options = { grep: { type: 'string', short: 'g' } } as const
  const { grep } = parseArgs({ options, strict: false }).values
  return typeof grep !== 'string' || new RegExp(grep).test(test.fullTitle())
}
