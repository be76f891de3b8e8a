/** Runs both adapters through their conformance suites, and in an ensemble: `node --test adapters.test.ts`. */
import assert from 'node:assert/strict'
import { copyFileSync } from 'node:fs'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { joinEnsemble } from 'embedded-coord'
import { storageSuite, transportSuite } from 'embedded-coord/suites'
import { SqliteStorage } from './sqlite-storage.ts'
import { TcpTransport } from './tcp-transport.ts'

describe('SqliteStorage', () => {
  storageSuite({
    test,
    async factory() {
      const directory = await mkdtemp(join(tmpdir(), 'sqlite-'))
      let file = join(directory, 'coord.db')
      let latest: SqliteStorage | undefined
      return {
        storage() {
          latest = new SqliteStorage(file)
          return latest
        },
        rival: () => new SqliteStorage(file),
        // A copy of the open database's files is what `kill -9` would leave. It does not reveal a missing sync.
        async crash() {
          for (const suffix of ['', '-wal']) copyFileSync(file + suffix, `${file}.copy${suffix}`)
          file += '.copy'
          await latest?.close()
        },
        async damage(bytes) {
          const content = await readFile(file)
          content[content.indexOf(bytes)] = 0
          await writeFile(file, content)
        },
        dispose: () => rm(directory, { recursive: true }),
      }
    },
  })
})

describe('TcpTransport', () => {
  transportSuite({
    test,
    factory: async () => ({
      transport: () => new TcpTransport(0),
      rivalOf: ({ address }) => new TcpTransport(portOf(address)),
      nowhere: await unusedAddress(),
    }),
  })
})

test('three members keep their data through a restart', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'sqlite-'))
  t.after(() => rm(directory, { recursive: true }))
  const peers = await Promise.all([unusedAddress(), unusedAddress(), unusedAddress()])
  for (const starts of [1, 2]) {
    const joining = peers.map((address, index) =>
      joinEnsemble({
        name: `member-${index}`,
        peers,
        transport: new TcpTransport(portOf(address)),
        storage: new SqliteStorage(join(directory, `${index}.db`)),
      }),
    )
    const coords = await Promise.all(joining)
    const count = await coords[starts]?.counter('/starts').add()
    await Promise.all(coords.map((coord) => coord.close()))
    assert.equal(count, starts)
  }
})

function portOf(address: string): number {
  return Number(new URL(address).port)
}

async function unusedAddress(): Promise<string> {
  const transport = new TcpTransport(0)
  const { address } = await transport.listen(() => {}, { frameBytesMax: 0, dialTimeoutMs: 0 })
  await transport.close()
  return address
}
