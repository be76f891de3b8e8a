/** Calls close to the limits on operations and bytes. */
import assert from 'node:assert/strict'
import type { MultiOperation } from 'embedded-coord'
import { joinEnsemble } from '../modes/mode.ts'

const count = 20_000

/** Timeouts that are long enough for a busy machine. */
const patient = { requestTimeoutMs: 100_000, sessionTimeoutMs: 100_000 }

const creations = (parent: string): MultiOperation<string>[] =>
  Array.from({ length: count }, (_, index) => ({ type: 'create', path: `${parent}/${index}`, data: `${index}` }))

describe('a call with very large arguments @slow', () => {
  it('is unaffected by later mutation of its arguments, and is not overtaken by later calls', async () => {
    await using coord = await joinEnsemble({ ...patient, valueEncoding: 'utf8' })
    await coord.create('/all')
    const operations = creations('/all')
    const created = coord.multi(operations)
    const changed = coord.setData('/all/7', 'changed')
    const read = coord.getData('/all/7')
    for (const operation of operations) Object.assign(operation, { path: '/elsewhere', data: 'late' })
    operations.length = 0
    assert.equal((await created).length, count)
    assert.equal((await changed).version, 1)
    assert.equal((await read).data, 'changed')
    assert.equal((await coord.getData('/all/8')).data, '8')
    assert.equal(await coord.exists('/elsewhere'), undefined)
  })

  it('reports the index of the invalid operation among thousands, without affecting other calls', async () => {
    await using coord = await joinEnsemble({ ...patient, valueEncoding: 'utf8' })
    await coord.create('/all')
    const wrong = { path: 'no-slash', data: 7, mode: 'forever', version: 1 }
    const refusals = Object.entries(wrong).map(async ([name, value], index) => {
      const operations = creations('/all')
      operations[index * 6000] = { ...operations[0], [name]: value } as MultiOperation<string>
      await assert.rejects(coord.multi(operations), { name: 'TypeError', index: index * 6000 })
    })
    const missing = creations('/all')
    missing[count - 1] = { type: 'delete', path: '/missing' }
    const refused = assert.rejects(coord.multi(missing), { code: 'COORD_NO_NODE', index: count - 1, path: '/missing' })
    const other = coord.create('/all/other')
    await Promise.all([...refusals, refused])
    assert.equal(await other, '/all/other')
    assert.deepEqual((await coord.getChildren('/all')).children, ['other'])
  })

  it("copies the application's buffers instead of detaching or sharing them", async () => {
    await using coord = await joinEnsemble(patient)
    const value = new Uint8Array(900_000).fill(1)
    const created = Array.from({ length: 10 }, (_, index) => coord.create(`/${index}`, value))
    value.fill(2)
    await Promise.all(created)
    assert.deepEqual([value.length, value[0]], [900_000, 2])
    const { data } = await coord.getData('/3')
    assert.deepEqual(data, new Uint8Array(900_000).fill(1))
    data?.fill(3)
    assert.deepEqual((await coord.getData('/3')).data?.[0], 1)
  })
})
