/** The process that containers.test.ts runs in each container. It prints one line per milestone. */
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { connect } from 'embedded-coord/client'
import { run } from '../../../adapters/cli/run.ts'

const [what = '', address = '', volume = ''] = process.argv.slice(2)
const peers = [1, 2, 3].map((number) => `ws://10.99.0.${number}:7400`)
const secret = 'a secret that is only for this test'

if (what === 'member') {
  const advertise = `ws://${address}:7400`
  const coord = await joinEnsemble({
    name: address,
    listen: { port: 7400, host: '0.0.0.0' },
    storage: 'memory',
    advertise,
    peers,
    secret,
  })
  console.log('joined')
  await serveClients(coord, { port: 7500 })
  const client = await connect('ws://127.0.0.1:7500')
  await client.create(`/from-${address}`)
  console.log('a client of this container is served')
  const streams = { out: (_text: string) => {}, error: (text: string) => console.log(text) }
  const code = await run(
    ['snapshot', `${volume}/${address}.snapshot`],
    { COORD_PEERS: advertise, COORD_SECRET: secret },
    streams,
  )
  console.log(`snapshot: ${code}`)
  coord.singleton('leader', () => console.log('runs the singleton'))
} else {
  const coord = await joinEnsemble({ share: `${volume}/coord`, sessionTimeoutMs: 4000 })
  console.log('joined')
  await coord.lock('/lock')
  console.log('has the lock')
}
