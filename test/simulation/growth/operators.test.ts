/** Operator tools on very large trees and lists. */
import assert from 'node:assert/strict'
import { copyTree } from '../../../adapters/cli/copy-tree.ts'
import { table } from '../../../adapters/cli/text.ts'
import { CoordError } from '../../../lib/base/errors.ts'
import type { Client } from '../../../lib/coord/client.ts'
import { Operator } from '../../../lib/operator/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'

/** More than the maximum number of function arguments. */
const many = 150_000

describe('operator tools on large data sets', () => {
  it('the lock list truncates holders and waiters and reports their totals', async () => {
    await using ensemble = await createTestEnsemble()
    const [coord] = ensemble.coords
    const operator = new Operator(coord)
    const leases = Array.from({ length: 30 }, () => coord.semaphore('/permits', 30).acquire())
    await ensemble.until(Promise.all(leases))
    const first = await ensemble.until(coord.lock('/lock'))
    const others = Array.from({ length: 25 }, () => coord.lock('/lock'))
    await ensemble.advance(100)
    const { locks } = await ensemble.until(operator.locks())
    assert.deepEqual(
      locks.map(({ path, holders, holderCount, waiting, waitingCount }) => {
        return [path, holders.length, holderCount, waiting.length, waitingCount]
      }),
      [
        ['/permits', 10, 30, 0, 0],
        ['/lock', 1, 1, 10, 25],
      ],
    )
    const { holders, holderCount } = await ensemble.until(operator.lock('/permits'))
    assert.deepEqual([holders.length, holderCount], [30, 30])
    void first.release()
    for (const other of others) void other.then((lock) => lock.release())
    await ensemble.until(Promise.all(others))
  })

  it('the table formatter formats 150,000 rows', () => {
    const lines = table(['NAME', 'BYTES'], Array(many).fill(['a', '1'])).split('\n')
    assert.deepEqual([lines.length, lines[1]], [many + 1, 'a     1'])
  })

  it('import and export copy a node with 150,000 children', async () => {
    const children = Array.from({ length: many }, (_, index) => `${index}`)
    // Abort the copy at the first child, because by then the long child list has been processed.
    const read: string[] = []
    const from = {
      getData: async (path: string) => {
        read.push(path)
        if (path !== '/from') throw new Error('enough')
        return { data: undefined, stat: { ephemeralOwner: 0n } }
      },
      getAcl: async () => ({ acl: [], stat: { czxid: 1n, ctime: 0 } }),
      getChildren: async () => ({ children, stat: { ephemeralOwner: 0n, cversion: 0, numChildren: 0 } }),
    } as unknown as Client
    const none = async (): Promise<never> => Promise.reject(new CoordError('COORD_NO_NODE', 'none yet'))
    const to = { addAuth: async () => {}, create: async () => '/to', getData: none, getAcl: none } as unknown as Client
    const options = { from, to, fromPath: '/from', toPath: '/to', deletes: false, progress: () => {} }
    await assert.rejects(copyTree(options), /enough/)
    assert.equal(read[1], '/from/0')
  })
})
