/** A registration sets its next watch right behind an update, and must still notice every later change. */
import assert from 'node:assert/strict'
import { VirtualFleet } from '../remote-clients/fleet.ts'

const oneWayMs = 5

describe('a registration that is updated repeatedly', () => {
  for (const delayMs of [0, 1, oneWayMs, 2 * oneWayMs, 100])
    it(`recreates a node that is deleted ${delayMs} ms after an update was sent`, async () => {
      await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
      const [{ client }, { client: other }] = [fleet.connect<unknown>({}), fleet.connect<unknown>({})]
      const registration = await fleet.until(client.services.register('api', { url: 'http://10.0.0.5' }))
      const view = await fleet.until(other.services.watch('api'))
      for (const weight of [2, 3]) await fleet.until(registration.update({ weight }))
      const updated = registration.update({ weight: 4 })
      await fleet.until(fleet.sleep(delayMs))
      await fleet.until(Promise.all([other.delete(`/services/api/${registration.id}`), updated]))
      await fleet.until(fleet.sleep(1000))
      assert.deepEqual(
        view.instances.map(({ weight }) => weight),
        [4],
      )
    })

  for (const delayMs of [0, 1, oneWayMs + 1, 2 * oneWayMs + 1])
    it(`still watches its node after a reconnect ${delayMs} ms after an update was sent`, async () => {
      await using fleet = await VirtualFleet.start({ members: 3, delayMs: { min: oneWayMs, max: oneWayMs } })
      const [own, { client: other }] = [fleet.connect<unknown>({}), fleet.connect<unknown>({})]
      const registration = await fleet.until(own.client.services.register('api', { url: 'http://10.0.0.5' }))
      const view = await fleet.until(other.services.watch('api'))
      await fleet.until(registration.update({ weight: 2 }))
      const updated = registration.update({ weight: 3 })
      await fleet.advance(delayMs)
      fleet.cut(own)
      await fleet.until(updated)
      await fleet.advance(1000)
      await fleet.until(other.delete(`/services/api/${registration.id}`))
      await fleet.advance(1000)
      assert.deepEqual(
        view.instances.map(({ weight }) => weight),
        [3],
      )
    })

  it('still watches its node after a rejected update', async () => {
    await using fleet = await VirtualFleet.start({ members: 1, delayMs: { min: oneWayMs, max: oneWayMs } })
    const [{ client }, { client: other }] = [fleet.connect<unknown>({}), fleet.connect<unknown>({})]
    const registration = await fleet.until(client.services.register('api', { url: 'http://10.0.0.5' }))
    const view = await fleet.until(other.services.watch('api'))
    const path = `/services/api/${registration.id}`
    for (const weight of [2, 3]) await fleet.until(registration.update({ weight }))
    await fleet.until(other.setAcl(path, [{ scheme: 'world', id: 'anyone', permissions: 'r' }]))
    await assert.rejects(fleet.until(registration.update({ weight: 4 })), { code: 'COORD_NO_AUTH' })
    await fleet.until(other.delete(path))
    await fleet.advance(5000)
    assert.deepEqual(
      view.instances.map(({ weight }) => weight),
      [3],
    )
  })
})
