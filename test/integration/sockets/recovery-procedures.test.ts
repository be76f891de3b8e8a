/** Follows the manual's procedures for a backup, a restore and a late rollback, with the code and commands of its pages. */
import assert from 'node:assert/strict'
import { mkdirSync, renameSync } from 'node:fs'
import { FileStorage } from '../../../adapters/storage-file/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, type Release, released, runReleased } from '../../released/build.ts'
import { blocksOf } from '../../repo/docs/pages.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { runCli } from '../adapters/run-cli.ts'
import { addressAt } from './fixture.ts'

const backups = 'docs/operations/backups.md'
const AsyncFunction = (async () => {}).constructor as new (
  ...source: string[]
) => (...args: unknown[]) => Promise<Coord>

/** Three machines with a store each, and one shared folder for backups. */
class Machines implements AsyncDisposable {
  coords: Coord[] = []
  release: Release = { FileStorage, joinEnsemble }
  releaseName: string | undefined
  /** The code that the application is deployed with. */
  program = "const coord = await joinEnsemble({ ...options, storage: new FileStorage('/var/lib/orders/coord') })"
  readonly #folder = new TempFolder()
  readonly #ports: readonly number[]

  constructor(ports: readonly number[]) {
    this.#ports = ports
    mkdirSync(this.#folder.at('backup'))
  }

  #onMachine(text: string, index: number): string {
    const [store, backup] = [`store-${index}`, 'backup'].map((name) => this.#folder.at(name).replaceAll('\\', '/'))
    return text.replaceAll('/backup/', `${backup}/`).replaceAll('/var/lib/orders/coord', `${store}`)
  }

  async start(): Promise<void> {
    const peers = this.#ports.map(addressAt)
    const starts = this.#ports.map((port, index) => {
      const run = new AsyncFunction(
        'joinEnsemble',
        'FileStorage',
        'options',
        `${this.#onMachine(this.program, index)}\nreturn coord`,
      )
      return run(this.release.joinEnsemble, this.release.FileStorage, { name: `m${index}`, listen: { port }, peers })
    })
    const results = await Promise.allSettled(starts)
    this.coords = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
    for (const result of results) if (result.status === 'rejected') throw result.reason
  }

  async stop(): Promise<void> {
    await Promise.all(this.coords.splice(0).map((coord) => coord.close()))
  }

  /** Runs the command lines of a block with the installed release's tool, and returns their output. */
  async run(block: string, index = 0): Promise<string> {
    const env = { COORD_PEERS: this.#ports.map(addressAt).join() }
    let output = ''
    for (const line of this.#onMachine(block, index).split('\n')) {
      const words = line.trim().replace('npx --no embedded-coord ', '').split(' ')
      const { code, out, error } = await (this.releaseName
        ? runReleased(this.releaseName, words, env)
        : runCli(words, env, false))
      assert.equal(code, 0, `${line}: ${error}`)
      output += out + error
    }
    return output
  }

  /** Follows "Restoring a backup" from its second step. Each of its programs is deployed in turn. */
  async restore(file = '/backup/coord.snapshot'): Promise<void> {
    const [restoring = '', ...later] = blocksOf(backups, 'Restoring a backup', 'js')
    await this.stop()
    for (const index of this.#ports.keys())
      renameSync(this.#folder.at(`store-${index}`), this.#folder.at(`aside-${index}`))
    this.program = restoring.replace('/backup/coord.snapshot', file)
    await this.start()
    this.program = later.at(-1) ?? this.program
  }

  add(count: number): Promise<number> {
    return (this.coords[0] as Coord).counter('/orders').add(count)
  }

  /** Writes, takes the next backup, writes again and restarts. Returns the counter's value. */
  async carryOn(): Promise<number> {
    await this.add(1000)
    await this.run(blocksOf(backups, 'Taking a backup', 'sh').join('\n'))
    await this.add(10_000)
    await this.stop()
    await this.start()
    return this.add(1)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
    this.#folder[Symbol.dispose]()
  }
}

describe("the manual's procedure", () => {
  it('restores a backup, and keeps all later writes through the next backup and a restart', async () => {
    await using machines = new Machines(await freePorts(3))
    await machines.start()
    await machines.add(10)
    await machines.run(blocksOf(backups, 'Taking a backup', 'sh').join('\n'))
    await machines.add(100)
    await machines.run(blocksOf(backups, 'Restoring a backup', 'sh').join('\n'))
    await machines.restore()
    assert.equal(await machines.carryOn(), 11_011)
  })

  it(`rolls back to ${lastRelease} through a snapshot, without losing a write`, async () => {
    await using machines = new Machines(await freePorts(3))
    await machines.start()
    await machines.add(110)
    await machines.stop()
    const [command = ''] = blocksOf('docs/operations/upgrading.md', 'If the level is too high', 'sh')
    const saved: { file: string; zxid: bigint }[] = []
    for (const index of [0, 1, 2]) {
      const file = `/backup/rollback-${index}.snapshot`
      const output = await machines.run(command.replace('/backup/rollback.snapshot', file), index)
      const [, epoch = '', counter = ''] = /zxid (\d+)\.(\d+)/.exec(output) ?? assert.fail(output)
      saved.push({ file, zxid: (BigInt(epoch) << 32n) + BigInt(counter) })
    }
    Object.assign(machines, { release: await released(lastRelease), releaseName: lastRelease })
    await machines.restore(saved.sort((one, other) => Number(other.zxid - one.zxid))[0]?.file)
    assert.equal(await machines.carryOn(), 11_111)
  })
})
