/** Runs the manual's examples that import other packages, each in its own process and with the package's defaults. */
import assert from 'node:assert/strict'
import { exec } from 'node:child_process'
import { promisify } from 'node:util'
import { io } from 'socket.io-client'
import { World } from '../../integration/sockets/fixture.ts'
import { relocate, usePageProject } from '../../repo/docs/page-project.ts'
import { snippetOf } from '../../repo/docs/pages.ts'
import { kill } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireProgram } from '../../support/requirements.ts'
import { until } from '../../support/until.ts'
import { accepts } from './program.ts'

const importJoin = "import { joinEnsemble } from 'embedded-coord'"
const createApp = "import express from 'express'\nconst app = express()"

async function get(port: number, path = '/'): Promise<[status: number, body: string]> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`)
  return [response.status, await response.text()]
}

describe('the manual’s programs for other products', () => {
  const project = usePageProject(
    'classic-level@3',
    'express@5',
    'express-rate-limit@8',
    'pino@10',
    'prom-client@15',
    'socket.io@4',
  )

  async function serve(port: number, code: string) {
    const program = await project.start(code, { PORT: `${port}` })
    await until('the program listens', () => accepts(port))
    return program
  }

  it('broadcast between two Socket.IO servers, which exit on SIGTERM', async () => {
    await using world = new World()
    const code = relocate(snippetOf('docs/guides/topics.md', 'Socket.IO', 1), {
      'Number(process.env.PORT)': "Number(process.env.PORT), '127.0.0.1'",
    })
    const ports = await freePorts(2)
    const servers = await Promise.all(ports.map((port) => serve(port, code)))
    const heard: string[] = []
    const clients = ports.map((port, index) =>
      io(`http://127.0.0.1:${port}`).on('said', (text: string) => heard.push(`${text} to ${index}`)),
    )
    for (const client of clients) world.defer(() => client.close())
    await until('both clients are connected', () => clients.every((client) => client.connected))
    for (const [index, client] of clients.entries()) client.emit('say', `${index}`)
    await until('both clients have both messages', () => heard.length >= 4)
    for (const server of servers) await server.end('SIGTERM')
    assert.deepEqual(heard.sort(), ['0 to 0', '0 to 1', '1 to 0', '1 to 1'])
  })

  it('share the limit of express-rate-limit between two processes', async () => {
    const code = `${importJoin}\n${createApp}
      const coord = await joinEnsemble({ share: process.cwd() + '/limits' })
      ${snippetOf('docs/guides/rate-limits.md', 'Using express-rate-limit')}
      app.get('/', (request, response) => response.end()).listen(process.env.PORT, '127.0.0.1')`
    const ports = await freePorts(2)
    for (const port of ports) await serve(port, code)
    const statuses: number[] = []
    for (let round = 0; round < 51; round += 1) for (const port of ports) statuses.push((await get(port))[0])
    assert.deepEqual(statuses, [...Array.from({ length: 100 }, () => 200), 429, 429])
  })

  it('serve metrics and health checks with Express and prom-client', async () => {
    const [port = 0] = await freePorts(1)
    const code = relocate(snippetOf('docs/operations/monitoring.md', '# Monitoring'), { 8080: `${port}, '127.0.0.1'` })
    await serve(port, `${importJoin}\nconst coord = await joinEnsemble({ name: 'a' })\n${code}`)
    const metrics = await fetch(`http://127.0.0.1:${port}/metrics`)
    assert.match(metrics.headers.get('content-type') ?? '', /^text\/plain;.*version=0\.0\.4/)
    assert.match(await metrics.text(), /^embedded_coord_has_leader\{member="a"\} 1$/m)
    assert.deepEqual(await get(port, '/live'), [200, 'alive\n'])
    assert.deepEqual(await get(port, '/ready'), [200, 'ready\n'])
    assert.equal((await get(port, '/can-stop'))[0], 503, 'no other members form a quorum')
  })

  it('form an ensemble on the ports of three Express servers, which exit on SIGTERM', async () => {
    const ports = await freePorts(3)
    const code = `${importJoin}\n${createApp}
      import { createServer } from 'node:http'
      const port = { port: Number(process.env.PORT), host: '127.0.0.1' }
      const peers = ${JSON.stringify(ports.map((port) => `ws://127.0.0.1:${port}`))}
      const secret = 'a secret that is only for this test'
      const storage = 'memory'
      ${snippetOf('docs/guides/frameworks.md', 'Express')}
      app.get('/', async (request, response) => response.json(await coord.counter('/visits').add()))
      await coord.ready()`
    const servers = await Promise.all(ports.map((port) => serve(port, code)))
    for (const [index, port] of ports.entries()) assert.deepEqual(await get(port), [200, `${index + 1}`])
    await Promise.all(servers.map((server) => server.end('SIGTERM')))
  })

  it('send warnings to pino instead of standard error', async () => {
    const program = await project.start(`${snippetOf('docs/reference/warnings.md', '# Warnings')}\n${importJoin}
      const coord = await joinEnsemble({ valueEncoding: 'json' })
      const mails = coord.jobs('mails')
      await mails.work(() => Promise.reject(new Error('no such mailbox')), { attempts: 1 })
      await (await mails.submit('ann')).result().catch(() => {})
      await coord.close()`)
    const lines = (await program.end()).trim().split('\n')
    const entry = lines.map((line) => JSON.parse(line)).find(({ code }) => code === 'COORD_WARN_UNHANDLED_FAILURE')
    assert.equal(entry?.level, 40)
    assert.match(entry.msg, /mails/)
    assert.match(entry.detail, /no such mailbox/)
  })

  it('keep the data in classic-level when the process is killed', async () => {
    const code = `${importJoin}
      ${relocate(snippetOf('docs/operations/storage.md', 'LevelDB'), { '/var/lib/orders/coord': 'level' })}
      console.log('start', await coord.counter('/starts').add())
      process.stdin.resume()`
    for (const expected of [/^start 1$/m, /^start 2$/m]) {
      const program = await project.start(code)
      assert.match(program.output(), expected)
      await kill(program.process)
    }
  })

  it('select fields of the commands’ output with jq', async function () {
    requireProgram(this, 'jq')
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const join = (index: number): string => {
      const options = {
        name: `orders-${index}`,
        listen: { port: ports[index] },
        peers,
        storage: 'memory',
        valueEncoding: 'json',
      }
      return `${importJoin}\nconst coord = await joinEnsemble(${JSON.stringify(options)})`
    }
    const [holder, , last] = await Promise.all([
      project.start(`${join(0)}
        await new Promise((resolve) => coord.withLock('/locks/ledger', () => new Promise(resolve)))
        const mails = coord.jobs('mails')
        await mails.work(() => Promise.reject(new Error('no such mailbox')), { attempts: 1 })
        await (await mails.submit('ann', { id: 'welcome' })).result().catch(() => {})
        await coord.create('/config')
        await coord.create('/config/limit', 25)`),
      project.start(join(1)),
      project.start(join(2)),
    ])
    const [silent = '', who = '', failed = '', value = ''] = snippetOf(
      'docs/reference/commands.md',
      'JSON output',
    ).split('\n')
    const options = { cwd: project.folder(), env: { ...process.env, COORD_PEERS: peers.join() } }
    const run = async (command: string): Promise<string> => (await promisify(exec)(command, options)).stdout
    assert.deepEqual(JSON.parse(await run(who)), { member: 'orders-0', pid: holder.process.pid })
    assert.deepEqual(JSON.parse(await run(failed)), { id: 'welcome', error: 'Error: no such mailbox' })
    assert.equal(await run(value), '25\n')
    await kill(last.process)
    assert.equal(await run(silent), '"orders-2"\n')
  })
})
