/** The `revert` command after a recursive delete. */
import assert from 'node:assert/strict'
import { joinEnsemble } from '../../../../lib/index.ts'
import { runCli } from '../run-cli.ts'

describe('revert', () => {
  it('names import only if the reverted change deleted children', async () => {
    await using coord = await joinEnsemble({ listen: { port: 0 } })
    const cli = (line: string) => runCli(line.split(' '), { COORD_PEERS: coord.member.address })
    await coord.create('/orders/1', undefined, { parents: true })
    const advice = /children of \/orders are not restored.*import FILE \/orders/
    await cli('rm -R /orders')
    assert.match((await cli('revert /orders')).error, advice)
    await cli('rm -R /orders')
    assert.equal((await cli('revert /orders')).text, 'now: (no value)\n')
    assert.match((await cli('revert /orders 1')).error, advice)
  })
})
