/** A leading U+FEFF is part of a string value, although `TextDecoder` strips it by default. */
import assert from 'node:assert/strict'
import { MemoryLevel } from 'memory-level'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { joinEnsemble as joinLocally } from '../../../lib/index.ts'
import { readable } from '../../../lib/operator/job-value.ts'
import { joinEnsemble } from '../modes/mode.ts'

/** cbor-x switches decoders above 64 bytes, and the head of a CBOR string grows at 24, 256 and 65,536 bytes. */
const strings = [0, 20, 21, 61, 62, 252, 253, 65_533].flatMap((length) =>
  ['\uFEFF', '\uFEFF\uFEFF'].map((prefix) => prefix + 'x'.repeat(length)),
)

describe('byte order mark (U+FEFF) handling', () => {
  for (const valueEncoding of ['utf8', 'json', 'cbor'] as const) {
    it(`preserves a leading BOM through a write and a read with the ${valueEncoding} encoding`, async () => {
      await using coord = await joinEnsemble({ valueEncoding })
      await coord.create('/export')
      for (const value of strings) {
        await coord.setData('/export', value)
        assert.equal((await coord.getData('/export')).data, value)
      }
    })
  }

  it('skips a BOM at the start of a JSON document that another tool wrote', async () => {
    await using coord = await joinEnsemble({ valueEncoding: 'utf8' })
    await coord.create('/config', '\uFEFF{"a":1}')
    for (const valueEncoding of ['json', 'cbor'] as const)
      assert.deepEqual((await coord.namespace('/', { valueEncoding }).getData('/config')).data, { a: 1 })
  })

  it('reopens the store of a member whose name starts with a BOM', async () => {
    const db = new MemoryLevel()
    const name = '\uFEFFfirst'
    for (let start = 0; start < 2; start++) {
      await using coord = await joinLocally({ name, storage: levelStorage(db, { durable: true }) })
      assert.equal(coord.member.name, name)
    }
  })

  it('keeps a BOM in operator output, and still redacts secret fields in JSON that starts with a BOM', () => {
    assert.equal(readable(Buffer.from('\uFEFFname;town')), '\uFEFFname;town')
    assert.equal(readable(Buffer.from('\uFEFF{"password":"a"}'), ['password']), '{"password":"(hidden)"}')
  })
})
