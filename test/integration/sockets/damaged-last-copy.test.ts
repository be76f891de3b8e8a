/** A store that is damaged at its start may still have the last copy of its ensemble's data. */
import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { joinEnsemble } from 'embedded-coord'
import { MemoryNetwork } from 'embedded-coord/adapters/transport-memory'
import { logPrefix } from '../../../adapters/storage-level/layout.ts'
import { folderFor } from '../../support/temp-folder.ts'

const order = 'the only copy of an order'

interface Kind {
  readonly open: (directory: string) => string | ClassicLevel
  readonly damage: (directory: string) => Promise<void>
}

const kinds: Record<string, Kind> = {
  FileStorage: {
    open: (directory) => directory,
    async damage(directory) {
      for (const name of readdirSync(directory).filter((item) => item.startsWith('journal-'))) {
        const bytes = readFileSync(join(directory, name))
        const at = bytes.indexOf('/damaged')
        if (at !== -1) writeFileSync(join(directory, name), bytes.fill(0, at, at + 4))
      }
    },
  },
  LevelDB: {
    open: (directory) => new ClassicLevel(directory),
    async damage(directory) {
      await using db = new ClassicLevel(directory)
      for await (const [key, value] of db.iterator({ gte: logPrefix }))
        if (value.includes('/damaged')) await db.del(key)
    },
  },
}

for (const [name, { open, damage }] of Object.entries(kinds))
  describe(`a ${name} store that is damaged at its start`, () => {
    const folder = folderFor('each')
    let network: MemoryNetwork
    const start = (member: string, directory: string) =>
      joinEnsemble({
        name: member,
        peers: ['founder'],
        transport: network.transport(member),
        storage: open(folder.at(directory)),
        valueEncoding: 'utf8',
      })

    beforeEach(async () => {
      network = new MemoryNetwork()
      {
        await using _founder = await start('founder', 'founder')
        await using other = await start('other', 'other')
        await other.create('/damaged')
        await other.create('/order', order)
        await other.create('/last')
      }
      await damage(folder.at('other'))
    })

    it('is not replaced by the new ensemble of a sole founder that restarts empty', async () => {
      await using _founder = await start('founder', 'empty')
      const joined = start('other', 'other').then((coord) => coord.close())
      await assert.rejects(joined, { code: 'COORD_STORE_FOREIGN', message: /last copy/ })
      const files = readdirSync(folder.at('other')).map((file) => readFileSync(join(folder.at('other'), file)))
      assert.ok(files.some((bytes) => bytes.includes('only copy')))
    })

    it('is repaired by its own ensemble', async () => {
      await using _founder = await start('founder', 'founder')
      await using other = await start('other', 'other')
      assert.equal((await other.getData('/order')).data, order)
    })
  })
