import assert from 'node:assert/strict'
import { once } from 'node:events'
import fs, { type BigIntStats, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { type Endpoint, endpointOfServer, endpointsOfDirectory } from '../../../lib/system/endpoint.ts'
import { freePorts } from '../../support/free-ports.ts'
import { failing, replaced } from '../../support/system-faults.ts'
import { folderFor } from '../../support/temp-folder.ts'

const namesOf = (places: readonly (Endpoint | undefined)[]): unknown[] => places.map((place) => place?.name)

describe('the lookup of stable ids for servers and directories', () => {
  const folder = folderFor('each')

  it('identifies a TCP server by its port, and reports the endpoint as open only while the server is listening', async () => {
    const server = createServer()
    assert.equal(endpointOfServer(server), undefined)
    const [port = 0] = await freePorts(1)
    await once(server.listen(port, '127.0.0.1'), 'listening')
    const place = endpointOfServer(server)
    assert.deepEqual([place?.name, place?.isOpen()], [`port ${port}`, true])
    server.close()
    assert.equal(place?.isOpen(), false)
    await once(server, 'close')
    await once(server.listen(port, '0.0.0.0'), 'listening')
    assert.equal(endpointOfServer(server)?.name, place?.name)
    server.close()
  })

  it('returns undefined for a server on an ephemeral port', async () => {
    for (const port of [0, undefined]) {
      const server = createServer()
      await once(server.listen(port), 'listening')
      assert.equal(endpointOfServer(server), undefined)
      server.close()
    }
  })

  it('returns the same id for a Unix socket through its real path and through a symlink', async function () {
    if (process.platform === 'win32') this.skip()
    symlinkSync(folder.path, `${folder.path}-link`)
    const places: (Endpoint | undefined)[] = []
    for (const path of [folder.path, `${folder.path}-link`]) {
      const server = createServer()
      await once(server.listen(join(path, 'app.sock')), 'listening')
      places.push(endpointOfServer(server))
      server.close()
      await once(server, 'close')
    }
    rmSync(`${folder.path}-link`)
    assert.ok(places[0] !== undefined)
    assert.equal(places[0].name, places[1]?.name)
  })

  it('returns stable ids for directories and Unix sockets on systems that report ctime as birthtime', () => {
    let ctimeNs = 1n
    using _ = replaced(fs, 'statSync', (stat) => (...args) => ({
      ...(stat(...args) as BigIntStats),
      ctimeNs,
      birthtimeNs: ctimeNs,
    }))
    const server = { listening: true, address: () => folder.at('app.sock') }
    const current = (): (Endpoint | undefined)[] => [...endpointsOfDirectory(folder.path), endpointOfServer(server)]
    const before = current()
    ctimeNs += 1n
    assert.equal(before[0]?.isOpen(), true)
    assert.deepEqual(namesOf(current()), namesOf(before))
  })

  it("includes a directory's creation time in its id, even if the creation time equals the ctime", () => {
    using _ = replaced(fs, 'statSync', (stat) => (...args) => ({
      ...(stat(...args) as BigIntStats),
      ctimeNs: args[0] === folder.path ? 7n : 8n,
      birthtimeNs: 7n,
    }))
    assert.match(endpointsOfDirectory(folder.path)[0]?.name ?? '', /^directory \d+:\d+:7$/)
  })

  it('returns false from isOpen() if the directory is missing or stat() fails', () => {
    assert.equal(endpointsOfDirectory(folder.at('missing'))[0]?.isOpen(), false)
    const [place] = endpointsOfDirectory(folder.path)
    using _ = failing(fs, 'statSync', 'EIO', folder.path)
    assert.equal(place?.isOpen(), false)
    assert.throws(() => endpointsOfDirectory(folder.path), { code: 'EIO' })
  })

  it('recognizes a moved directory by its inode and a recreated directory by its path', () => {
    const path = folder.at('coord')
    mkdirSync(path)
    const [own, named] = namesOf(endpointsOfDirectory(path))
    const [{ isOpen }] = endpointsOfDirectory(path) as [Endpoint]
    assert.equal(isOpen(), true)
    renameSync(path, `${path}-moved`)
    assert.equal(isOpen(), false)
    mkdirSync(path)
    assert.equal(isOpen(), false)
    assert.ok(namesOf(endpointsOfDirectory(`${path}-moved`)).includes(own))
    assert.ok(namesOf(endpointsOfDirectory(path)).includes(named))
  })
})
