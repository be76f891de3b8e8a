/** Promises settle in the order of their calls, for every pair of znode methods. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { test } from './fixture.ts'

const listener = (): void => {}
const other = (): void => {}
const linearizable = { consistency: 'linearizable' } as const
const open = [{ scheme: 'world', id: 'anyone', permissions: 'cdrwa' }]

const calls: Readonly<Record<string, (coord: Coord<string>) => Promise<unknown>>> = {
  create: (coord) => coord.create('/made-', '', { mode: 'persistent-sequential' }),
  createWithStat: (coord) => coord.createWithStat('/made-', '', { mode: 'persistent-sequential' }),
  'failing create': (coord) => coord.create('/n'),
  delete: (coord) => coord.delete('/deleted'),
  setData: (coord) => coord.setData('/n', ''),
  setAcl: (coord) => coord.setAcl('/n', open),
  multi: (coord) => coord.multi([{ type: 'check', path: '/n' }]),
  'empty multi': (coord) => coord.multi([]),
  commit: (coord) => coord.transaction().setData('/n', '').commit(),
  'failing commit': (coord) => coord.transaction().check('/missing').commit(),
  exists: (coord) => coord.exists('/n'),
  getData: (coord) => coord.getData('/n'),
  'failing getData': (coord) => coord.getData('/missing'),
  'linearizable getData': (coord) => coord.getData('/n', linearizable),
  'watching getChildren': (coord) => coord.getChildren('/n', { watch: listener }),
  getMode: (coord) => coord.getMode('/n'),
  getAcl: (coord) => coord.getAcl('/n'),
  getAllChildrenNumber: (coord) => coord.getAllChildrenNumber('/n'),
  getEphemerals: (coord) => coord.getEphemerals(),
  multiRead: (coord) => coord.multiRead([{ type: 'exists', path: '/n' }]),
  addAuth: (coord) => coord.addAuth('digest', 'user:password'),
  whoAmI: (coord) => coord.whoAmI(),
  sync: (coord) => coord.sync(),
  awaitZxid: (coord) => coord.awaitZxid(0n),
  addWatch: (coord) => coord.addWatch('/n', 'persistent', listener),
  removeWatches: (coord) => coord.removeWatches('/watched'),
  'removeWatches of one of two listeners': (coord) => coord.removeWatches('/shared', 'any', listener),
  'failing removeWatches': (coord) => coord.removeWatches('/missing'),
  getQuota: (coord) => coord.getQuota('/limited'),
  setQuota: (coord) => coord.setQuota('/limited', { count: 100 }),
  deleteQuota: (coord) => coord.deleteQuota('/limited'),
}

/** Restores what the calls remove. */
const prepare = (coord: Coord<string>): Promise<unknown> =>
  Promise.allSettled([
    coord.create('/deleted'),
    coord.setQuota('/limited', { count: 100 }),
    coord.addWatch('/watched', 'persistent', listener),
    coord.addWatch('/shared', 'persistent', listener),
    coord.addWatch('/shared', 'persistent', other),
  ])

describe('the promises of a session', () => {
  for (const isBusy of [false, true])
    test(`CO-3: settle in call order for every pair of methods, ${isBusy ? 'behind a write' : 'in an idle session'} @slow`, async (ensemble, coord) => {
      await ensemble.until(Promise.all([coord.create('/n'), coord.create('/limited')]))
      const reversed: string[] = []
      for (const [firstName, first] of Object.entries(calls))
        for (const [secondName, second] of Object.entries(calls)) {
          if (/delete|remove|Quota/.test(firstName + secondName)) await ensemble.until(prepare(coord))
          const order: number[] = []
          const made = [...(isBusy ? [coord.setData('/n', '')] : []), first(coord), second(coord)]
          const note = (index: number) => () => order.push(index)
          await ensemble.until(Promise.all(made.map((call, index) => call.then(note(index), note(index)))))
          if (order.some((index, at) => index !== at)) reversed.push(`${firstName}; ${secondName}`)
        }
      assert.deepEqual(reversed, [])
    })

  test('CO-3: settle in call order if a call that sends nothing follows a rejection', async (ensemble, coord) => {
    const order: string[] = []
    const first = coord.create('/a').then(() => coord.multi([]).then(() => order.push('multi')))
    const second = coord.create('/a').catch(() => order.push('create'))
    await ensemble.until(Promise.all([first, second]))
    assert.deepEqual(order, ['create', 'multi'])
  })

  test('CO-3: settle in call order while the write of a recipe waits for its view', async (ensemble, coord) => {
    const cache = await ensemble.until(coord.treeCache('/cached'))
    await ensemble.until(cache.publish({ key: 'first' }))
    const order: string[] = []
    const calls: Promise<unknown>[] = [cache.publish({ key: 'second' })]
    const call = (): void => {
      calls.push(coord.setData('/', '').then(() => order.push('setData')))
      calls.push(coord.getData('/').then(() => order.push('getData')))
      if (calls.length < 20) coord.hosting.clock.defer(call)
    }
    call()
    await ensemble.advance(1000)
    assert.deepEqual(order, Array.from({ length: 10 }, () => ['setData', 'getData']).flat())
  })

  test('CO-3: apply a changed quota before the next write', async (ensemble, coord) => {
    await ensemble.until(coord.create('/limited').then(() => coord.setQuota('/limited', { hardCount: 1 })))
    await ensemble.until(Promise.all([coord.setQuota('/limited', { hardCount: 2 }), coord.create('/limited/child')]))
  })

  test('resolve an empty multi even after close', async (ensemble, coord) => {
    await ensemble.until(coord.close())
    assert.deepEqual(await coord.multi([]), [])
  })
})
