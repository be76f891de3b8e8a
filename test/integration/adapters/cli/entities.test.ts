/** The command `entities`. */
import assert from 'node:assert/strict'
import type { JsonOutput } from '../../../../adapters/cli/json-output.ts'
import { joinEnsemble } from '../../../../lib/index.ts'
import { entityOptions } from '../../../support/public-calls.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

describe('the command entities', () => {
  it('shows the kinds, their owners and the owner of a key, and drains an owner', async () => {
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
    const run = (...args: string[]) => runCli(['entities', ...args], { COORD_PEERS: coord.member.address })
    const json = async <K extends keyof JsonOutput>(...args: string[]): Promise<JsonOutput[K]> =>
      JSON.parse((await run(...args, '--json')).out)
    const first = await coord.entities('/rooms', { ...entityOptions, address: 'http://ann:secret@a.example' })
    const second = await coord.entities('/rooms', { ...entityOptions, address: 'http://b.example' })
    const shares = async () => (await json<'entities PATH'>('/rooms')).owners.map(({ partitions }) => partitions.length)
    await until('the shares are even', async () => (await shares()).join() === '48,48')
    await (await coord.entities('/carts', entityOptions)).close()

    const list = await run()
    assert.match(list.out, /^\/carts +0 +96 +96\n\/rooms +2 +96 +0$/m)
    assert.match(list.error, /\/carts.*serves no keys/)
    const { out } = await run('/rooms')
    assert.match(out, /http:\/\/a\.example +48 +50 %.*\n.*http:\/\/b\.example +48 +50 %/)
    assert.doesNotMatch(out, /secret/)

    for (const key of ['lobby', 'drain', 'größe', 'a/b c', '1', '2']) {
      await until('the owner has started', () => first.owns(key) || second.owns(key))
      const address = first.owns(key) ? 'http://a.example' : 'http://b.example'
      assert.equal((await json<'entities PATH owner KEY'>('/rooms', 'owner', key)).owner?.address, address)
      assert.ok((await run('/rooms', 'owner', key)).out.startsWith(`${address}: `))
    }
    assert.match((await run('/carts', 'owner', 'a')).out, /no owner/)
    assert.match((await run('/room', 'owner', 'a')).error, /there is no kind of entity at \/room.*\/rooms/)
    assert.match((await run('/', 'owner', 'a')).error, /there is no kind of entity at \//)

    await run('/rooms', 'drain', (await json<'entities PATH'>('/rooms')).owners[0]?.id ?? assert.fail())
    await until('the keys have moved', async () => (await shares()).join() === '0,96')
  })
})
