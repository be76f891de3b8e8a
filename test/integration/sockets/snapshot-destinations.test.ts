/** Where a snapshot can be written, and how a `share` directory is restored from it. */
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { lstatSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { type Coord, joinEnsemble, verifySnapshot } from '../../../lib/index.ts'
import { textOf } from '../../repo/docs/pages.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { runCli } from '../adapters/run-cli.ts'

describe('saving a snapshot', () => {
  let coord: Coord
  before(async () => {
    coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
    await coord.create('/large', new Uint8Array(300_000))
  })
  after(() => coord.close())

  const cli = (file: string, isTerminal = false) =>
    runCli(['snapshot', file], { COORD_PEERS: coord.member.address }, isTerminal)
  const writers = {
    exportSnapshot: (file: string) => coord.exportSnapshot(file),
    'the CLI': async (file: string) => {
      const { code, error } = await cli(file)
      if (code !== 0) throw new Error(error)
    },
  }

  for (const [name, save] of Object.entries(writers)) {
    it(`${name} writes through symbolic links, whether or not their target exists`, async () => {
      using folder = new TempFolder()
      mkdirSync(folder.at('volume'))
      symlinkSync('volume/backup', folder.at('current'))
      symlinkSync(folder.at('current'), folder.at('latest'))
      for (let round = 0; round < 2; round += 1) {
        await save(folder.at('latest'))
        assert.ok(lstatSync(folder.at('latest')).isSymbolicLink() && lstatSync(folder.at('current')).isSymbolicLink())
        assert.ok((await verifySnapshot(folder.at('volume/backup'))).bytes > 300_000)
      }
      assert.deepEqual(readdirSync(folder.at('volume')), ['backup'])
    })

    it(`${name} writes to a named pipe without replacing the pipe with a regular file`, async () => {
      using folder = new TempFolder()
      execFileSync('mkfifo', [folder.at('pipe')])
      const [bytes] = await Promise.all([readFile(folder.at('pipe')), save(folder.at('pipe'))])
      assert.ok(lstatSync(folder.at('pipe')).isFIFO())
      writeFileSync(folder.at('copy'), bytes)
      assert.equal((await verifySnapshot(folder.at('copy'))).bytes, bytes.length)
    })

    it(`${name} fails if the destination is a directory or a symbolic link loop`, async () => {
      using folder = new TempFolder()
      symlinkSync('loop', folder.at('loop'))
      await assert.rejects(save(folder.path), /could not be written.*EISDIR/)
      await assert.rejects(save(folder.at('loop')), /could not be written.*symbolic links/)
    })
  }

  it('the CLI writes the snapshot to stdout if the file name is "-", unless stdout is a terminal', async () => {
    using folder = new TempFolder()
    const { code, out, error } = await cli('-')
    writeFileSync(folder.at('copy'), out, 'latin1')
    assert.equal(code, 0)
    assert.ok(error.includes((await verifySnapshot(folder.at('copy'))).digest))
    const refused = await cli('-', true)
    assert.deepEqual([refused.code, refused.out], [64, ''])
  })
})

describe('the restore script in docs/operations/backups.md', () => {
  it('rolls nodes and id generators back to their state at the time of the backup', async () => {
    using folder = new TempFolder()
    const nextId = (coord: Coord) => coord.names('/names').ids({ block: 1 }).next()
    await using original = await joinEnsemble({ share: folder.at('original') })
    await original.create('/kept')
    await nextId(original)
    await original.exportSnapshot(folder.at('backup'))
    await original.create('/later')
    const issuedAfterBackup = await nextId(original)

    const [, program = ''] =
      /To restore a `share` directory.*?```js\n(.*?)```/s.exec(textOf('docs/operations/backups.md')) ?? []
    const node = ['--import', 'tsx', '--input-type=module', '--eval', program, 'restore.mjs']
    const restore = (file: string) =>
      promisify(execFile)(process.execPath, [...node, folder.at('restored'), folder.at(file)])
    await assert.rejects(restore('mistyped'), /COORD_SNAPSHOT_FAILED/)
    await restore('backup')

    await using restored = await joinEnsemble({ share: folder.at('restored') })
    assert.ok(await restored.exists('/kept'))
    assert.equal(await restored.exists('/later'), undefined)
    assert.equal(await nextId(restored), issuedAfterBackup)
  })
})
