import assert from 'node:assert/strict'
import { createTestEnsemble } from '../modes/mode.ts'

describe('a counter shared within one process', () => {
  it('needs only one write for concurrent calls of add()', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [a] = ensemble.coords
    await ensemble.until(a.counter('/stock').add(1))
    const { stat: before } = await ensemble.until(a.createWithStat('/before'))
    const sums = await ensemble.until(Promise.all(Array.from({ length: 50 }, () => a.counter('/stock').add(1))))
    const { stat: after } = await ensemble.until(a.createWithStat('/after'))
    assert.equal(Math.max(...sums), 51)
    assert.equal(after.czxid - before.czxid, 2n)
  })
})

describe('a counter whose first value the application has written', () => {
  const hexadecimal = {
    name: 'hexadecimal',
    encode: (value: unknown) => new TextEncoder().encode(`#${(value as number).toString(16)}`),
    decode: (bytes: Uint8Array): unknown => Number(new TextDecoder().decode(bytes).replace('#', '0x')),
  }

  it("continues from an integer in the client's encoding, and rejects other values", async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'cbor' })
    const [a] = ensemble.coords
    for (const [index, first] of [0, 10, -3, 49, 2 ** 40, 7n].entries()) {
      await a.create(`/${index}`, first)
      assert.equal(await a.counter(`/${index}`).add(1), Number(first) + 1)
      assert.equal((await a.getData(`/${index}`)).data, Number(first) + 1)
    }
    const custom = a.namespace('/', { valueEncoding: hexadecimal })
    await custom.create('/custom', 255)
    assert.equal(await custom.counter('/custom').compareAndSet(255, 1), true)
    for (const other of [1.5, '7', 2n ** 60n, null]) {
      await a.setData('/0', other)
      await assert.rejects(a.counter('/0').get(), { code: 'COORD_BAD_DATA' })
    }
  })
})
