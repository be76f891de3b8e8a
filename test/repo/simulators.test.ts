/** Checks the command that runs the simulators, and the table that says which groups a change needs. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { simulators } from '../simulation/simulators.ts'

const sim = (...words: string[]) =>
  spawnSync(process.execPath, ['--import=tsx', 'test/simulation/run.ts', ...words], { encoding: 'utf8' })

describe('npm run sim', () => {
  it('has a runner or test files for each simulator', () => {
    const files = readdirSync('test/simulation', { recursive: true, encoding: 'utf8' }).map((name) =>
      `test/simulation/${name}`.replaceAll('\\', '/'),
    )
    for (const [name, { program, tests = [] }] of Object.entries(simulators)) {
      const hasFile = (filter: string) => files.some((file) => file.endsWith('.test.ts') && file.includes(filter))
      assert.ok(program ? existsSync(program.at(-1) as string) : tests.length > 0 && tests.every(hasFile), name)
    }
  })

  it('lists the simulators for --help and for an unknown name @slow', () => {
    const [help, unknown] = [sim('--help'), sim('wrold')]
    assert.deepEqual([help.status, unknown.status], [0, 2])
    for (const { checks } of Object.values(simulators))
      assert.ok(help.stdout.includes(checks) && unknown.stderr.includes(checks), checks)
  })

  it('prints the command that repeats a failure with fresh seeds @slow', () => {
    const { status, stdout } = sim('fuzz', '--seeds=2', '--skip', 'no-such-file')
    assert.equal(status, 2)
    assert.match(stdout, /^To repeat it: npm run sim -- fuzz --seed \d+ --seeds 2 --skip no-such-file$/m)
  })
})

describe('.ci/README.md', () => {
  it('requires at most four groups for a change, all of which exist', () => {
    const steps = readFileSync('.ci/steps.sh', 'utf8')
    const groups = [...steps.matchAll(/^(?:full|nightly)_groups\+?='(.*)'/gm)].flatMap(([, list]) => list?.split(' '))
    const table = /\| change in \| groups \|\n.*\n((?:\|.*\n)+)/.exec(readFileSync('.ci/README.md', 'utf8'))?.[1]
    for (const row of (table ?? assert.fail('the table is missing')).trim().split('\n')) {
      const named = [...(row.split('|')[2] ?? '').matchAll(/`(.+?)`/g)].map(([, name]) => name)
      assert.ok(named.length > 0 && named.length <= 4 && named.every((name) => groups.includes(name)), row)
    }
  })
})
