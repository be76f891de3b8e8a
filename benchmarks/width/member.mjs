/** A member in a process of its own, which holds a lock and executes the commands of its parent. */
import { on } from 'node:events'
import { joinEnsemble } from 'embedded-coord'
import { serveClients } from 'embedded-coord/adapters/clients'
import { startMeasuring, times } from './measure.mjs'

const coord = await joinEnsemble({ valueEncoding: 'json', ...JSON.parse(process.argv[2]) })
const lock = await coord.lock(`/members/${process.pid}`)
let server
let stopMeasuring

const commands = {
  async serve(port) {
    server = await serveClients(coord, { host: '127.0.0.1', port })
    return server.address
  },
  stopServing: () => server.close(),
  async write(count) {
    const path = await coord.create('/unrelated-', 0, { mode: 'persistent-sequential' })
    await times(count - 1, (index) => coord.setData(path, index))
  },
  publish: async (count) => void (await times(count, (user) => coord.topic(`/users/${user}`).publish(user))),
  startMeasuring() {
    stopMeasuring = startMeasuring()
  },
  stopMeasuring: async () => ({ ...(await stopMeasuring()), 'kept its lock': lock.held }),
}

process.on('disconnect', () => process.exit())
process.send({ result: coord.member.address })
for await (const [[command, argument]] of on(process, 'message'))
  process.send({ result: await commands[command](argument) })
