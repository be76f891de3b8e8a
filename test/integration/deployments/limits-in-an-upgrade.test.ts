/** Processes of different releases share one rate limit. */
import assert from 'node:assert/strict'
import { connectZooKeeper, serveZooKeeper } from '../../../adapters/zookeeper/index.ts'
import { type Coord, joinEnsemble } from '../../../lib/index.ts'
import { lastRelease, released } from '../../released/build.ts'
import { freePorts } from '../../support/free-ports.ts'
import { founders } from '../sockets/fixture.ts'

const limits = { limit: 6, perMs: 600_000 }
const take = (coord: Pick<Coord<unknown>, 'rateLimit'>): Promise<boolean> =>
  coord.rateLimit('api', limits).tryTake('ann')

it('a rate limit keeps its count through a rolling upgrade', async () => {
  const previous = await released(lastRelease)
  const options = founders(await freePorts(3))
  const coords: Coord<unknown>[] = await Promise.all(options.map((each) => previous.joinEnsemble(each)))
  try {
    const granted: boolean[] = []
    for (const [index, each] of options.entries()) {
      await coords[index]?.close()
      coords[index] = await joinEnsemble(each)
      for (const coord of coords) granted.push(await take(coord))
    }
    assert.deepEqual(granted, [true, true, true, true, true, true, false, false, false])
  } finally {
    await Promise.all(coords.map((coord) => coord.close()))
  }
})

it('a client of the gateway shares its rate limit with a member', async () => {
  await using coord = await joinEnsemble()
  await using server = await serveZooKeeper(coord, { port: 0 })
  await using client = await connectZooKeeper(`127.0.0.1:${server.port}`)
  const granted = [await take(client)]
  for (let count = 0; count < 6; count += 1) granted.push(await take(coord))
  await client.sync()
  granted.push(await take(client))
  assert.deepEqual(granted, [true, true, true, true, true, true, false, false])
})
