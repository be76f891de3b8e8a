/**
 * A member process with a gateway, for the client tests. It receives its ports from its parent and reports when it is
 * serving.
 */
import { serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'

interface Start {
  readonly port: number
  readonly peers: string[]
  readonly gatewayPort: number
  readonly superDigest: string
}

process.on('disconnect', () => process.exit())
process.on('message', ({ port, peers, gatewayPort, superDigest }: Start) => {
  const start = async (): Promise<void> => {
    // Use a long sync limit, so that a slow member on a busy machine is not mistaken for a dead member.
    const coord = await joinEnsemble({ listen: { port }, storage: 'memory', peers, timing: { syncLimitMs: 20_000 } })
    coord.on('state', (next, _previous, reason) => console.error(`the member at ${gatewayPort} is ${next}: ${reason}`))
    await serveZooKeeper(coord, { port: gatewayPort, superDigest, connectionsPerAddressMax: 1000 })
  }
  start().then(
    () => process.send?.('serves'),
    (error: unknown) => process.send?.(String(error)),
  )
})
