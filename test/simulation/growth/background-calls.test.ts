/** The calls that the library makes on its own leave room for the application's calls. */
import assert from 'node:assert/strict'
import { type Client, type Coord, setWarningHandler } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

const outstandingCallsMax = 1100
const count = 1500
const options = {
  join: { valueEncoding: 'json' },
  limits: { session: { ...defaultLimits.session, outstandingCallsMax } },
} as const

async function openAll<T>(fleet: VirtualFleet, open: (name: string) => Promise<T>): Promise<T[]> {
  const opened: T[] = []
  for (let start = 0; start < count; start += 100)
    opened.push(
      ...(await fleet.until(Promise.all(Array.from({ length: 100 }, (_, index) => open(`n${start + index}`))))),
    )
  return opened
}

const checks: Readonly<
  Record<string, readonly [dueMs: number, open: (client: Client, name: string) => Promise<unknown>]>
> = {
  'audits its views': [30_000, (client, name) => client.treeCache(`/${name}`)],
  'checks for missing workers': [60_000, (client, name) => client.jobs(name).submit(0)],
  'checks for deadlocks': [
    10_000,
    async (client, name) => {
      await client.lock(`/${name}`)
      client.lock(`/${name}`).catch(() => {})
    },
  ],
}

describe('a session with more handles than outstanding calls', () => {
  before(() => setWarningHandler(() => {}))
  after(() => setWarningHandler(undefined))

  for (const [title, [dueMs, open]] of Object.entries(checks))
    it(`accepts writes while it ${title}`, async () => {
      await using fleet = await VirtualFleet.start(options)
      const coord = fleet.machine.coord as Coord
      await openAll(fleet, (name) => open(coord, name))
      await fleet.advance(dueMs - 500)
      // The reads queue up behind this slow write.
      fleet.separate(fleet.machine)
      const slow = coord.setData('/', 1)
      await fleet.advance(1000)
      const next = coord.setData('/', 2)
      fleet.world.network.heal()
      const stats = await fleet.until(Promise.all([slow, next]))
      assert.deepEqual(
        stats.map(({ version }) => version),
        [1, 2],
      )
    })

  it('moves to another member, and keeps its lock and its messages', async () => {
    await using fleet = await VirtualFleet.start(options)
    const client = fleet.connect({ valueEncoding: 'json' }).client as Client
    const lock = await fleet.until(client.lock('/lock'))
    let received = 0
    for (let round = 0; round < 3; round += 1)
      await openAll(fleet, (name) => client.topic(`/${name}`).subscribe(() => received++))
    fleet.crash(fleet.serving())
    await fleet.until(client.topic('/n7').publish(0))
    await fleet.advance(1000)
    assert.deepEqual([lock.held, received], [true, 3])
  })

  it('is replaced without ending a stream', async () => {
    await using fleet = await VirtualFleet.start(options)
    const coord = fleet.machine.coord as Coord
    const streams = await openAll(fleet, async () => {
      const stream = coord.watch('/flag')[Symbol.asyncIterator]()
      await stream.next()
      return stream
    })
    const events = Promise.allSettled(streams.map((stream) => stream.next()))
    const { session } = coord
    fleet.separate(fleet.machine)
    await fleet.advance(15_000)
    fleet.world.network.heal()
    await fleet.until(coord.create('/flag'))
    const types = (await fleet.until(events)).map((event) =>
      event.status === 'fulfilled' ? event.value.value?.type : event.reason.code,
    )
    assert.deepEqual([session.state, ...new Set(types)], ['lost', 'created'])
  })
})
