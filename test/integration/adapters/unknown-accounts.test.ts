/** An account that cannot be identified is never admitted, and never called another account. */
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import { createServer } from 'node:http'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { serveZooKeeper } from 'embedded-coord/adapters/zookeeper'
import { connect } from 'embedded-coord/client'
import { buildSync } from 'esbuild'
import { Children } from '../../support/children.ts'
import { listenOn } from '../../support/loopback.ts'
import { skipOrFail } from '../../support/requirements.ts'
import { failing, replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

describe('a table that lists no sockets', () => {
  const folder = folderFor('each')
  function emptyTable(): Disposable {
    fs.writeFileSync(folder.at('tcp'), '  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt\n')
    return replaced(fs, 'openSync', (open) => (path, ...rest) => {
      return open(String(path).startsWith('/proc/self/net/tcp') ? folder.at('tcp') : path, ...rest)
    })
  }

  it('fails each listener without credentials at its start, with the remedy', async () => {
    await using coord = await joinEnsemble()
    using _ = emptyTable()
    for (const [start, remedy] of [
      [() => joinEnsemble({ listen: { port: 0 }, storage: 'memory' }), 'set a secret'],
      [() => serveClients(coord, { port: 0 }), 'pass the authenticate option'],
      [() => serveZooKeeper(coord, { port: 0 }), 'list identities in requireAuth'],
      [() => serveZooKeeper(coord, { port: 0, allowAnyone: true, admin: { port: 0 } }), 'set admin.allowAnyone'],
    ] as const)
      await assert.rejects(start(), { code: 'COORD_SYSTEM_ERROR', message: new RegExp(`no sockets.*or ${remedy}`) })
    await (await connect((await serveClients(coord, { port: 0, authenticate: () => ({}) })).address)).close()
  })

  it("is named to a client without a proof of its account, on an application's server that listens later", async () => {
    await using coord = await joinEnsemble()
    using _ = emptyTable()
    using _sandbox = failing(fs, 'readlinkSync', 'EACCES', '/proc/self/ns/net')
    const server = createServer()
    await serveClients(coord, { server })
    const connecting = connect(`ws://127.0.0.1:${await listenOn(server)}`).finally(() => server.close())
    await assert.rejects(connecting, { code: 'COORD_AUTH_FAILED', message: /cannot identify/ })
  })
})

describe('a process that runs as nobody in a user namespace', () => {
  const inNamespace = ['--user', '--map-user=65534', '--map-group=65534', process.execPath]
  const as = (uid: number) => ({ uid, gid: uid, env: { PATH: process.env['PATH'] }, cwd: '/' })

  it('recognizes its own child, but no account from outside', async function () {
    if (process.getuid?.() !== 0 || spawnSync('unshare', [...inNamespace, '-v'], as(1001)).status !== 0)
      skipOrFail(this, 'this test needs root and user namespaces')
    const client = "net.connect(+process.argv[1], '127.0.0.1').pipe(process.stdout)"
    const contents = `
      import { spawn } from 'node:child_process'
      import { createServer } from 'node:net'
      import { peerAccountOf } from './adapters/http-shared/own-account.ts'
      const server = createServer(async (socket) => socket.end(await peerAccountOf(socket))).listen(0, '127.0.0.1', () => {
        const { port } = server.address()
        const child = spawn(process.execPath, ['-e', ${JSON.stringify(client)}, port])
        child.stdout.once('data', (account) => console.log(port + ' ' + account))
      })`
    const [bundle] = buildSync({
      stdin: { contents, resolveDir: '.' },
      bundle: true,
      platform: 'node',
      write: false,
    }).outputFiles
    await using children = new Children()
    const service = children.add(spawn('unshare', [...inNamespace, '-e', bundle?.text ?? ''], as(1001)))
    const [port = '', ofChild] = String(await once(service.stdout, 'data'))
      .trim()
      .split(' ')
    const ofOther = String(spawnSync(process.execPath, ['-e', client, port], as(1002)).stdout)
    assert.deepEqual([ofChild, ofOther], ['own', 'unknown'])
  })
})
