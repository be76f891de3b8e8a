/** `route` reaches the owner, and repeats only a call that has not run. */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/index.ts'
import { codeOf, reasonOf } from '../../support/outcomes.ts'
import { testWith } from '../../support/with-fixture.ts'
import { addressOf, createFleet, keys, never, type Rooms, untilAborted } from './fixture.ts'

async function createPair() {
  const fleet = await createFleet()
  const [a, b] = fleet.coords
  const [first, second] = [await fleet.start(a), await fleet.start(b)]
  await fleet.ensemble.advance(1000)
  return { ...fleet, a, b, first, second, own: fleet.keyOf(first), foreign: fleet.keyOf(second) }
}

const test = testWith(createPair)

describe('routing to an entity @slow', () => {
  test('calls here or there, with the address of the owner', async ({ first, b, own, foreign }) => {
    assert.equal(await first.route(own, () => 'here', never), 'here')
    assert.equal(await first.route(foreign, never, ({ address }) => address), addressOf(b))
    await assert.rejects(first.use(foreign, never), { code: 'COORD_NOT_OWNER', notApplied: true })
  })

  for (const code of ['COORD_LOCK_LOST', 'COORD_CONNECTION_LOSS', 'COORD_NO_QUORUM'] as const)
    test(`repeats nothing after ${code}`, async ({ ensemble, first, own, foreign }) => {
      let calls = 0
      const fail = () => Promise.reject(new CoordError(code, `${++calls}`))
      await assert.rejects(ensemble.until(first.route(own, () => first.use(own, fail), never)), { code, message: '1' })
      await assert.rejects(ensemble.until(first.route(foreign, never, fail)), { code, message: '2' })
    })

  const begunCalls: Record<
    string,
    (rooms: Rooms, key: string, other: string, step: () => unknown) => Promise<unknown>
  > = {
    'uses a foreign key in its action': (rooms, key, other, step) =>
      rooms.use(key, async () => [await step(), await rooms.use(other, never)]),
    'uses its key twice': async (rooms, key, _, step) => [await rooms.use(key, step), await rooms.use(key, never)],
  }
  for (const [name, call] of Object.entries(begunCalls))
    test(`does not repeat a call that ${name} while the key moves`, async ({ ensemble, first, own, foreign }) => {
      let steps = 0
      const step = () => {
        steps += 1
        void first.drain()
      }
      const error = await reasonOf(ensemble.until(first.route(own, () => call(first, own, foreign, step), never)))
      assert.ok(error instanceof CoordError)
      assert.deepEqual([steps, error.code, error.notApplied], [1, 'COORD_LOCK_LOST', false])
      assert.equal((error.cause as CoordError).code, 'COORD_NOT_OWNER')
    })

  test("does not take another key's rejection for its own", async ({ ensemble, first, second, own, foreign }) => {
    const nested = () => second.use(foreign, () => second.use(own, never))
    assert.equal(await codeOf(ensemble.until(first.route(foreign, never, nested))), 'COORD_LOCK_LOST')
    const wrongKey = () => first.use(foreign, never)
    assert.equal(await codeOf(ensemble.until(first.route(own, wrongKey, never))), 'COORD_LOCK_LOST')
  })

  test('waits for the next owner without polling, if the code arrives as JSON', async (pair) => {
    const { ensemble, first, second, foreign } = pair
    let forwards = 0
    const reject = () => Promise.reject(JSON.parse(`{ "code": "COORD_NOT_OWNER", "count": ${++forwards} }`))
    const routed = first.route(foreign, () => ensemble.now, reject)
    await ensemble.advance(30_000)
    const start = ensemble.now
    void second.drain()
    assert.ok((await ensemble.until(routed)) - start < 25)
    assert.equal(forwards, 1)
  })

  test('reaches an owner whose replica lags behind the caller', async (pair) => {
    const { ensemble, coords, first, second, foreign } = pair
    const late = coords.slice(2).find(({ member }) => member.role !== 'leader') ?? assert.fail()
    const third = await pair.start(late)
    await ensemble.advance(1000)
    for (const other of coords) if (other !== late) ensemble.delay(other, late, 500)
    await ensemble.until(Promise.all([first.drain(), second.drain()]))
    assert.equal(third.owns(foreign) && keys.every((key) => third.owns(key)), false)
    assert.deepEqual(await pair.visitAll(first), [1])
  })

  test("lets a former owner's answer arrive after a planned move", async ({ ensemble, first, second, foreign }) => {
    const answered = first.route(foreign, never, async ({ signal }) => {
      await second.close()
      await ensemble.sleep(2000)
      return signal.aborted
    })
    assert.equal(await ensemble.until(answered), false)
  })

  test('ends a request to a hung owner, without repeating it', async ({ ensemble, b, first, foreign }) => {
    ensemble.pause(b, 60_000)
    const routed = first.route(foreign, never, ({ signal }) => untilAborted(signal).then(() => signal.throwIfAborted()))
    await assert.rejects(ensemble.until(routed, 20_000), { code: 'COORD_CONNECTION_LOSS', notApplied: false })
    assert.equal(first.owns(foreign), true)
  })

  it('does not forward to a crashed predecessor at its own address', async () => {
    await using fleet = await createFleet()
    const [a] = fleet.coords
    await fleet.start(a)
    await fleet.ensemble.advance(1000)
    const rooms = await fleet.start(await fleet.ensemble.restart(a))
    assert.equal(await fleet.ensemble.until(rooms.route('a', () => 'here', never)), 'here')
    assert.deepEqual(fleet.warnings, [])
  })

  test('warns of two running processes with one address', async (pair) => {
    await pair.start(pair.coords[2], { address: addressOf(pair.a) })
    await pair.ensemble.advance(1000)
    assert.deepEqual(pair.warnings, ['two processes serve /rooms at the address http://a.example'])
  })

  test('limits only the wait for an owner, and says what it waited for', async (pair) => {
    const { ensemble, first, second, own, foreign } = pair
    const options = { timeoutMs: 100 }
    await ensemble.until(first.route(own, () => ensemble.sleep(1000), never, options))
    const rejected = first.route(foreign, never, () => first.use(foreign, never), options)
    await assert.rejects(ensemble.until(rejected), {
      code: 'COORD_TIMEOUT',
      message: /b\.example, but no process there/,
    })
    await ensemble.until(Promise.all([first.drain(), second.drain()]))
    await ensemble.advance(100)
    await assert.rejects(ensemble.until(first.route(own, never, never, options)), /after 100 ms: the key has no owner/)
    assert.equal(await codeOf(first.route(own, never, never, { signal: AbortSignal.abort() })), 'ABORT_ERR')
  })

  test('rejects the waiting calls when it closes', async ({ ensemble, a, first, second, own }) => {
    await ensemble.until(Promise.all([first.drain(), second.drain()]))
    await ensemble.advance(100)
    const outcomes = Promise.all([first, second].map((rooms) => codeOf(rooms.route(own, never, never))))
    await ensemble.until(Promise.all([a.close(), second.close()]))
    assert.deepEqual(await outcomes, ['COORD_CLOSED', 'COORD_CLOSED'])
    assert.equal(await codeOf(second.use(own, never)), 'COORD_NOT_OWNER')
  })
})
