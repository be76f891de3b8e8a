/** Runs three processes on the example adapters, and operates them with the script of the adapters guide. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { snippetOf } from '../../repo/docs/pages.ts'
import { ended } from '../../repo/docs/together.ts'
import { kill } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { until } from '../../support/until.ts'
import { Project, type Started } from './project.ts'
import { newestBinary } from './runtimes.ts'

const guide = 'docs/guides/adapters.md'
const secret = 'a secret that is only for this test'
const all = [1, 2, 3] as const

/** The guide's member, with its number and further options as arguments. */
function memberProgram(ports: readonly number[]): string {
  const joining = snippetOf(guide, 'Using a custom adapter')
    .replace('TcpTransport(7401)', `TcpTransport(${JSON.stringify(ports)}[number - 1])`)
    .replaceAll(/:740(\d)/g, (_, number) => `:${ports[number - 1]}`)
    .replaceAll("'orders-1", "'orders-' + number + '")
    .replace('joinEnsemble({', `joinEnsemble({ secret: '${secret}', ...JSON.parse(options),`)
  return `const [number, options] = process.argv.slice(2)\n${joining}\nconsole.log('joined')`
}

describe('three processes on the example adapters', function () {
  this.timeout(900_000)
  const project = new Project()

  it("survive kill -9, and recover from a lost majority with the guide's script", async () => {
    cpSync('examples/adapters', project.folder, { recursive: true })
    const at = (name: string): string => join(project.folder, name)
    assert.ok(readFileSync(at('coord.mjs'), 'utf8').endsWith(snippetOf(guide, 'Using the CLI with custom adapters')))
    const [node, ports] = [newestBinary('node-24'), await freePorts(3)]
    writeFileSync(at('member.mjs'), memberProgram(ports))

    const members = new Map<number, Started>()
    const start = (number: number, options: object = {}): Started => {
      const member = project.start([node, 'member.mjs', `${number}`, JSON.stringify(options)])
      members.set(number, member)
      return member
    }
    const startAll = (options?: object): Promise<unknown> =>
      Promise.all(all.map((number) => start(number, options).printed(/^joined$/m)))
    const crash = (...numbers: readonly number[]): Promise<unknown> =>
      Promise.all(numbers.map((number) => kill((members.get(number) as Started).child)))
    const wipe = (number: number): void => {
      for (const suffix of ['', '-wal']) rmSync(at(`orders-${number}.db${suffix}`), { force: true })
    }
    const environment = {
      COORD_SECRET: secret,
      COORD_PEERS: ports.map((port) => `tcp://127.0.0.1:${port}`).join(),
      NODE_NO_WARNINGS: '1',
    }
    const command = (words: readonly string[]) => [node, 'coord.mjs', '--timeout', '30', ...words] as const
    const cli = (...words: string[]): Promise<string> => project.run(command(words), environment)
    const leader = async (): Promise<string> => JSON.parse(await cli('status', '--json')).leader

    await startAll()
    await cli('create', '/order', 'paid')
    assert.equal((await ended(project.spawn(command(['status']), { ...environment, COORD_SECRET: 'another' }))).code, 5)
    assert.match(await cli('lock', '/ledger', '--', 'echo', 'locked'), /^locked$/m)
    const successor = (await leader()) === 'orders-1' ? 'orders-2' : 'orders-1'
    await cli('transfer', successor)
    assert.equal(await leader(), successor)

    const { output } = await ended(project.spawn(command(['can-stop']), environment))
    const suggested = /which member to check: (.*)/.exec(output)?.[1] ?? assert.fail(output)
    await project.run(['sh', '-c', `${suggested.replace('MEMBER', 'orders-3')} --timeout 30`], environment)

    await crash(...all)
    await startAll()
    assert.equal((await cli('get', '/order')).trim(), 'paid')
    await cli('snapshot', 'healthy.snapshot')
    assert.match(await cli('verify', 'healthy.snapshot'), /^valid/)

    await crash(2, 3)
    for (const number of [2, 3]) {
      wipe(number)
      start(number, { waitFor: 'start' })
    }
    await until('the majority is reported as lost', () => members.get(1)?.output().includes('MAJORITY_LOST'))
    assert.match(await cli('snapshot', 'saved.snapshot'), /no quorum/)
    await crash(...all)
    await cli('snapshot', 'stopped.snapshot', '--store', 'orders-1.db')

    for (const restoreFrom of ['saved.snapshot', 'stopped.snapshot']) {
      for (const number of all) wipe(number)
      await startAll({ restoreFrom })
      assert.equal((await cli('get', '/order')).trim(), 'paid')
      await cli('set', '/order', 'shipped')
      await crash(...all)
    }
  })
})
