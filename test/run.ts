/**
 * Runs the tests in folders of test/. A filter is any part of a file's path:
 *
 *     npm test                                       unit, behaviour and repo, without the tests tagged @slow
 *     npm run test:slow                              only their tests that are tagged @slow
 *     npm run test:behaviour -- locks/ api/          only files that match a filter
 *     npm run test:interop -- --skip systems         all files but those that match
 *     npm test -- --grep 'fencing token'             only tests whose title matches
 *     npm test -- --seeded                           only files whose cases depend on START, SEEDS or CI_FULL
 *     npm test -- --list                             prints the files without running them
 *     npm run test:simulation -- --esm swarm/        loads ES modules, which start later but run faster
 *     MEMBER=remote npm test                         only the tests that can reach their member over a connection
 *     MEMBER=thread npm test                         the same, with the member in a thread
 */
import { spawnSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { commandLineOf } from './support/command-line.ts'
import { seededFiles } from './support/seeded-tests.ts'

/** How many files of each folder run at a time. */
const folders: Readonly<Record<string, number>> = {
  unit: 2,
  behaviour: 2,
  repo: 2,
  simulation: 2,
  integration: 2,
  modes: 1,
  interop: 1,
  package: 1,
}

/** The tests that take their ensemble from behaviour/modes/mode.ts. */
const inEveryMode =
  /^test\/behaviour\/(?!ensembles|modes|operator|remote-clients|sessions|.*zookeeper)|\/(?:schedule-clocks|deleted-at-random)\./

const { values, positionals: filters } = commandLineOf(import.meta.filename, {
  folder: { type: 'string', multiple: true, default: Object.keys(folders) },
  skip: { type: 'string', multiple: true, default: [] },
  seeded: { type: 'boolean', default: false },
  list: { type: 'boolean', default: false },
  esm: { type: 'boolean', default: false },
  jobs: { type: 'string' },
  speed: { type: 'string' },
  grep: { type: 'string' },
  reporter: { type: 'string', default: 'spec' },
})

function fail(message: string): never {
  console.error(message)
  process.exit(2)
}

const jobLimits = values.folder.map(
  (name) => folders[name] ?? fail(`unknown test folder ${name}: use ${Object.keys(folders).join(', ')}`),
)
const hasMode = process.env['MEMBER'] !== undefined
const all = values.folder
  .flatMap((name) =>
    readdirSync(`test/${name}`, { recursive: true, encoding: 'utf8' }).map(
      (file) => `test/${name}/${file.replaceAll('\\', '/')}`,
    ),
  )
  .filter((file) => file.endsWith('.test.ts') && (!hasMode || inEveryMode.test(file)))
  .sort()
for (const filter of [...filters, ...values.skip])
  if (!all.some((file) => file.includes(filter))) fail(`no test file of ${values.folder.join(', ')} matches ${filter}`)

const matches = (file: string, parts: readonly string[]): boolean => parts.some((part) => file.includes(part))
const seeded = values.seeded ? seededFiles() : undefined
const files = all
  .filter((file) => (filters.length === 0 || matches(file, filters)) && !matches(file, values.skip))
  .filter((file) => seeded?.has(file) ?? true)
if (files.length === 0) fail('the options leave no test file to run')
const jobs = Math.min(files.length, values.jobs === undefined ? Math.min(...jobLimits) : Number(values.jobs))
const speeds: Readonly<Record<string, string>> = { fast: '(?!.*@slow)', slow: '(?=.*@slow)' }
/** The watchdog waits half as long again, so that any hung test fails within two minutes. */
const hangMs: Readonly<Record<string, number>> = { fast: 60_000, slow: 80_000 }
const speed = values.speed === undefined ? '' : (speeds[values.speed] ?? fail('--speed must be fast or slow'))
const grep = speed === '' ? values.grep : `^${speed}.*(?:${values.grep ?? ''})`
const mocha = [
  'node_modules/mocha/bin/mocha.js',
  `--reporter=${values.reporter}`,
  ...(jobs > 1 ? ['--parallel', `--jobs=${jobs}`] : []),
  // Mocha prefers `require`, for which tsx converts the library to CommonJS. Every use of an import then calls a getter.
  ...(values.esm ? ['--node-option=no-experimental-require-module'] : []),
  ...(hasMode ? ['--require=test/behaviour/modes/exceptions.ts'] : []),
  ...(process.env['NODE_V8_COVERAGE'] ? ['--require=test/support/keep-coverage.ts'] : []),
  ...(values.speed === undefined ? [] : [`--timeout=${hangMs[values.speed]}`, '--require=test/support/watchdog.ts']),
  ...(grep === undefined ? [] : [`--grep=${grep}`]),
]
if (values.list) console.log(files.join('\n'))
else process.exitCode = spawnSync(process.execPath, [...mocha, ...files], { stdio: 'inherit' }).status ?? 1
