/** Commands on large trees share requests and log entries between nodes. */
import assert from 'node:assert/strict'
import { SharedWrites } from '../../../../adapters/cli/shared-writes.ts'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { runCli } from '../run-cli.ts'

const names = Array.from({ length: 200 }, (_, index) => `n${100 + index}`)

describe('commands on large trees', () => {
  const folder = folderFor('each')
  let coord: Coord<string>

  beforeEach(async () => {
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', valueEncoding: 'utf8' })
    await coord.create('/t')
  })

  afterEach(async () => {
    await coord.close()
  })

  async function cli(...words: string[]): Promise<string> {
    const { code, text, out } = await runCli(words, { COORD_PEERS: coord.member.address })
    assert.equal(code, 0, text)
    return out
  }

  const fill = (prefix: string, value: string) => Promise.all(names.map((name) => coord.create(prefix + name, value)))
  const lastZxid = async (): Promise<bigint> => (await coord.setData('/', '')).mzxid

  async function entriesOfRestore(...flags: string[]): Promise<number> {
    const before = await lastZxid()
    await cli('import', folder.at('backup'), '/t', '--verify', ...flags)
    return Number((await lastZxid()) - before)
  }

  it('import creates, overwrites and deletes siblings together', async () => {
    await fill('/t/', 'old')
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/t', { recursive: true })
    const entries = [await entriesOfRestore()]
    await Promise.all(names.map((name) => coord.setData(`/t/${name}`, 'new')))
    entries.push(await entriesOfRestore())
    await fill('/t/other-', 'new')
    entries.push(await entriesOfRestore('--delete'))
    assert.ok(Math.max(...entries) < 20, entries.join())
    assert.deepEqual((await coord.getChildren('/t')).children, names)
    assert.equal((await coord.getData('/t/n299')).data, 'old')
  })

  it('import shares entries between the children of different parents', async () => {
    await fill('/t/', 'user')
    await Promise.all(names.map((name) => coord.create(`/t/${name}/profile`, name)))
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/t', { recursive: true })
    const entries = await entriesOfRestore()
    assert.ok(entries < 20, `${entries}`)
    assert.equal((await coord.getData('/t/n299/profile')).data, 'n299')
  })

  it('import reports a quota that a batch exceeds, and completes once it is lifted', async () => {
    await fill('/t/', 'old')
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/t', { recursive: true })
    await coord.create('/t')
    await coord.setQuota('/t', { hardCount: 100 })
    const { code, text } = await runCli(['import', folder.at('backup'), '/t'], { COORD_PEERS: coord.member.address })
    assert.notEqual(code, 0)
    assert.match(text, /quota/i)
    assert.ok((await coord.getChildren('/t')).children.length < 100)
    await coord.setQuota('/t', { hardCount: 1000 })
    await entriesOfRestore()
    assert.deepEqual((await coord.getChildren('/t')).children, names)
  })

  it('import splits values that do not fit into one request', async () => {
    const sizes = [300_000, 0xf_ffff, 300_000, 100_000, 400_000, 400_000, 400_000]
    for (const [index, size] of sizes.entries()) await coord.create(`/t/${index}`, 'x'.repeat(size))
    await coord.exportSnapshot(folder.at('backup'))
    await coord.delete('/t', { recursive: true })
    await entriesOfRestore()
    for (const [index, size] of sizes.entries()) assert.equal((await coord.exists(`/t/${index}`))?.dataLength, size)
  })

  it('only the conflicting write of a batch rejects', async () => {
    await coord.create('/t/b')
    const writes = new SharedWrites(coord.namespace('/', { valueEncoding: 'view' }))
    const all = await Promise.allSettled(
      ['a', 'b', 'c'].map((name) => writes.write({ type: 'create', path: `/t/${name}` })),
    )
    assert.deepEqual(
      all.map((result) => (result.status === 'rejected' ? result.reason.code : 'created')),
      ['created', 'COORD_NODE_EXISTS', 'created'],
    )
    assert.deepEqual((await coord.getChildren('/t')).children, ['a', 'b', 'c'])
  })

  it('tree previews large values from their first bytes', async () => {
    await coord.create('/t/euros', '€'.repeat(100_000))
    await coord.create('/t/empty', '')
    assert.equal(await cli('tree', '/t'), `/t\n  empty\n  euros = ${'€'.repeat(60)}…\n`)
  })
})
