/** Runs the manual recovery procedures of docs/operations/troubleshooting.md with real processes and the CLI. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { built } from '../../support/bundle.ts'
import { ask, kill } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { Orders } from './orders.ts'

const app = await built('test/integration/deployments/recovered-app.ts')
const all = [1, 2, 3]

class Host extends Orders {
  async kill(number: number, losesDisk = false): Promise<void> {
    const child = this.process(number)
    if (!child.killed) await kill(child)
    if (losesDisk) rmSync(this.folder.at(`orders-${number}`), { recursive: true, force: true })
  }

  /**
   * Follows the documented procedure: stop all members, empty their stores, and start all founders, one of them with
   * the snapshot file and a store.
   */
  async restore(file: string): Promise<void> {
    for (const number of all) await this.kill(number, true)
    await Promise.all(
      all.map((number) => this.start(number, { isDurable: true, env: number === 1 ? { FILE: file } : {} })),
    )
    await this.until(/quorum available/, 'status')
  }

  /** Also checks that no process has exited unexpectedly. */
  override async [Symbol.asyncDispose](): Promise<void> {
    try {
      for (const number of all) await this.kill(number)
    } finally {
      await super[Symbol.asyncDispose]()
    }
  }
}

async function ensemble(isDurable: boolean): Promise<Host> {
  const host = new Host([app], await freePorts(3))
  await Promise.all(all.map((number) => host.start(number, { isDurable })))
  await host.until(/quorum available/, 'status')
  assert.equal((await host.cli('create', '/config', 'old')).code, 0)
  return host
}

describe('the documented recovery procedure', () => {
  it('repairs two diverged members by restoring a snapshot of the member with the correct data', async () => {
    await using host = await ensemble(false)
    await host.kill(3)
    await host.until(/quorum available/, 'status')
    await ask(host.process(2), 'diverge')
    await host.cli('set', '/config', 'new')
    await host.until(/disagree about the state.*restore the snapshot/s, 'why', 'orders-1')
    assert.equal((await host.cli('status')).code, 2)
    const [trusted, wrong] = [host.folder.at('trusted'), host.folder.at('wrong')]
    for (const [file, name] of [
      [trusted, 'orders-1'],
      [wrong, 'orders-2'],
    ] as const) {
      const saved = await host.cli('snapshot', file, name)
      assert.equal(saved.code, 0, saved.text)
    }
    assert.notEqual((await host.cli('verify', trusted)).text, (await host.cli('verify', wrong)).text)
    await host.restore(trusted)
    assert.match((await host.cli('get', '/config')).text, /new/)
    assert.equal((await host.cli('get', '/wrong')).code, 3)
  })

  for (const isDurable of [false, true]) {
    const what = isDurable ? 'loses its disks' : 'of in-memory members restarts'
    it(`restores the ensemble from the surviving member’s snapshot after a majority ${what}`, async () => {
      await using host = await ensemble(isDurable)
      const lost = [2, 3]
      await Promise.all(lost.map((number) => host.kill(number, true)))
      await Promise.all(lost.map((number) => host.start(number, { isDurable })))
      await host.until(/majority of the voters restarted without their data/, 'why', 'orders-1')
      const file = host.folder.at('saved')
      const saved = await host.cli('snapshot', file, 'orders-1')
      assert.equal(saved.code, 0, saved.text)
      await host.restore(file)
      assert.match((await host.cli('get', '/config')).text, /old/)
    })
  }

  it('automatically restores a member as a voter after its disk is replaced', async () => {
    await using host = await ensemble(true)
    await host.kill(2, true)
    await host.start(2, { isDurable: true })
    await host.until(/yes|quorum/, 'can-stop', 'orders-3')
    let isQuorum = false
    for (let tries = 0; tries < 200 && !isQuorum; tries += 1)
      isQuorum = (await host.cli('can-stop', 'orders-3')).code === 0
    assert.ok(isQuorum)
    await host.kill(3)
    await host.until(/old/, 'get', '/config')
  })
})
