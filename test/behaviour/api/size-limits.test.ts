import assert from 'node:assert/strict'
import { deflateSync, inflateSync } from 'node:zlib'
import { textOf } from '../../../lib/api/options/checks.ts'
import { joinEnsemble } from '../modes/mode.ts'

/** A value that throws if its bytes are read. */
function unreadable(length: number): Uint8Array {
  return new Proxy(new Uint8Array(0), {
    get: (target, name) => {
      if (name === 'length') return length
      if (name === 'constructor' || typeof name === 'symbol') return Reflect.get(target, name)
      return assert.fail(`${name} was read`)
    },
  })
}

/** Returns an array of this length that throws if an item is read. */
function unreadableList(length: number): never[] {
  return new Proxy([] as never[], {
    get: (target, name) => {
      if (name === 'length') return length
      return typeof name === 'symbol' || !/^\d+$/.test(name)
        ? Reflect.get(target, name)
        : assert.fail(`${name} was read`)
    },
  })
}

describe('size limit checking', () => {
  it('rejects an oversized value before copying it', async () => {
    await using coord = await joinEnsemble()
    const tooLarge = { code: 'COORD_TOO_LARGE' }
    await assert.rejects(coord.create('/a', unreadable(2 ** 30)), tooLarge)
    await assert.rejects(coord.setData('/', unreadable(0x10_0000)), tooLarge)
    const halves = Array.from({ length: 3 }, () => ({ type: 'create', path: '/a', data: unreadable(500_000) }) as const)
    await assert.rejects(coord.multi(halves), tooLarge)
    await assert.rejects(coord.multiRead(unreadableList(0x10_0001)), {
      ...tooLarge,
      message: /1048577 reads in one multiRead exceed the limit of 1048576/,
    })
  })

  it('allows a multiRead of 30,000 nodes', async () => {
    await using coord = await joinEnsemble()
    const reads = Array.from({ length: 30_000 }, () => ({ type: 'exists', path: '/' }) as const)
    assert.equal((await coord.multiRead(reads)).length, reads.length)
  })

  it("measures the encoded output of a custom codec, even if the codec is named 'json'", async () => {
    const json = {
      name: 'json',
      encode: (value: unknown): Uint8Array => deflateSync(JSON.stringify(value)),
      decode: (bytes: Uint8Array): unknown => JSON.parse(inflateSync(bytes).toString()),
    }
    await using coord = await joinEnsemble({ valueEncoding: json })
    const long = 'a'.repeat(2_000_000)
    await coord.create('/a', long)
    await coord.multi([{ type: 'setData', path: '/a', data: long }])
    assert.equal((await coord.getData('/a')).data, long)
  })

  it('rejects oversized multis, ACLs, credentials, strings and paths without scanning their contents', async () => {
    await using coord = await joinEnsemble()
    const tooLarge = { code: 'COORD_TOO_LARGE' }
    await assert.rejects(coord.multi(unreadableList(2 ** 31)), tooLarge)
    await assert.rejects(coord.create('/a', undefined, { acl: unreadableList(2 ** 31) }), tooLarge)
    await assert.rejects(coord.addAuth('digest', unreadable(2 ** 30)), tooLarge)
    const texts = coord.namespace('/', { valueEncoding: 'json' })
    await assert.rejects(texts.create('/a', 'x'.repeat(0x10_0000)), tooLarge)
    await assert.rejects(texts.create('/a', ['x'.repeat(600_000), 'x'.repeat(600_000)]), tooLarge)
    // The last character would cause a different error if the path were scanned.
    await assert.rejects(coord.exists(`/${'x'.repeat(0x4000)}\0`), tooLarge)
    assert.throws(() => coord.namespace(`/${'x'.repeat(0x4000)}\0`), tooLarge)
  })

  it('counts the number of a sequential node towards the length of its path', async () => {
    await using coord = await joinEnsemble()
    await coord.create('/app')
    const [app, mode] = [coord.namespace('/app'), 'persistent-sequential'] as const
    const longest = '/'.padEnd(0x4000 - '/app'.length - 10, 'x')
    await app.delete(await app.create(longest, undefined, { mode }))
    const tooLarge = { code: 'COORD_TOO_LARGE' }
    await assert.rejects(app.create(`${longest}x`, undefined, { mode }), tooLarge)
    await assert.rejects(app.multi([{ type: 'create', path: `${longest}x`, mode }]), tooLarge)
    assert.deepEqual((await app.getChildren('/')).children, [])
  })

  it('truncates a huge value in an error message without serializing all of it', () => {
    let shown = 0
    const item = { toJSON: () => (shown += 1) }
    assert.equal(textOf(Array.from({ length: 1_000_000 }, () => item)).length, 81)
    assert.ok(shown <= 100, `${shown} items`)
  })
})
