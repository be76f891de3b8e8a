/** Simulates a suspended host: the kernel's clocks advance, but Node's monotonic clock does not. */
import assert from 'node:assert/strict'
import { printedBy } from '../../support/children.ts'

const program = `
  const os = require('node:os')
  const { uptime } = os
  const { now } = Date
  let asleepMs = 0
  os.uptime = () => uptime() + asleepMs / 1000
  Date.now = () => now() + asleepMs
  require('node:module').syncBuiltinESMExports()

  async function run() {
    const { joinEnsemble } = await import('embedded-coord')
    const { connectZooKeeper, serveZooKeeper } = await import('embedded-coord/adapters/zookeeper')
    const coord = await joinEnsemble()
    const gateway = await serveZooKeeper(coord, { port: 0 })
    const client = await connectZooKeeper('127.0.0.1:' + gateway.port)
    const locks = [await coord.lock('/member'), await client.lock('/client')]
    const before = locks.map(({ held }) => held)
    asleepMs = 60_000
    console.log(JSON.stringify({ before, after: locks.map(({ held }) => held) }))
    process.exit()
  }
  run()`

describe('resuming from system sleep @slow', () => {
  it('immediately reports locks as not held, for both members and ZooKeeper clients', async () => {
    assert.deepEqual(JSON.parse(await printedBy(program)), { before: [true, true], after: [false, false] })
  })
})
