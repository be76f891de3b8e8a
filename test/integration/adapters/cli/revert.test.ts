/** What the `revert` command says about the change that it undoes. */
import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../../lib/index.ts'
import { runCli } from '../run-cli.ts'

describe('revert', () => {
  it('names import only if the reverted change deleted children', async () => {
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
    const cli = (line: string) => runCli(line.split(' '), { COORD_PEERS: coord.member.address })
    await coord.create('/orders/1', undefined, { parents: true })
    const advice = /children of \/orders are not restored.*import FILE \/orders/
    await cli('rm -R /orders')
    assert.match((await cli('revert /orders')).error, advice)
    await cli('rm -R /orders')
    const { out, error } = await cli('revert /orders')
    assert.equal(out, 'now: (no value)\n')
    assert.doesNotMatch(error, /children/)
    assert.match((await cli('revert /orders 1')).error, advice)
  })

  it('names the change that it has undone, so that a second revert is noticed', async () => {
    await using coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
    const cli = (line: string) => runCli(line.split(' '), { COORD_PEERS: coord.member.address })
    await coord.create('/limit', Buffer.from('good'))
    await cli('set /limit bad')
    for (const [number, value] of [
      [1, 'good'],
      [2, 'bad'],
    ]) {
      const { code, out, error } = await cli('revert /limit')
      assert.deepEqual([code, out], [0, `now: ${value}\n`])
      assert.match(error, new RegExp(`^undid change ${number}, made by operator .+ at \\d`))
    }
    assert.equal((await cli('revert /limit --json')).error, '')
  })
})
