/** Runs the CLI in-process against members on loopback. */
import assert from 'node:assert/strict'
import { chmodSync, chownSync, readdirSync, readFileSync, realpathSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { MemoryLevel } from 'memory-level'
import type { CopyCounts } from '../../../adapters/cli/copy-tree.ts'
import { Ensemble } from '../../../adapters/cli/ensemble.ts'
import type { EnsembleStatus } from '../../../adapters/cli/json-output.ts'
import { serveClients } from '../../../adapters/clients/index.ts'
import { levelStorage } from '../../../adapters/storage-level/index.ts'
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import type { NodeView, SessionList } from '../../../lib/operator/index.ts'
import type { Storage } from '../../../lib/ports/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { listenOn } from '../../support/loopback.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { until } from '../sockets/fixture.ts'
import { memberTls } from './certificates.ts'
import type { Said } from './run-cli.ts'
import { runCli } from './run-cli.ts'

const secret = 'a secret that is only for this test'

describe('embedded-coord CLI', () => {
  let coord: Coord<string>

  before(async () => {
    coord = await joinEnsemble({ name: 'one', listen: { port: 0 }, storage: 'memory', secret, valueEncoding: 'utf8' })
  })

  after(() => coord.close())

  const cli = (words: readonly string[], environment: NodeJS.ProcessEnv = {}, isTerminal = true): Promise<Said> =>
    runCli(words, { COORD_PEERS: coord.member.address, COORD_SECRET: secret, ...environment }, isTerminal)

  const json = async <T>(...words: readonly string[]): Promise<T> => {
    const { code, out } = await cli([...words, '--json'])
    assert.equal(code, 0)
    return JSON.parse(out) as T
  }

  it('reports the leader as text and as JSON', async () => {
    const { code, out } = await cli(['status'])
    assert.equal(code, 0)
    assert.match(out, /^quorum available: the leader is one \(epoch \d+, 1 voters?\)\n/)
    assert.match(out, /^memory: [\d.]+ [KM]iB of [\d.]+ MiB \(member one\)$/m)
    const { serving, leader, members } = await json<EnsembleStatus>('status')
    assert.deepEqual([serving, leader, members.map(({ name }) => name)], [true, 'one', ['one']])
  })

  it('falls back to the PEERS variable if COORD_PEERS is unset, and then to the default port on localhost', async () => {
    assert.equal((await cli(['status'], { COORD_PEERS: undefined, PEERS: coord.member.address })).code, 0)
    // The default suits a member in the same pod.
    assert.deepEqual(new Ensemble({}, {}).addresses, ['ws://127.0.0.1:7400/embedded-coord'])
  })

  it('refuses to connect to a Unix socket that another user could have placed in the --share directory', async function () {
    if (process.platform !== 'linux') this.skip()
    using folder = new TempFolder()
    const before = process.cwd()
    const server = createServer().listen(folder.at('other'))
    symlinkSync(folder.at('other'), folder.at('host-1'))
    await until('the CLI reports the symbolic link', async () => {
      const { error } = await cli(['ls', '--share', folder.path, '--timeout', '0.1'])
      return error.includes("host-1 is not a socket that belongs to the directory's owner")
    })
    process.chdir(folder.path)
    const isAsked = (): boolean => new Ensemble({}, {}).addresses[0] === `share:${realpathSync(folder.path)}`
    assert.equal(isAsked(), true)
    chmodSync(folder.path, 0o1777)
    assert.equal(isAsked(), false)
    assert.match((await cli(['ls', '--share', folder.path])).error, /other users can write to/)
    if (process.getuid?.() === 0) {
      chmodSync(folder.path, 0o700)
      chownSync(folder.path, 65_534, 65_534)
      assert.equal(isAsked(), false)
    }
    process.chdir(before)
    server.close()
  })

  it('accepts common options before the command name', async () => {
    const { address } = coord.member
    for (const words of [
      ['--json', '--peers', address, 'ls', '/'],
      [`--peers=${address}`, 'ls', '/', '--json'],
    ]) {
      const { code, out } = await cli(words, { COORD_PEERS: undefined })
      assert.deepEqual([code, Object.keys(JSON.parse(out) as object).length > 0], [0, true], words.join(' '))
    }
    assert.equal((await cli(['--json'])).code, 64)
  })

  it('creates, reads, changes, lists and deletes nodes', async () => {
    assert.equal((await cli(['create', '/config', '1'])).out, '/config\n')
    assert.equal((await cli(['get', '/config'])).out, '1\n')
    assert.equal((await cli(['set', '/config', '2', '--version', '0'])).out, 'version 1\n')
    const late = await cli(['set', '/config', '3', '-v', '0'])
    assert.deepEqual([late.code, late.error.includes('version')], [4, true])
    await cli(['create', '/config/app', 'x'])
    assert.equal((await cli(['ls', '/config'])).out, 'app\n')
    assert.equal((await cli(['ls', '-R', '/config'])).out, '/config/app\n')
    assert.equal((await cli(['tree', '/config'])).out, '/config = 2\n  app = x\n')
    assert.equal((await cli(['rm', '/config'])).code, 1)
    assert.equal((await cli(['rm', '-R', '/config'])).out, 'deleted 2 nodes\n')
    assert.equal((await cli(['get', '/config'])).code, 3)
  })

  it('records the operator as the author of a change, and closes its session on exit', async () => {
    await coord.create('/limit', '100')
    const { total } = await json<SessionList>('sessions')
    for (const value of ['1', '2', '3']) assert.equal((await cli(['set', '/limit', value])).code, 0)
    while ((await json<SessionList>('sessions')).total > total) await new Promise((resolve) => setTimeout(resolve, 20))
    const by = (text: string): string => /changed \S+ \S+ by (?<who>.*), session/.exec(text)?.groups?.['who'] ?? text
    const { error } = await cli(['get', '/limit', '-s'])
    assert.match(by(error), new RegExp(`^operator .* on .* \\(pid ${process.pid}\\), through one$`))
    await coord.setData('/limit', '4')
    assert.equal(by((await cli(['get', '/limit', '-s'])).error), `one (pid ${process.pid})`)
    await coord.delete('/limit')
  })

  it('explains that a member is unavailable because its disk is full or a peer has not started yet', async () => {
    let isFull = false
    const disk = levelStorage(new MemoryLevel<string, Uint8Array>({ valueEncoding: 'view' }))
    const storage: Storage = {
      durable: true,
      open: (take) => disk.open(take),
      commit: (change) => (isFull ? Promise.reject(new Error('no space left on device')) : disk.commit(change)),
      close: () => disk.close(),
    }
    await using full = await joinEnsemble({ name: 'full', listen: { port: 0 }, secret, storage })
    isFull = true
    full.create('/x').catch(() => {})
    while (full.explain().serving) await new Promise((resolve) => setTimeout(resolve, 20))
    const why = await cli(['why', 'full'], { COORD_PEERS: full.member.address })
    assert.match(why.out, /no space left on device/)
    isFull = false
    const [port = 0, other] = await freePorts(2)
    const peers = [port, other].map((one) => `ws://127.0.0.1:${one}`)
    await using waiting = await joinEnsemble({
      name: 'early',
      listen: { port },
      storage: 'memory',
      peers,
      secret,
      waitFor: 'start',
    })
    while (waiting.explain().missing.length === 0) await new Promise((resolve) => setTimeout(resolve, 20))
    const asked = { COORD_PEERS: peers.join() }
    assert.match((await cli(['why', 'early'], asked)).out, new RegExp(`127\\.0\\.0\\.1:${other}`))
    assert.match((await cli(['why'], asked)).out, new RegExp(`^early .*127\\.0\\.0\\.1:${other}`))
    assert.match((await cli(['why', 'late'], asked)).error, new RegExp(`"late".*nothing listens at .*:${other}`))
    assert.match((await cli(['status'], asked)).out, /^early /m)
  })

  it('shows a lock’s holder with `who`, and releases the lock with `free`', async () => {
    const lock = await coord.lock('/locks/ledger')
    const session = `0x${coord.session.id.toString(16)}`
    const { out } = await cli(['who', '/locks/ledger'])
    assert.match(out, new RegExp(`holds +one \\(pid ${process.pid}\\) .* ${session} +${lock.path}`))
    assert.match((await cli(['who'])).out, /\/locks\/ledger +one/)
    assert.match((await cli(['sessions', session])).out, new RegExp(lock.path))
    assert.equal(lock.held, true)
    const freed = await cli(['free', '/locks/ledger'])
    assert.deepEqual([freed.code, freed.out, lock.held], [0, `one (pid ${process.pid}) has released it\n`, false])
    assert.match((await cli(['who', '/locks/ledger'])).out, /^nothing holds/)
  })

  it('lists the waiters of a lock even if the lock has no holder', async () => {
    const giveUp = new AbortController()
    const taking = coord.queue('/mails').take({ signal: giveUp.signal })
    while ((await coord.lockStatus('/mails')).waiting.length === 0) await coord.sync()
    assert.match((await cli(['who', '/mails'])).out, /waits +one/)
    giveUp.abort()
    await assert.rejects(taking, { name: 'AbortError' })
  })

  it('suggests MSYS_NO_PATHCONV when Git Bash has rewritten a path', async () => {
    const { code, error } = await cli(['get', 'C:/Program Files/Git/config'])
    assert.equal(code, 64)
    assert.match(error, /"C:\/Program Files\/Git\/config" is a Windows file path.*MSYS_NO_PATHCONV=1/)
    assert.doesNotMatch((await cli(['get', 'config'])).error, /MSYS/)
  })

  it('escapes terminal control characters in stored data', async () => {
    const name = 'a\u202eb'
    await coord.create(`/${name}`, 'x\u001b]0;title\u0007\u001b[2Jy\nz')
    const { out } = await cli(['get', `/${name}`])
    assert.equal(out, 'x\\u001b]0;title\\u0007\\u001b[2Jy\nz\n')
    const shown = [
      await cli(['ls']),
      await cli(['tree']),
      await cli(['get', `/${name}`, '-s']),
      await cli(['ls', '--json']),
    ]
    for (const one of shown) assert.doesNotMatch((one.out + one.error).replaceAll('\n', ''), /[\p{Cc}\p{Cf}]/u)
    assert.match(shown[0]?.out ?? '', /a\\u202eb/)
    assert.equal(
      Buffer.from((await json<NodeView>('get', `/${name}`)).data ?? '', 'base64')
        .toString()
        .at(1),
      '\u001b',
    )
    await coord.delete(`/${name}`)
  })

  it('writes the exact bytes of a value when stdout is not a terminal', async () => {
    for (const bytes of [Buffer.from('a\tb\n'), Buffer.from([0xa1, 0xff, 0, 10, 13]), Buffer.alloc(0), undefined]) {
      const path = await coord
        .namespace('/', { valueEncoding: 'buffer' })
        .create('/exact-', bytes, { mode: 'persistent-sequential' })
      const { code, out } = await cli(['get', path], {}, false)
      assert.deepEqual([code, out], [0, (bytes ?? Buffer.alloc(0)).toString('latin1')])
    }
  })

  it('prints its version, and fits the help for every command within 60 columns', async () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { readonly version: string }
    assert.equal((await cli(['--version'])).out, `${version}\n`)
    const help = (await cli(['--help'])).out
    const names = [...help.matchAll(/^ {2}([a-z][a-z-]+) ?.*\n {6}/gm)].map(([, name = '']) => name)
    assert.ok(names.includes('status') && names.includes('import'))
    const texts = await Promise.all(
      names.map(async (name) => {
        const [own, other] = [await cli([name, '--help']), await cli(['help', name])]
        assert.deepEqual([own.code, own.out.startsWith(`embedded-coord ${name}`), other.out], [0, true, own.out])
        return own.out
      }),
    )
    for (const line of [help, ...texts].join('').split('\n')) assert.ok(line.length <= 60, line)
  })

  it('reads the secret from COORD_SECRET_FILE, and omits URL passwords from its output', async () => {
    using folder = new TempFolder()
    const file = folder.at('secret')
    writeFileSync(file, `${secret}\n`)
    assert.equal((await cli(['ls'], { COORD_SECRET: undefined, COORD_SECRET_FILE: file })).code, 0)
    assert.equal((await cli(['ls'], { COORD_SECRET: undefined, COORD_SECRET_FILE: `${file}-none` })).code, 64)
    const port = (await freePorts(1))[0] ?? 0
    for (const words of [
      ['get', '/', '--url', `wss://user:hidden@127.0.0.1:${port}/coord`],
      ['get', '/', '--url', `zk://user:hidden@127.0.0.1:${port}`],
      ['get', '/', '--peers', `ws://user:hidden@127.0.0.1:${port}`],
      ['get', '/', '--peers', `user:hidden@127.0.0.1:${port}`],
      ['import', `http://user:hid/den@127.0.0.1:${port}/a`],
    ]) {
      const { code, out, error } = await cli(words, { COORD_PEERS: undefined })
      assert.ok(code !== 0 && error !== '', words.join(' '))
      assert.doesNotMatch(out + error, /hid/)
    }
  })

  it('saves a snapshot atomically, and detects a damaged snapshot file', async () => {
    using folder = new TempFolder()
    const file = folder.at('tree')
    await coord.create('/large', 'x'.repeat(900_000))
    const saved = await json<{ digest: string }>('snapshot', file)
    const found = await json<{ digest: string }>('verify', file)
    assert.equal(found.digest, saved.digest)
    const bytes = readFileSync(file)
    bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1
    writeFileSync(file, bytes)
    const { code, error } = await cli(['verify', file])
    assert.deepEqual([code, /damaged/.test(error)], [1, true])
    assert.deepEqual(readdirSync(folder.path), ['tree'])
    await coord.delete('/large')
  })

  it('imports and exports ZooKeeper trees with their ACLs, and copies only the differences on a second run', async () => {
    await using other = await joinEnsemble({ valueEncoding: 'utf8' })
    const gateway = await serveZooKeeper(other, { port: 0 })
    const server = `zk://127.0.0.1:${gateway.port}`
    const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdra' }]
    await other.create('/old/app', '1', { parents: true })
    await other.create('/old/app/limits', '5', { acl })
    await other.create('/old/app/alive', undefined, { mode: 'ephemeral' })
    const copied = async (...words: readonly string[]): Promise<unknown> => {
      const { created, changed, unchanged, ephemeral } = await json<CopyCounts>(...words)
      return [created, changed, unchanged, ephemeral]
    }
    assert.deepEqual(await copied('import', `${server}/old`, '/new'), [3, 0, 0, 1])
    assert.equal((await coord.getData('/new/app/limits')).data, '5')
    assert.deepEqual((await coord.getAcl('/new/app/limits')).acl, acl)
    await other.setData('/old/app', '2')
    assert.deepEqual(await copied('import', `${server}/old`, '/new'), [0, 1, 2, 1])
    await other.delete('/old/app/limits')
    await coord.create('/new/app/own', '', { mode: 'ephemeral' })
    assert.deepEqual(await copied('import', `${server}/old`, '/new'), [0, 0, 2, 1])
    assert.equal((await json<CopyCounts>('import', `${server}/old`, '/new', '--delete')).deleted, 1)
    assert.deepEqual((await coord.getChildren('/new/app')).children, ['own'])
    await coord.delete('/new/app/own')
    await coord.create('/new/app/limits', '5')
    assert.deepEqual(await copied('export', `${server}/back`, '/new'), [3, 0, 0, 0])
    assert.equal((await other.getData('/back/app')).data, '2')
    assert.equal((await cli(['import', `${server}/nothing`])).code, 3)
    assert.equal((await cli(['import', 'localhost:2181'])).code, 64)
    await gateway.close()
  })

  it('preserves sequence counters on import and export, even if the sequential children were deleted', async () => {
    await using other = await joinEnsemble({ valueEncoding: 'utf8' })
    await using gateway = await serveZooKeeper(other, { port: 0 })
    const server = `zk://127.0.0.1:${gateway.port}`
    const add = (to: Coord<string>, path: string): Promise<string> =>
      to.create(`${path}/entry-`, undefined, { mode: 'persistent-sequential' })
    await other.create('/log/nested', undefined, { parents: true })
    for (const path of ['/log', '/log/nested']) {
      for (let index = 0; index < 10; index += 1) await add(other, path)
      for (const name of (await other.getChildren(path)).children)
        if (/-000000000[0-7]$/.test(name)) await other.delete(`${path}/${name}`)
    }
    assert.equal((await json<CopyCounts>('import', `${server}/log`, '/counted')).numbered, 2)
    assert.equal((await json<CopyCounts>('import', `${server}/log`, '/counted')).numbered, 0)
    assert.equal(await add(coord, '/counted'), '/counted/entry-0000000011')
    assert.equal(await add(coord, '/counted/nested'), '/counted/nested/entry-0000000010')
    // The source's counter is now lower than the target's, which must not go backwards.
    assert.equal((await json<CopyCounts>('import', `${server}/log`, '/counted')).numbered, 0)
    assert.equal(await add(coord, '/counted'), '/counted/entry-0000000012')
    assert.equal((await json<CopyCounts>('export', `${server}/back`, '/counted')).numbered, 2)
    assert.equal(await add(other, '/back'), '/back/entry-0000000013')
  })

  it('connects as a remote client with --url, and can run only the commands that its token permits', async () => {
    const grants = { write: { root: '/app', access: 'write' }, read: { root: '/app', access: 'read' } } as const
    await coord.create('/app', 'root')
    await using served = await serveClients(coord, {
      port: 0,
      authenticate: (_request, token) => grants[token as keyof typeof grants],
    })
    const as = (token: string, ...words: string[]): Promise<Said> => {
      const [command = '', ...rest] = words
      return cli([command, '--url', served.address, ...rest], { COORD_TOKEN: token })
    }
    assert.equal((await as('write', 'create', '/config', '1')).out, '/config\n')
    assert.equal((await coord.getData('/app/config')).data, '1')
    assert.equal((await as('read', 'get', '/config')).out, '1\n')
    assert.equal((await as('write', 'set', '/config', '2', '-v', '0')).out, 'version 1\n')
    assert.equal((await as('read', 'tree')).out, '/ = root\n  config = 2\n')
    assert.equal((await as('write', 'lock', '/lock', '--', 'true')).code, 0)
    assert.equal((await as('read', 'rm', '/config')).code, 5)
    assert.equal((await as('write', 'rm', '-R', '/config')).out, 'deleted 1 node\n')
    // The list spans several pages, and its first child has children of its own.
    const names = Array.from({ length: 1100 }, (_, index) => `n${index + 1000}`)
    const paths = ['/list', ...names.map((name) => `/list/${name}`), '/list/n1000/below']
    await coord.multi(paths.map((path) => ({ type: 'create', path: `/app${path}` })))
    assert.equal((await as('read', 'ls', '/list')).out, names.map((name) => `${name}\n`).join(''))
    assert.equal((await as('read', 'ls', '-R', '/list')).out.split('\n')[1], '/list/n1000/below')
    const refused = await as('other', 'ls')
    assert.deepEqual([refused.code, /COORD_TOKEN/.test(refused.error)], [5, true])
    const status = await as('write', 'status')
    assert.deepEqual([status.code, /use --peers or --share/.test(status.error)], [64, true])
  })

  it('reports that stopping the only voter is unsafe', async () => {
    const { code, out } = await cli(['can-stop', 'one'])
    assert.deepEqual([code, out.startsWith('no: ')], [1, true])
  })

  it('prints a helpful error for a wrong secret, address, path or command', async () => {
    const denied = await cli(['status'], { COORD_SECRET: 'another' })
    assert.deepEqual([denied.code, /COORD_SECRET/.test(denied.error)], [5, true])
    const nobody = await cli(['get', '/'], { COORD_PEERS: `ws://127.0.0.1:${(await freePorts(1))[0]}` })
    assert.deepEqual([nobody.code, /nothing listens at/.test(nobody.error)], [2, true])
    const secured = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', tls: memberTls })
    const unproven = await cli(['status'], { COORD_PEERS: secured.member.address })
    assert.match(unproven.error, /certificate.*pass --ca, --cert and --key/)
    await secured.close()
    for (const words of [
      ['get'],
      ['get', 'config'],
      ['bogus'],
      ['status', '--bogus'],
      ['sessions', 'x'],
      ['voters', '2'],
    ])
      assert.equal((await cli(words)).code, 64, words.join(' '))
    assert.equal((await cli(['why', 'nobody'])).code, 64)
    assert.equal((await cli(['help'])).code, 0)
  })

  it('reports that an address belongs to another HTTP server', async () => {
    const other = createServer().on('upgrade', (_request, socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'))
    const port = await listenOn(other)
    const { code, error } = await cli(['status'], { COORD_PEERS: `ws://127.0.0.1:${port}` })
    assert.deepEqual([code, /speaks HTTP, but not embedded-coord/.test(error)], [2, true])
    other.close()
  })
})
