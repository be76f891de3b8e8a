import assert from 'node:assert/strict'
import { ClassicLevel } from 'classic-level'
import { MemoryLevel } from 'memory-level'
import { type Level, levelStorage } from '../../../adapters/storage-level/index.ts'
import type { Coord } from '../../../lib/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { capturedWarnings } from '../../support/system-faults.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { uncaughtDuring } from '../../support/uncaught.ts'
import { until } from '../../support/until.ts'

describe('a store that a member would not write to', () => {
  it('is rejected if its database is on disk', async () => {
    using folder = new TempFolder()
    const db = new ClassicLevel(folder.path)
    assert.throws(() => levelStorage(db.sublevel('coord'), { durable: false }), /TypeError: with durable: false/)
    await db.close()
  })

  it('is rejected if an unknown database declares no permanence, unless the application decides', () => {
    const db = { supports: { permanence: false } } as Level
    assert.throws(() => levelStorage(db), /TypeError: .*supports\.permanence/)
    for (const durable of [false, true]) assert.equal(levelStorage(db, { durable }).durable, durable)
  })

  it('is rejected if a custom adapter omits `durable`', async () => {
    const storage = { commit: async () => {} } as never
    await assert.rejects(joinEnsemble({ storage }), /TypeError: a storage adapter needs the property durable/)
  })

  it('causes no warning for a MemoryLevel, its sublevels and subclasses, or a test ensemble', async () => {
    using warnings = capturedWarnings()
    for (const storage of [new MemoryLevel(), new MemoryLevel().sublevel('a'), new (class extends MemoryLevel {})()])
      await (await joinEnsemble({ storage })).close()
    await using _ensemble = await createTestEnsemble()
    assert.deepEqual(warnings.messages, [])
  })
})

describe('a broken custom store', () => {
  const join = (broken: object): Promise<Coord> =>
    joinEnsemble({
      storage: {
        durable: true,
        open: async () => ({ values: new Map(), checkpoint: undefined, records: [] }),
        commit: async () => {},
        close: async () => {},
        ...broken,
      },
    })

  it('is reported with the error of its first commit', async () => {
    const cause = new Error('no such table')
    await assert.rejects(join({ commit: () => Promise.reject(cause) }), {
      code: 'COORD_STORE_FAILED',
      message: /first commit .* no such table/,
      cause,
    })
  })

  it('does not end the process if it fails, and then cannot be closed', async () => {
    let [isFailing, isClosed] = [false, false]
    const coord = await join({
      commit: async () => assert.ok(!isFailing, 'the connection is lost'),
      close: async () => {
        isClosed = true
        throw new Error('not connected')
      },
    })
    coord.member.on('warning', () => {})
    const uncaught = await uncaughtDuring(0, async () => {
      isFailing = true
      await assert.rejects(coord.create('/a'))
      await until('the member closes its store', () => isClosed)
      await new Promise(setImmediate)
    })
    assert.deepEqual(uncaught, [])
  })

  it('is reported if open() resolves with the wrong shape', async () => {
    for (const stored of [undefined, { values: {}, records: [] }, { values: new Map() }])
      await assert.rejects(join({ open: async () => stored }), /adapter's open\(\)/)
  })
})
