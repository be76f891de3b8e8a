/** The output of a custom codec is checked and copied by every call that stores a value. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/index.ts'
import { createTestEnsemble } from '../modes/mode.ts'

const codecWith = (encode: (text: string) => unknown) => ({
  name: 'custom',
  encode: encode as (text: string) => Uint8Array,
  decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
})

type RoundTrip = (client: Client<string>, text: string) => Promise<unknown>
const roundTrips: readonly RoundTrip[] = [
  async (client, text) => (await client.getData(await client.create(`/${text}`, text))).data,
  async (client, text) => {
    await client.keyValue('logins').set(text, text)
    return client.keyValue('logins').get(text)
  },
  async (client, text) => {
    await client.queue(`/queues/${text}`).put(text)
    return (await client.queue(`/queues/${text}`).take()).value
  },
  async (client, text) => (await (await client.jobs('mails').submit(text)).status())?.value,
]

describe('a custom codec', () => {
  it('may decode the whole buffer of its input', async () => {
    const valueEncoding = {
      ...codecWith((text) => Buffer.from(text)),
      decode: (bytes: Uint8Array) => Buffer.from(bytes.buffer).toString(),
    }
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding })
    const texts = ['a', 'b'.repeat(100), 'c'.repeat(100)]
    for (const roundTrip of roundTrips)
      assert.deepEqual(
        await ensemble.until(Promise.all(texts.map((text) => roundTrip(ensemble.coords[0], text)))),
        texts,
      )
  })

  const scratch = Buffer.alloc(16)
  const valid = {
    'a reused buffer': (text: string) => scratch.subarray(0, scratch.write(text)),
    'signed bytes': (text: string) => Int8Array.from(Buffer.from(text)),
    'clamped bytes': (text: string) => Uint8ClampedArray.from(Buffer.from(text)),
    'an array of bytes': (text: string) => [...Buffer.from(text)],
  }
  for (const [name, encode] of Object.entries(valid))
    it(`may return ${name}`, async () => {
      await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: codecWith(encode) })
      const texts = ['ann', 'bob', 'zoë']
      for (const roundTrip of roundTrips)
        assert.deepEqual(
          await ensemble.until(Promise.all(texts.map((text) => roundTrip(ensemble.coords[0], text)))),
          texts,
        )
    })

  it('may return an empty string for no bytes', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: codecWith(() => '') })
    const [coord] = ensemble.coords
    assert.equal((await ensemble.until(coord.createWithStat('/empty', 'none'))).stat.dataLength, 0)
  })

  it('causes a TypeError if it returns anything but bytes', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const buffer = new ArrayBuffer(2)
    for (const output of [
      '"ann"',
      null,
      7,
      {},
      ['a'],
      [97, 'n', 110],
      [97, 1.5],
      buffer,
      new DataView(buffer),
      Uint16Array.of(256),
      Uint16Array.of(97, 256),
      Promise.resolve(),
    ]) {
      const client = coord.namespace('/', { valueEncoding: codecWith(() => output) })
      for (const roundTrip of roundTrips)
        await assert.rejects(ensemble.until(roundTrip(client, 'ann')), /TypeError: .*encode must return a Uint8Array/)
    }
    assert.equal(await ensemble.until(coord.exists('/ann')), undefined)
  })
})
