// Replaces an example's way of finding its ensemble: it joins the voter of outages.test.ts as an observer instead.
import { joinEnsemble as join } from 'embedded-coord'
import { memoryStorage } from 'embedded-coord/testing'

export * from 'embedded-coord'
export const kubernetesLease = () => undefined

process.on('newListener', (event) => event === 'SIGINT' && setImmediate(console.log, 'handles signals'))

export async function joinEnsemble({ valueEncoding }) {
  const coord = await join({
    valueEncoding,
    peers: [process.env.PEERS],
    listen: { port: 0 },
    role: 'observer',
    storage: memoryStorage(),
    requestTimeoutMs: 3000,
  })
  const close = coord.close.bind(coord)
  let repeated
  // The second signal arrives in the middle of the shutdown, however fast that is.
  coord.close = async (options) => {
    repeated ??= new Promise((resolve) => process.kill(process.pid, 'SIGINT') && setTimeout(resolve, 100))
    await repeated
    await close(options)
    console.log(`${process.pid} has closed`)
  }
  return coord
}
