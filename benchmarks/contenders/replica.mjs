/**
 * One replica of a service, running as a member or a remote client and controlled over IPC. The first argument is the
 * directory of the build to run.
 */
import { pathToFileURL } from 'node:url'
import { serveCommands, sharedClockMs } from './lanes.mjs'
import { noStorage } from './no-storage.mjs'

const load = (path) => import(new URL(`dist/${path}`, pathToFileURL(`${process.argv[2]}/`)).href)
const { connect } = await load('adapters/clients/client.js')
const { serveClients } = await load('adapters/clients/index.js')
const { joinEnsemble } = await load('lib/index.js')

let coord
let lost = 0
/** The time at which this process saw each value of the watched node. */
const seen = new Map()

async function follow() {
  for (;;) {
    try {
      let tell
      const changed = new Promise((resolve) => {
        tell = resolve
      })
      const { data } = await coord.getData('/value', { watch: tell })
      seen.set(data, sharedClockMs())
      await changed
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 50))
    }
  }
}

serveCommands({
  async join({ options, servePort }) {
    coord = await joinEnsemble({ valueEncoding: 'json', storage: noStorage, ...options })
    if (servePort !== undefined)
      await serveClients(coord, { port: servePort, authenticate: () => ({ access: 'write' }) })
  },
  async connect({ addresses }) {
    coord = await connect(addresses, { valueEncoding: 'json' })
  },
  follow() {
    coord.on('state', (state) => {
      if (state === 'lost') lost += 1
    })
    void follow()
  },
  role: () => coord.member.role,
  async write({ value }) {
    const sentAt = sharedClockMs()
    if (value === 0) await coord.create('/value', value)
    else await coord.setData('/value', value)
    return sentAt
  },
  /** The time at which this process saw the value, or `undefined` if it has not. */
  seen: ({ value }) => seen.get(value),
  /** Returns the time of the first successful linearizable read, which shows that a quorum serves this replica. */
  async served() {
    for (;;) {
      try {
        await coord.exists('/value', { consistency: 'linearizable' })
        return { at: sharedClockMs(), lost }
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 20))
      }
    }
  },
})
