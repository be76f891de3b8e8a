/** Runs the commands and examples of the guides to single executables and adapters, against the packed package. */
import assert from 'node:assert/strict'
import { copyFileSync, cpSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { snippetOf } from '../../repo/docs/pages.ts'
import { stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { npm } from '../../support/install.ts'
import { Project } from './project.ts'
import { newestBinary } from './runtimes.ts'

const blockOf = (guide: string, heading: string): string => snippetOf(`docs/guides/${guide}.md`, heading)

describe('the guides', function () {
  this.timeout(900_000)
  const project = new Project()
  const service = blockOf('frameworks', 'The service')

  /** Builds an executable, and returns its directory, in which no package can be resolved. */
  async function build(runtime: string, source: string): Promise<string> {
    writeFileSync(join(project.folder, 'service.mjs'), source)
    const commands = blockOf('frameworks', `Building with ${runtime === 'bun' ? 'Bun' : 'Node.js'}`)
    await project.run(['sh', '-ec', commands], { PATH: `${dirname(newestBinary(runtime))}:${process.env['PATH']}` })
    const directory = project.isolatedDirectory()
    copyFileSync(join(project.folder, 'service'), join(directory, 'service'))
    return directory
  }

  for (const runtime of ['node-20', 'node-24', 'bun'])
    it(`build an executable with ${runtime} whose three copies keep their data through a kill`, async () => {
      const directory = await build(runtime, service)
      const ports = await freePorts(3)
      const peers = `PEERS=${ports.map((port) => `ws://127.0.0.1:${port}`).join()}`
      for (const expected of ['1,2,3', '4,5,6']) {
        const copies = ports.map((port) =>
          project.start(['env', '--chdir', directory, peers, `PORT=${port}`, './service']),
        )
        const numbers = await Promise.all(copies.map(({ printed }) => printed(/^start number (\d+)$/m)))
        assert.equal(numbers.sort().join(), expected)
        const inDirectory = (script: string) => project.run(['env', '--chdir', directory, peers, 'sh', '-ec', script])
        assert.match(await inDirectory(blockOf('frameworks', 'The command-line tool')), /^quorum available/)
        const locked = './service coord lock /deploys --peers $PEERS -- sh -c "echo locked; exit 7" || echo $?'
        assert.match(await inDirectory(`rm backup.snapshot; ${locked}`), /^locked\n7$/m)
        await Promise.all(copies.map(({ child }) => stop(child, 'SIGKILL')))
      }
    })

  it('are cited by the error for `thread` in a Node.js executable', async () => {
    const source = "import { joinEnsemble } from 'embedded-coord'\njoinEnsemble({ thread: true }).catch(console.log)"
    assert.match(
      await project.run([join(await build('node-24', source), 'service')]),
      /frameworks\.md#single-executables/,
    )
  })

  it('keep a member in a sublevel of the application’s database', async () => {
    writeFileSync(join(project.folder, 'sublevel.mjs'), blockOf('adapters', 'Using an abstract-level database'))
    for (const starts of ['1\n', '2\n']) assert.equal(await project.run([process.execPath, 'sublevel.mjs']), starts)
  })

  it('name the versions of level that work, and older versions are rejected', async () => {
    const versions = [7, 8, 9, 10]
    npm(
      project.folder,
      'install',
      '--no-audit',
      '--no-fund',
      ...versions.map((major) => `level${major}@npm:level@${major}`),
    )
    for (const major of versions) {
      const program = `const level = require('level${major}')
        require('embedded-coord').joinEnsemble({ storage: new (level.Level ?? level)('level-${major}') })
          .then((coord) => coord.counter('/starts').add().finally(() => coord.close())).then(console.log, console.log)`
      for (const starts of [/^1$/m, /^2$/m])
        assert.match(
          await project.run([process.execPath, '-e', program]),
          major < 9 ? /TypeError: .*level 9 or 10/ : starts,
        )
    }
  })

  it('have example adapters that type-check and pass their suites', async () => {
    cpSync('examples/adapters', project.folder, { recursive: true })
    npm(project.folder, 'install', '--no-audit', '--no-fund', '@types/node@24')
    const flags = '--strict --noEmit --module nodenext --allowImportingTsExtensions --types node'.split(' ')
    await project.run([join(process.cwd(), 'node_modules/.bin/tsc'), ...flags, 'adapters.test.ts'])
    const output = await project.run([newestBinary('node-24'), '--test', '--test-reporter=tap', 'adapters.test.ts'])
    const missing = [...output.matchAll(/# SKIP .* has no (\w+)/g)].map(([, method]) => method)
    assert.deepEqual(missing, ['dialer'])
  })
})
