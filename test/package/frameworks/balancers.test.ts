/** The gRPC and undici examples under load, while their servers are deployed and stopped. */
import assert from 'node:assert/strict'
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync, rmSync } from 'node:fs'
import { runCli } from '../../integration/adapters/run-cli.ts'
import { Children, kill, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installExample } from '../../support/install.ts'
import { until } from '../../support/until.ts'

for (const name of ['grpc', 'undici'])
  describe(`the ${name} example`, () => {
    let cwd = ''
    before(() => {
      cwd = installExample(name)
    })
    after(() => rmSync(cwd, { recursive: true }))

    it('fails no request in nine rolling restarts, and stops without a quorum', () => deploy(cwd))

    it('stays idle while an instance without a URL is unreachable', async () => {
      copyFileSync(new URL('idle-caller.mjs', import.meta.url), `${cwd}/idle-caller.mjs`)
      const args = ['idle-caller.mjs', name, `${(await freePorts(1))[0]}`]
      const { work, error } = JSON.parse(execFileSync(process.execPath, args, { cwd, encoding: 'utf8' }))
      assert.match(error, /ECONNREFUSED/)
      assert.ok(work > 0 && work < 30, `${work} resolutions and connections`)
    })
  })

async function deploy(cwd: string): Promise<void> {
  await using children = new Children()
  const [callerPort = 0, ...ports] = await freePorts(4)
  const PEERS = ports.map((port) => `ws://127.0.0.1:${port}`).join()
  const start = (program: string, port: number) => {
    const env = { ...process.env, PEERS, COORD_PORT: `${port}`, INTERVAL_MS: '10' }
    return children.add(spawn(process.execPath, [program], { cwd, env }))
  }
  const servers = ports.map((port) => start('server.mjs', port))
  const caller = start('caller.mjs', callerPort)
  const output = outputOf(caller)
  const allAnswer = () =>
    until('every server has answered', () => servers.every(({ pid }) => output().includes(`from ${pid}\n`)), 60_000)
  const stopServer = async (index: number) => {
    const server = servers[index] ?? assert.fail()
    await kill(server, 'SIGTERM')
    assert.equal(server.exitCode, 0)
  }
  await allAnswer()
  // Requests fail until the first server has registered.
  const { length: beforeDeploy } = output()
  let leadersRestarted = 0
  for (let round = 0; round < 9; round++) {
    const index = round % 3
    const { leader } = JSON.parse((await runCli(['status', '--json', '--peers', PEERS], {}, false)).out)
    if (leader === `member-${ports[index]}`) leadersRestarted++
    await stopServer(index)
    servers[index] = start('server.mjs', ports[index] as number)
    await allAnswer()
  }
  assert.ok(leadersRestarted > 0)
  const lines = output().slice(beforeDeploy).split('\n')
  assert.deepEqual(
    lines.filter((line) => line.startsWith('failed')),
    [],
  )
  assert.ok(lines.length > 100)
  await Promise.all([stopServer(0), stopServer(1)])
  await Promise.all([stopServer(2), kill(caller, 'SIGTERM')])
  assert.equal(caller.exitCode, 0)
}
