/** Entries that take several turns to apply keep the event loop responsive and still appear atomic to clients. */
import assert from 'node:assert/strict'
import type { CoordError, StreamedEvent, Watch } from '../../../lib/index.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { rejectsWith } from '../../integration/sockets/fixture.ts'
import { Ensemble, Heard, openSession } from './fixture.ts'

/** Limits under which a member applies only a few changes per turn. */
const limits = { slice: { ...defaultLimits.slice, changes: 7 } }
/** More nodes than the number of events that are delivered in a single turn. */
const names = Array.from({ length: 130 }, (_, index) => `${index}`.padStart(3, '0'))
/** Children are deleted in reverse order, before their parent. */
const inOrderOfDeletion = [...[...names].reverse().map((name) => `/t/${name}`), '/t']

/** Starts an ensemble whose tree contains `/t` and its children. */
async function start(size: number, durable = false): Promise<Ensemble> {
  const ensemble = await Ensemble.start({ size, limits, durable })
  await ensemble.until(ensemble.coord.create('/t', 'parent'))
  await ensemble.until(Promise.all(names.map((name) => ensemble.coord.create(`/t/${name}`, name))))
  for (const coord of ensemble.coords) await ensemble.until(coord.sync())
  return ensemble
}

async function next(ensemble: Ensemble, watch: Watch<string>): Promise<StreamedEvent<string>> {
  const { value } = await ensemble.until(watch.next())
  assert.ok(value)
  return value
}

describe('a log entry with many changes', () => {
  it('appears atomic on every member', async () => {
    await using ensemble = await start(3)
    const { coords, leader } = ensemble
    const looks = coords.map((coord) =>
      ensemble.amidEntry(coord, () =>
        coord.getChildren('/t').then(
          ({ children }) => `${children.length}`,
          ({ code }: CoordError) => code,
        ),
      ),
    )
    const deleted = leader.delete('/t', { recursive: true })
    const seen = await ensemble.until(Promise.all(looks))
    assert.deepEqual(seen, ['COORD_NO_NODE', 'COORD_NO_NODE', 'COORD_NO_NODE'])
    await ensemble.until(deleted)
  })

  it('delivers its watch events before any read reflects its changes', async () => {
    await using ensemble = await start(1)
    const { coord } = ensemble
    const other = await ensemble.until(openSession(coord))
    const heard = new Heard()
    await ensemble.until(other.addWatch('/t', 'persistent-recursive', heard.by('watch')))
    const look = ensemble.amidEntry(coord, () =>
      other.exists('/t').then((stat) => heard.note(`exists: ${stat !== undefined}`)),
    )
    await ensemble.until(Promise.all([coord.delete('/t', { recursive: true }), look]))
    assert.deepEqual(heard.take(), [...inOrderOfDeletion.map((path) => `watch deleted ${path}`), 'exists: false'])
  })

  it('delivers each watch event once, even if the store fails during delivery @slow', async () => {
    await using ensemble = await start(3, true)
    const { follower, leader } = ensemble
    const heard = new Heard()
    await ensemble.until(follower.addWatch('/t', 'persistent-recursive', heard.by('watch')))
    // Enough events for several turns.
    const more = Array.from({ length: 2_000 }, (_, index) => `/t/more-${1_000 + index}`)
    await ensemble.until(Promise.all(more.map((path) => leader.create(path))))
    await ensemble.until(follower.sync())
    heard.take()
    const outages: string[] = []
    follower.on('state', (state) => outages.push(state))
    const written = ensemble.amidEntry(
      follower,
      () => {
        ensemble.failNextCommit(follower)
        return leader.create('/more')
      },
      () => heard.lines.length > 0,
    )
    await ensemble.until(Promise.all([leader.delete('/t', { recursive: true }), written]))
    await ensemble.until(follower.sync())
    assert.deepEqual(outages, ['suspended', 'connected'])
    const told = [...more.reverse(), ...inOrderOfDeletion].map((path) => `watch deleted ${path}`)
    assert.deepEqual(heard.take(), told)
  })

  it('appears atomic to watch streams that are opened or read while the entry is being applied', async () => {
    await using ensemble = await start(1)
    const { coord } = ensemble
    const [waiting, slow] = [coord.watch('/t', { recursive: true }), coord.watch('/t', { recursive: true })]
    for (const watch of [waiting, slow]) while ((await next(ensemble, watch)).type !== 'synced');
    const first = waiting.next()
    const fresh = ensemble.amidEntry(coord, () => {
      const opened = coord.watch('/t', { recursive: true })
      return { opened, event: opened.next(), asked: slow.next() }
    })
    const deleted = coord.delete('/t', { recursive: true })
    const { opened, event, asked } = await fresh
    for (const [watch, begun] of [
      [waiting, first],
      [slow, asked],
    ] as const) {
      const events = [(await ensemble.until(begun)).value]
      while (events.length < inOrderOfDeletion.length) events.push(await next(ensemble, watch))
      assert.deepEqual(
        events.map((one) => one !== undefined && 'path' in one && one.path),
        inOrderOfDeletion,
      )
    }
    assert.equal((await ensemble.until(event)).value?.type, 'synced')
    await ensemble.until(deleted)
    for (const watch of [waiting, slow, opened]) await watch.close()
  })

  it('is invisible even to concurrent reads if its last operation fails', async () => {
    await using ensemble = await start(1)
    const { coord } = ensemble
    const before = ensemble.treeOf(coord)
    const other = await ensemble.until(openSession(coord))
    const watch = other.watch('/t/000', { includeData: true })
    const looks = ensemble.amidEntry(coord, () => [other.getData('/t/000').then(({ data }) => data), watch.next()])
    const transaction = coord.transaction()
    for (const name of names) transaction.setData(`/t/${name}`, 'never')
    const failed = rejectsWith('COORD_NO_NODE', transaction.delete('/missing').commit())
    const [data, stated] = await ensemble.until(looks.then((all) => Promise.all(all)))
    assert.equal(data, '000')
    assert.equal(typeof stated === 'object' && stated.value?.type === 'created' && stated.value.data, '000')
    await ensemble.until(failed)
    assert.deepEqual(ensemble.treeOf(coord), before)
    await watch.close()
  })

  it('deletes all ephemeral nodes of a closing session atomically @slow', async () => {
    await using ensemble = await start(3)
    const session = await ensemble.until(openSession(ensemble.follower))
    const mine = names.map((name) => session.create(`/t/mine-${name}`, undefined, { mode: 'ephemeral' }))
    await ensemble.until(Promise.all(mine))
    const looks = ensemble.coords.map((coord) => ensemble.amidEntry(coord, () => coord.getChildren('/t')))
    ensemble.expireSession(session.id)
    const seen = await ensemble.until(Promise.all(looks))
    assert.deepEqual(new Set(seen.map(({ children }) => children.length)), new Set([names.length]))
    assert.equal(new Set(ensemble.coords.map((coord) => ensemble.digest(coord))).size, 1)
  })
})
