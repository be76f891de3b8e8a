import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { textOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installExample } from '../../support/install.ts'
import { requireProgram } from '../../support/requirements.ts'
import { Server } from '../tarball/scripts.ts'

const page = textOf('docs/operations/production.md') + textOf('docs/operations/systemd.md')

/** Returns the documented shell commands that begin with `start`. */
const commandsOf = (start: string): string[] =>
  [...page.matchAll(/^```sh\n(.*?)^```$/gms)]
    .flatMap(([, block = '']) => block.split('\n'))
    .filter((line) => line.startsWith(start))

/** Requires Linux, where all of 127.0.0.0/8 is loopback, so that each machine can have its own address. */
describe('the three-machine example', () => {
  let folder = ''
  let memberPort = 0
  let webPort = 0
  const servers: Server[] = []

  before(async () => {
    folder = installExample('machines')
    ;[memberPort = 0, webPort = 0] = await freePorts(2)
    const program = join(folder, 'server.mjs')
    writeFileSync(program, here(readFileSync(program, 'utf8')))
  })

  after(() => {
    for (const server of Object.values(servers)) server.kill()
    rmSync(folder, { recursive: true, force: true })
  })

  const here = (text: string): string => text.replaceAll('10.0.0.', '127.0.0.').replaceAll('7400', `${memberPort}`)
  const directoryOf = (machine: number): string => join(folder, `orders-${machine}`)

  /** Adapts the text of a documented file for one of the simulated machines. */
  function asOn(machine: number, text: string): string {
    return here(text)
      .replaceAll('orders-1', `orders-${machine}`)
      .replaceAll('COORD_HOST=127.0.0.5', `COORD_HOST=127.0.0.${machine + 4}`)
      .replaceAll('/etc/orders', directoryOf(machine))
      .replaceAll('/var/backups', folder)
  }

  function variablesOf(machine: number): Record<string, string> {
    const lines = asOn(machine, readFileSync(join(folder, 'environment'), 'utf8'))
      .trim()
      .split('\n')
    return Object.fromEntries(lines.map((line) => line.split(/=(.*)/s).slice(0, 2) as [string, string]))
  }

  function run(machine: number, command: string): string {
    return execFileSync('sh', ['-ec', asOn(machine, command)], {
      cwd: folder,
      env: { ...process.env, ...variablesOf(machine) },
      encoding: 'utf8',
      stdio: 'pipe',
    })
  }

  function start(machine: number): Server {
    const directory = directoryOf(machine)
    const env = { ...variablesOf(machine), CONFIGURATION_DIRECTORY: directory, STATE_DIRECTORY: directory }
    return new Server(folder, webPort, env, `127.0.0.${machine + 4}`)
  }

  it('runs with the documented certificates, and its status, backup and upgrade commands work', async () => {
    const [authority = ''] = commandsOf('openssl')
    const [certify = ''] = /^certify\(\) \{$.*?^\}$/ms.exec(page) ?? []
    run(1, authority)
    for (const machine of [1, 2, 3]) {
      run(machine, `${certify}\ncertify "$COORD_NAME" "$COORD_HOST"`)
      servers[machine] = start(machine)
    }
    for (const machine of [1, 2, 3]) await servers[machine]?.get('/ready')
    assert.equal(await servers[1]?.get(), '1\n')
    const [status = '', snapshot = '', canStop = ''] = commandsOf('npx')
    assert.match(run(2, status), /quorum available.*3 voters/)
    run(3, snapshot)
    run(3, 'npx --no embedded-coord verify ./orders-*.snapshot')
    for (const machine of [1, 2, 3]) {
      run(machine, canStop.replace(/ &&$/, ''))
      await servers[machine]?.stop()
      servers[machine] = start(machine)
      await servers[machine].get('/ready')
    }
    assert.equal(await servers[3]?.get(), '2\n')
    // A process whose member has stopped must exit, so that systemd restarts it.
    run(1, status.replace(' status', ' voters remove orders-3'))
    assert.equal(await servers[3]?.exitCode(), 1)
  })

  it('has a unit file that systemd accepts', function () {
    requireProgram(this, 'systemd-analyze', 'systemd')
    const unit = join(folder, 'orders.service')
    const text = readFileSync(unit, 'utf8')
      .replace('/usr/bin/node', process.execPath)
      .replace('User=orders', 'User=root')
    writeFileSync(unit, text)
    const { status, stderr } = spawnSync('systemd-analyze', ['verify', unit], { encoding: 'utf8' })
    const own = stderr.split('\n').filter((line) => line.includes('orders.service'))
    assert.deepEqual([status, own], [0, []])
  })
})
