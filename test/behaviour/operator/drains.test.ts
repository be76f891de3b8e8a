/** An application and an operator drain and resume a service instance independently. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { Operator } from '../../../lib/operator/index.ts'
import type { Registration, ServiceView } from '../../../lib/recipes/services/services.ts'
import { createTestEnsemble, type TestEnsemble } from '../../../lib/testing/index.ts'

describe('draining and resuming a service instance', () => {
  let ensemble: TestEnsemble
  let coord: Coord<unknown>
  let operator: Operator
  let registration: Registration
  let view: ServiceView

  beforeEach(async () => {
    ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
    coord = ensemble.coords[0] as Coord<unknown>
    operator = new Operator(coord)
    registration = await ensemble.until(coord.services.register('api', { address: 'a', port: 1 }))
    view = await ensemble.until(coord.services.watch('api'))
  })

  afterEach(() => ensemble[Symbol.asyncDispose]())

  const operate = (drains: boolean) =>
    operator.workAction('/services/api', drains ? 'drainInstance' : 'resumeInstance', { id: registration.id })

  async function isDrainingAfter(call: Promise<unknown>): Promise<boolean | undefined> {
    await ensemble.until(call)
    await ensemble.advance(100)
    return view.instances[0]?.draining
  }

  it('drains while either side does, after every call in every state', async () => {
    const call = (side: number, drains: boolean) =>
      side === 0 ? operate(drains) : drains ? registration.drain() : registration.resume()
    for (let bits = 0; bits < 16; bits += 1) {
      const state = [(bits & 1) > 0, (bits & 2) > 0]
      for (const [side, drains] of state.entries()) await ensemble.until<unknown>(call(side, drains))
      const [side, drains] = [bits >> 3, (bits & 4) > 0]
      const expected = state.with(side, drains).includes(true)
      assert.equal(await isDrainingAfter(call(side, drains)), expected, `case ${bits}`)
      assert.equal(await isDrainingAfter(registration.update({ weight: bits })), expected, `case ${bits}`)
    }
  })

  it('resolves a waiting pick when the instance resumes', async () => {
    assert.equal(await isDrainingAfter(registration.drain()), true)
    const [picked] = await ensemble.until(Promise.all([view.pick(), registration.resume()]))
    assert.equal(picked.id, registration.id)
  })

  it('keeps a drain that an operator made through a member of 0.5.0', async () => {
    const path = `/services/api/${registration.id}`
    const { data } = await ensemble.until(coord.getData(path))
    await ensemble.until(coord.setData(path, { ...(data as object), draining: true }))
    await ensemble.until(registration.drain())
    assert.equal(await isDrainingAfter(registration.resume()), true)
    assert.equal(await isDrainingAfter(operate(false)), false)
  })

  for (const draining of [false, true])
    it(`returns an instance of 0.5.0 to draining: ${draining} after an operator's drain`, async () => {
      await ensemble.until(coord.setData(`/services/api/${registration.id}`, { address: 'a', port: 1, draining }))
      assert.equal(await isDrainingAfter(operate(true)), true)
      assert.equal(await isDrainingAfter(operate(false)), draining)
    })
})
