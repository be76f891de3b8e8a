// Like test/interop/zookeeper-clients/member.ts, but uses the built package so that memory usage is representative.
import { joinEnsemble } from 'embedded-coord'
import { serveZooKeeper } from 'embedded-coord/adapters/zookeeper'

process.on('disconnect', () => process.exit())
process.on('message', (start) => void serve(start))

async function serve({ port, peers, gatewayPort }) {
  const coord = await joinEnsemble({ listen: { port }, storage: 'memory', peers })
  // Match the maximum session timeout of the ZooKeeper servers in these tests. Patroni runs under another account.
  await serveZooKeeper(coord, { port: gatewayPort, sessionTimeoutMaxMs: 10_000, allowAnyone: true })
  process.send('serves')
}
