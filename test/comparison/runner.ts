/** The child process that runs one family's scenarios on one build. Copies of the package share global state. */
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { installed } from '../released/build.ts'
import { type Api, deliberateCrash, type Family, type Outcome, type Scenario } from './scenario.ts'

export interface Request {
  readonly name: string
  readonly seed: number
}

const [folder = '', familyFile = '', seeds = ''] = process.argv.slice(2)
const warnings = new Set<string>()
let hasUnhandledRejection = false

async function load(home: string): Promise<Api> {
  const entry = (path: string) => import(pathToFileURL(join(home, 'dist', `${path}.js`)).href)
  const paths = ['adapters/clients/client', 'adapters/clients/index', 'adapters/metrics/index', 'lib/testing/index']
  const entries = await Promise.all([...paths, 'lib/index'].map(entry))
  const api: Api = Object.assign({ recipes: await entry('lib/recipes/index') }, ...entries)
  api.setWarningHandler(({ code }) => warnings.add(code))
  return api
}

// The family loads first, because it may replace the timers that the library captures (remote-clients.ts).
const family: Family = (await import(pathToFileURL(familyFile).href)).scenarios
const scenarios = new Map(Array.from(family(JSON.parse(seeds)), (scenario) => [scenario.name, scenario]))
const api = await load(folder)

async function run({ name, seed }: Request): Promise<Outcome> {
  warnings.clear()
  hasUnhandledRejection = false
  let ending = 'ok'
  const outcome = await (scenarios.get(name) as Scenario)
    .run(api, { seed, warnings, load: (release) => load(installed(release)) })
    .catch((error: Error): Outcome => {
      ending = error.message.replace(/^seed \d+: /, '')
      return {}
    })
  await setImmediate()
  return {
    ...outcome,
    violations: { ...outcome.violations, 'unhandled rejection': hasUnhandledRejection },
    results: { ...outcome.results, scenario: ending },
    warnings: [...warnings].sort(),
  }
}

process.on('unhandledRejection', (reason) => (hasUnhandledRejection ||= Object(reason).message !== deliberateCrash))
process.on('message', (request: Request) => void run(request).then((outcome) => process.send?.(outcome)))
process.on('disconnect', () => process.exit())
