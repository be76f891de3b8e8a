/** Processes on three machines, each of which is a boot id that is mounted in the namespaces of its processes. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { joinEnsemble } from '../../../lib/index.ts'
import { built } from '../../support/bundle.ts'
import { stop } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'
import type { Report } from './placed-app.ts'

const program = await built('test/integration/deployments/placed-app.ts')
/** The letter is the machine, and the first three are the founders. */
const seven = ['a1', 'b1', 'c1', 'a2', 'a3', 'a4', 'b2']

describe('an ensemble on three machines, under load', () => {
  const running = new Map<string, ChildProcess>()
  let reports: (Report & { readonly name: string; readonly pid: number | undefined })[]
  let ports: number[]
  afterEach(() => Promise.all([...running.values()].map((child) => stop(child))))
  const folder = folderFor('each')
  const boot = (machine: string): void => writeFileSync(folder.at(machine), randomUUID())
  const peers = (): string[] => ports.slice(0, 3).map((port) => `ws://127.0.0.1:${port}`)
  beforeEach(async function () {
    requireNamespaces(this)
    reports = []
    ports = await freePorts(7)
    for (const machine of 'abc') boot(machine)
  })

  async function restart(names: readonly string[], release = 'current'): Promise<void> {
    for (const name of names) {
      await stop(running.get(name), 'SIGTERM')
      const mount = [
        'sh',
        '-c',
        'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"',
        folder.at(name.charAt(0)),
      ]
      const args = [program, release, name, `${ports[seven.indexOf(name)]}`, peers().join(), folder.at(name)]
      const child = spawn('unshare', ['--mount', ...mount, process.execPath, ...args], {
        stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      })
      running.set(
        name,
        child.on('message', (report: Report) => reports.push({ ...report, name, pid: child.pid })),
      )
    }
    await untilWriting(names)
  }

  async function untilReported(
    what: string,
    isWanted: (report: (typeof reports)[number]) => boolean,
    count = 1,
  ): Promise<void> {
    const { length } = reports
    await until(what, () => reports.slice(length).filter(isWanted).length >= count, 120_000)
  }

  /** The first reports may be of writes from before the call. */
  const untilWriting = (names: readonly string[]) =>
    Promise.all(names.map((name) => untilReported(`${name} writes`, (report) => report.name === name, 5)))
  const untilSpread = (count: number) =>
    untilReported(
      `${count} spread voters`,
      ({ voters, placement }) => voters === count && placement?.criticalMachines?.length === 0,
    )

  async function assertNoWriteIsLost(): Promise<void> {
    const acknowledged = reports.map(({ path }) => path.slice('/writes/'.length))
    await using coord = await joinEnsemble({ listen: { port: 0 }, peers: peers(), role: 'observer' })
    const found = new Set((await coord.getChildren('/writes', { consistency: 'linearizable' })).children)
    assert.deepEqual(
      acknowledged.filter((name) => !found.has(name)),
      [],
    )
  }

  it('survives the loss of each machine in turn, with a rolling deploy in between', async () => {
    await restart(seven.slice(0, 3))
    for (const name of seven.slice(3)) await restart([name])
    for (const machine of 'abc') {
      await untilSpread(5)
      const lost = seven.filter((name) => name.startsWith(machine))
      await Promise.all(lost.map((name) => stop(running.get(name))))
      await untilWriting(seven.filter((name) => !lost.includes(name)))
      boot(machine)
      await restart(lost)
      if (machine !== 'c') for (const name of seven) await restart([name])
    }
    await assertNoWriteIsLost()
  })

  it('spreads the voters after an upgrade from 0.5.0, without losing a session', async () => {
    const five = seven.slice(0, 5)
    await restart(five, '0.5.0')
    await untilReported('one machine has three of five voters', ({ voters }) => voters === 5)
    await Promise.all(five.map((name) => stop(running.get(name))))
    await restart(five)
    await untilSpread(3)
    await untilWriting(five)
    assert.equal(new Set(reports.map(({ session }) => session)).size, new Set(reports.map(({ pid }) => pid)).size)
    await assertNoWriteIsLost()
  })
})
