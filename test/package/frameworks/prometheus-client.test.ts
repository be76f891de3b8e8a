/** Tests the metrics with the successor of prom-client, which needs Node.js 22. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { installPacked } from '../../support/install.ts'
import { allRuntimes, binaryOf, type Runtime } from '../runtimes/runtimes.ts'

const program = `
  import cluster from 'node:cluster'
  import { once } from 'node:events'
  import client from '@prometheus-io/client'
  import { joinEnsemble } from 'embedded-coord'
  import { observe } from 'embedded-coord/adapters/metrics'

  const aggregator = new client.AggregatorRegistry()
  if (cluster.isPrimary) {
    for (const sessions of [3, 1]) {
      const worker = cluster.fork({ SESSIONS: sessions })
      await new Promise((resolve) => worker.on('message', (message) => message === 'ready' && resolve()))
      console.log(/^embedded_coord_sessions{.*} (.*)/m.exec(await aggregator.clusterMetrics())[1])
      worker.send('stop')
      await once(worker, 'exit')
    }
  } else {
    const coord = await joinEnsemble({ name: 'orders' })
    for (let count = 1; count < process.env.SESSIONS; count += 1) await coord.openSession()
    observe(coord, client.register)
    process.on('message', (message) => message === 'stop' && aggregator.shutdown().then(() => process.exit()))
    process.send('ready')
  }`

describe('observe with @prometheus-io/client', () => {
  it('drops the gauges of a cluster worker that has shut down', () => {
    const folder = installPacked('@prometheus-io/client@0.16')
    using _folder = { [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }) }
    writeFileSync(join(folder, 'cluster.mjs'), program)
    const node = binaryOf(allRuntimes.findLast(({ name }) => name.startsWith('node-24.')) as Runtime)
    assert.equal(execFileSync(node, ['cluster.mjs'], { cwd: folder, encoding: 'utf8', timeout: 300_000 }), '3\n1\n')
  })
})
