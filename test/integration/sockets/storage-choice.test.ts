/** A member that others can join says where its data lives. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { MemoryNetwork } from '../../../adapters/transport-memory/index.ts'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { type JoinOptions, joinEnsemble } from '../../../lib/index.ts'
import { fileLease } from '../../released/file-lease.ts'
import { freePorts } from '../../support/free-ports.ts'
import { addressAt, founders, refusesMisuse, test } from './fixture.ts'

const listen = { port: 0 }

describe('the storage option', () => {
  const networked: Record<string, (port: number) => JoinOptions> = {
    'a port': () => ({ listen }),
    "the application's server": () => ({
      listen: { server: createServer() },
      secret: 'a secret that is only for this test',
    }),
    'a transport': (port) => ({ transport: webSocketTransport({ listen: { port } }), peers: [addressAt(port)] }),
    'a thread': () => ({ listen, thread: true }),
    discovery: () => ({ listen, peers: async () => [] }),
    'the observer role, but no peers': () => ({ listen, role: 'observer' }),
    'the observer role, but its address in peers': (port) => ({
      listen: { port },
      peers: [addressAt(port)],
      role: 'observer',
    }),
    'the observer role, but its host name in peers': (port) => ({
      listen: { port },
      peers: [`ws://localhost:${port}`],
      role: 'observer',
    }),
  }
  for (const [kind, optionsAt] of Object.entries(networked))
    it(`is required of a member with ${kind}`, async () => {
      const [port] = (await freePorts(1)) as [number]
      await refusesMisuse(/needs the storage option.*'memory'/, joinEnsemble(optionsAt(port)))
    })

  for (const thread of [false, true])
    test(`or an archive is required of a replica with bootstrap${thread ? ', also in a thread' : ''}`, async (world) => {
      const joining = joinEnsemble({ listen, bootstrap: fileLease(world.folder()), thread })
      await refusesMisuse(/set archive to keep it, or storage: 'memory'/, joining)
    })

  test('is not required of an observer that joins', async (world) => {
    const founder = await world.join({ listen })
    await founder.create('/invoice')
    await using observer = await joinEnsemble({ listen, peers: [founder.member.address], role: 'observer' })
    assert.ok(await observer.exists('/invoice'))
  })

  it('is not required on a MemoryNetwork', async () => {
    await using coord = await joinEnsemble({ peers: ['one'], transport: new MemoryNetwork().transport('one') })
    assert.equal(coord.member.role, 'leader')
  })

  test('keeps the data in its directory when all members restart', async (world) => {
    const options = founders(await freePorts(3)).map((each) => ({ ...each, storage: world.folder() }))
    const before = await Promise.all(options.map((each) => world.join(each)))
    await before[0]?.create('/invoice')
    await Promise.all(before.map((coord) => coord.close({ timeoutMs: 200 })))
    for (const coord of await Promise.all(options.map((each) => world.join(each))))
      assert.ok(await coord.exists('/invoice'))
  })

  test('opens the directory of a FileStorage, also from a thread and from its module', async (world) => {
    const storage = world.folder()
    const module = join(world.folder(), 'options.mjs')
    writeFileSync(module, `export default ${JSON.stringify({ storage })}`)
    const variants = [
      { storage: new FileStorage(storage) },
      { storage, thread: true },
      { thread: pathToFileURL(module) },
    ]
    for (const [index, options] of variants.entries()) {
      await using coord = await joinEnsemble({ name: 'one', listen, ...options })
      assert.equal(await coord.counter('/starts').add(), index + 1)
    }
  })

  test("must be absolute in a thread's module too", async (world) => {
    const module = join(world.folder(), 'options.mjs')
    writeFileSync(module, "export default { storage: 'data' }")
    await refusesMisuse(/storage must be an absolute path/, joinEnsemble({ thread: pathToFileURL(module) }))
  })
})
