/** Tests reads whose replies are lost after a later write was applied, with and without `strictOrder`. */
import assert from 'node:assert/strict'
import type { Client } from '../../../lib/coord/client.ts'
import type { Session } from '../../../lib/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'
import type { RemoteOptions, RemoteProcess, VirtualFleet } from './fleet.ts'
import { connectMoving, coordOf, missing, move, startFleet } from './moves.ts'

const test = testWith(() => startFleet())
const lost = 'COORD_CONNECTION_LOSS'

async function connect(
  fleet: VirtualFleet,
  options: RemoteOptions = { strictOrder: true },
): Promise<RemoteProcess<string>> {
  const remote = connectMoving(fleet, options)
  await fleet.until(remote.client.create('/n', 'old'))
  return remote
}

/** Calls read, write, read, and resolves with the values or error codes in the order in which they settle. */
async function around(api: Client<string> | Session<string>): Promise<unknown[]> {
  const outcomes: unknown[] = []
  const read = () =>
    api.getData('/n').then(
      ({ data }) => outcomes.push(data),
      ({ code }) => outcomes.push(code),
    )
  const write = () =>
    api.setData('/n', 'new').then(
      () => outcomes.push('set'),
      ({ code }) => outcomes.push(code),
    )
  await Promise.all([read(), write(), read()])
  return outcomes
}

/** Runs calls whose replies are lost. */
async function unanswered<T>(fleet: VirtualFleet, remote: RemoteProcess<string>, calls: () => Promise<T>): Promise<T> {
  let outcome: Promise<T> | undefined
  await missing(fleet, remote, () => {
    outcome = calls()
  })
  return fleet.until(outcome as Promise<T>)
}

describe('a read whose reply is lost after a later write was applied', () => {
  test('is repeated by default', async (fleet) => {
    const remote = await connect(fleet, {})
    assert.deepEqual(await unanswered(fleet, remote, () => around(remote.client)), ['new', 'set', 'new'])
  })

  for (const [member, welcome] of [
    ['its member', {}],
    ['a member of release 0.6.0', { marksOvertaken: undefined }],
  ] as const)
    test(`rejects in order with strictOrder on ${member}, and other calls succeed`, async (fleet) => {
      const misread: RemoteOptions['misread'] = (frame) =>
        'marksOvertaken' in welcome
          ? { ...frame, items: frame.items.map((item) => ({ ...item, isOvertaken: false })) }
          : frame
      const remote = await connect(fleet, { strictOrder: true, welcome, misread })
      assert.deepEqual(await unanswered(fleet, remote, () => around(remote.client)), [lost, 'set', 'new'])
    })

  test('rejects with strictOrder in a session that was taken over', async (fleet) => {
    const { id, password } = (await connect(fleet)).client.session
    const remote = connectMoving(fleet, { strictOrder: true })
    const session = await fleet.until(remote.client.openSession({ attach: { id, password } }))
    for (const { name } of fleet.machines) fleet.world.network.block(name, remote.process.name)
    assert.deepEqual(await unanswered(fleet, remote, () => around(session)), [lost, lost, 'new'])
  })

  test('rejects with strictOrder if the session is lost too', async (fleet) => {
    const remote = await connect(fleet)
    fleet.world.network.block(remote.asked.name, remote.process.name)
    const outcomes = around(remote.client)
    await fleet.advance(50)
    fleet.world.expireSession(remote.client.session.id)
    await fleet.advance(50)
    move(fleet, remote)
    assert.deepEqual((await fleet.until(outcomes)).map(String).sort(), [lost, lost, 'new'])
  })

  test('leaves no watch behind if it rejects', async (fleet) => {
    const remote = await connect(fleet)
    const { client } = remote
    const watch = (): void => assert.fail('the watch was set')
    const calls = () => [
      client.exists('/n', { watch }),
      client.addWatch('/n', 'persistent', watch),
      client.setData('/n', ''),
    ]
    assert.deepEqual(await unanswered(fleet, remote, () => Promise.all(calls().map(codeOf))), [lost, lost, 'done'])
    await fleet.until(client.sync())
    assert.equal(coordOf(remote.asked).hosting.watchCount, 0)
  })

  test('is repeated for a recipe, even with strictOrder', async (fleet) => {
    const remote = await connect(fleet)
    const counter = remote.client.counter('/counter')
    await fleet.until(counter.add(1))
    const calls = () => Promise.all([counter.get(), fleet.sleep(5).then(() => remote.client.setData('/n', 'new'))])
    assert.equal(Number((await unanswered(fleet, remote, calls))[0]), 1)
  })
})

describe('with strictOrder, a read that is resent before its later write was applied', () => {
  test('succeeds', async (fleet) => {
    const remote = await connect(fleet)
    fleet.world.network.block(remote.process.name, remote.asked.name)
    assert.deepEqual(await unanswered(fleet, remote, () => around(remote.client)), ['old', 'set', 'new'])
  })
})
