/** Options are read by name and at the call, so any kind of object works and can be reused. */
import assert from 'node:assert/strict'
import { roundDurations } from '../../../lib/api/options/checks.ts'
import { type Coord, joinEnsemble, OPEN_ACL } from '../../../lib/index.ts'
import { codeOf } from '../../support/outcomes.ts'
import { createTestEnsemble } from '../modes/mode.ts'

/** Returns an instance of a class that has the fields as getters of private state, and one unrelated field. */
function withGetters<T extends object>(fields: T): T {
  class Settings {
    readonly #fields = fields
    readonly environment = 'test'
    static {
      for (const name of Object.keys(fields) as (keyof T)[])
        Object.defineProperty(Settings.prototype, name, {
          get(this: Settings): unknown {
            return this.#fields[name]
          },
        })
    }
  }
  return new Settings() as unknown as T
}

/** Calls `call` with an argument that has these fields. */
type Pass = <const T extends object, R>(fields: T, call: (argument: T) => R) => R

const forms: Readonly<Record<string, Pass>> = {
  getters: (fields, call) => call(withGetters(fields)),
  'inherited fields': (fields, call) => call(Object.create(fields)),
  'an object that is reused': (fields, call) => {
    const result = call(fields)
    for (const name of Object.keys(fields)) Reflect.set(fields, name, 77)
    return result
  },
}

const acl = [{ scheme: 'world', id: 'anyone', permissions: 'cdr' }]
const describeNode = async (coord: Coord): Promise<unknown> => [
  (await coord.getMode('/node')).mode,
  (await coord.getAcl('/node')).acl,
]

/** Each row makes a call, and returns its effect, which must equal the second element. */
const calls: Readonly<Record<string, readonly [(coord: Coord, pass: Pass) => Promise<unknown>, unknown]>> = {
  create: [
    async (coord, pass) => {
      await pass({ mode: 'ephemeral', acl }, (options) => coord.create('/node', 1, options))
      return describeNode(coord)
    },
    ['ephemeral', acl],
  ],
  'transaction.create': [
    async (coord, pass) => {
      await pass({ mode: 'ephemeral', acl }, (options) => coord.transaction().create('/node', 1, options)).commit()
      return describeNode(coord)
    },
    ['ephemeral', acl],
  ],
  setQuota: [
    async (coord, pass) => {
      await coord.create('/node')
      await assert.rejects(
        pass({ count: -5 }, (limits) => coord.setQuota('/node', limits)),
        TypeError,
      )
      await pass({ hardCount: 5 }, (limits) => coord.setQuota('/node', limits))
      return (await coord.getQuota('/node'))?.hardCount
    },
    5,
  ],
  'a recipe with only an ACL': [
    async (coord, pass) => {
      const cache = await pass({ acl: OPEN_ACL }, (options) => coord.cache('/node', options))
      return cache.value
    },
    undefined,
  ],
  'a recipe with an ACL and other options': [
    async (coord, pass) => {
      const limit = pass({ acl: OPEN_ACL, limit: 1, perMs: 60_000 }, (options) => coord.rateLimit('api', options))
      return [await limit.tryTake('a'), await limit.tryTake('a')]
    },
    [true, false],
  ],
  schedule: [
    (coord, pass) =>
      new Promise((resolve) => {
        const endless = (): Promise<never> => new Promise(() => {})
        const schedule = pass({ timeoutMs: 50 }, (options) => coord.schedule('a', { everyMs: 100 }, endless, options))
        schedule.on('failed', (error) => resolve(Object(error).code))
      }),
    'COORD_TIMEOUT',
  ],
  'jobs.schedule': [
    async (coord, pass) => {
      const jobs = coord.jobs('jobs')
      const start = () => pass({ timeZone: 'Mars/Base' }, (options) => jobs.schedule('a', '0 3 * * *', 1, options))
      assert.throws(start, /Mars\/Base/)
      return (await jobs.list('waiting')).length
    },
    0,
  ],
  'step.write': [
    async (coord, pass) => {
      const operation = { type: 'create', path: '/node', acl } as const
      await coord.jobs('jobs').work((_, run) => run.step('a', (step) => pass(operation, (it) => step.write(it))))
      await (await coord.jobs('jobs').submit(1)).result()
      return describeNode(coord)
    },
    ['persistent', acl],
  ],
  'cache.set': [
    async (coord, pass) => {
      const cache = await coord.cache('/node')
      await pass({ reason: 'a test' }, (options) => cache.set(1, options))
      return (await cache.revisions())[0]?.reason
    },
    'a test',
  ],
  'rollOut and widenRollOut': [
    async (coord, pass) => {
      const cache = await coord.cache('/node', { member: 'me' })
      await pass({ members: ['other'] }, (audience) => cache.rollOut(1, audience))
      await pass({ members: ['me'] }, (audience) => cache.widenRollOut(audience))
      return (await coord.cache('/node', { member: 'me' })).value
    },
    1,
  ],
  'services.register': [
    async (coord, pass) => {
      const registration = await pass({ address: 'here', port: 1 }, (it) => coord.services.register('api', it))
      await registration.resume()
      await pass({ weight: 3 }, (changes) => registration.update(changes))
      return (await coord.services.watch('api')).instances.map(({ address, port, weight }) => [address, port, weight])
    },
    [['here', 1, 3]],
  ],
  'counter.add': [
    (coord, pass) => {
      const counter = coord.counter('/count')
      const options = { signal: new AbortController().signal }
      return Promise.all([counter.add(), pass(options, (given) => counter.add(1, given))])
    },
    [1, 2],
  ],
}

describe('options @slow', () => {
  for (const [name, [call, expected]] of Object.entries(calls))
    for (const [form, pass] of Object.entries(forms))
      it(`${name} accepts ${form}`, async () => {
        await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'json' })
        assert.deepEqual(await ensemble.until(call(ensemble.coords[0], pass)), expected)
      })
})

describe('the options of joinEnsemble @slow', () => {
  it("reach a member's thread if they are getters", async () => {
    await using coord = await joinEnsemble(withGetters({ thread: true, name: 'alpha', joinTimeoutMs: 600_000 }))
    assert.equal(coord.member.name, 'alpha')
  })
})

describe('an argument', () => {
  it('that is a lock supplies only its signal to a create', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    const [coord] = ensemble.coords
    const lock = await ensemble.until(coord.lock('/lock'))
    const paths = Promise.all([
      coord.create('/a', undefined, lock),
      coord.createWithStat('/b', undefined, lock).then(({ path }) => path),
      coord
        .transaction()
        .create('/c', undefined, lock as object)
        .commit(lock)
        .then(([result]) => Object(result).path),
    ])
    assert.deepEqual(await ensemble.until(paths), ['/a', '/b', '/c'])
    await ensemble.until(lock.release())
    assert.equal(await ensemble.until(codeOf(coord.create('/d', undefined, lock))), 'ABORT_ERR')
  })

  it('that is the list of a multiRead can be reused before the reply', async () => {
    await using ensemble = await createTestEnsemble({ size: 1 })
    await ensemble.until(ensemble.coords[0].create('/app'))
    const client = ensemble.coords[0].namespace('/app')
    const reads = ['/', '/missing'].map((path) => ({ type: 'getData' as const, path }))
    const reading = client.multiRead(reads, { consistency: 'linearizable' })
    for (const read of reads.splice(0)) read.path = '/other'
    const [found, missing] = await ensemble.until(reading)
    assert.deepEqual([found?.type, Object(missing).error.path], ['getData', '/missing'])
  })

  it('with getters keeps them when its durations are rounded', () => {
    const options = roundDurations(withGetters({ name: 'a', joinTimeoutMs: 1.5, timing: { syncLimitMs: 2.5 } }))
    assert.deepEqual([options.name, options.joinTimeoutMs, options.timing], ['a', 2, { syncLimitMs: 3 }])
  })
})

describe('an instance of a class as the options of a member', () => {
  it('has no unrelated getter called', () => {
    class Config {
      joinTimeoutMs = 1.5
      get connectTimeoutMs(): number {
        throw new Error('DB_TIMEOUT_MS is not set')
      }
    }
    assert.equal(roundDurations(new Config()).joinTimeoutMs, 2)
  })

  it('has only the existing keys of a strict timing object read', () => {
    const timing = new Proxy(
      { syncLimitMs: 4000 },
      { get: (target, name) => Reflect.get(target, name) ?? assert.fail(`there is no setting ${String(name)}`) },
    )
    assert.equal(roundDurations({ timing }).timing.syncLimitMs, 4000)
  })

  it('keeps an option that is not enumerable, if only its timing is an instance', () => {
    class Timing {
      syncLimitMs = 4000
    }
    const options = Object.defineProperty({ timing: new Timing(), secret: '' }, 'secret', {
      value: 's',
      enumerable: false,
    })
    assert.equal(roundDurations(options).secret, 's')
  })

  it('yields a timing that can be sent to a thread', () => {
    class Timing {
      syncLimitMs = 4000
      pingIntervalMs = 1000 / 3
    }
    const { timing } = roundDurations({ timing: new Timing() })
    assert.deepEqual(timing, { syncLimitMs: 4000, pingIntervalMs: 334 })
  })
})
