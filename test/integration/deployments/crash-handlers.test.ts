/** Crash handlers on the Node.js that runs the tests. The group `runtimes` covers the other runtimes. */
import { crashHandlerSuite } from '../../package/runtimes/crash-handlers.ts'
import { Bundle } from '../../support/bundle.ts'

const sourceOf = (program: string): string => `test/package/runtimes/programs/${program}.ts`

describe('a process with a running job', () => {
  let bundle: Bundle
  before(async () => (bundle = await Bundle.of(['shutdown', 'uncaught'].map(sourceOf))))
  after(() => bundle[Symbol.dispose]())

  crashHandlerSuite('node', (program, ...args) => [process.execPath, bundle.programOf(sourceOf(program)), ...args])
})
