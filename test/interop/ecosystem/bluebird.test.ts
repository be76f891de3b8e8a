/** Runs the packed library in a process whose global `Promise` is Bluebird's, as in many older applications. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { rm } from 'node:fs/promises'
import { promisify } from 'node:util'
import { installPacked } from '../../support/install.ts'

describe('with Bluebird as the global Promise', () => {
  let folder: string
  before(() => {
    folder = installPacked('bluebird@3')
  })
  after(() => rm(folder, { recursive: true, force: true }))

  async function printedBy(body: string): Promise<string> {
    const program = `
      globalThis.Promise = (await import('bluebird')).default
      const { joinEnsemble } = await import('embedded-coord')
      const { FileStorage } = await import('embedded-coord/adapters/storage-file')
      ${body}`
    const args = ['--input-type=module', '-e', program]
    return (await promisify(execFile)(process.execPath, args, { cwd: folder })).stdout.trim()
  }

  it("a cache's value survives a restart, and a read has Bluebird's methods", async () => {
    const printed = await printedBy(`
      const join = () => joinEnsemble({ valueEncoding: 'json', storage: new FileStorage('member') })
      const first = await join()
      await (await first.cache('/limit')).set(10)
      await first.close()
      const second = await join()
      console.log(await second.getData('/limit').get('data'))
      await second.close()`)
    assert.equal(printed, '10')
  })

  it('an asynchronous authentication scheme works', async () => {
    const printed = await printedBy(`
      const coord = await joinEnsemble()
      await coord.addAuth('scrypt', 'ann:secret')
      console.log((await coord.whoAmI()).at(-1).id)
      await coord.close()`)
    assert.equal(printed, 'ann')
  })

  it('FileStorage rejects a commit whose log write fails beside a checkpoint', async () => {
    const printed = await printedBy(`
      const storage = new FileStorage('store')
      await storage.open()
      const append = [{ first: 1n, last: 1n, get bytes() { throw new Error('an injected write error') } }]
      const stage = { zxid: 1n, from: 0, chunks: [Uint8Array.of(1)] }
      console.log(await storage.commit({ stage, append }).then(() => 'committed', String))
      await storage.close()`)
    assert.match(printed, /an injected write error/)
  })
})
