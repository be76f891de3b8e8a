import assert from 'node:assert/strict'
import type { LookupAddress } from 'node:dns'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { type HostQuery, HostResolver, resolverLimits } from '../../../lib/system/host-resolver.ts'

const { stallMs, queueTimeoutMs, backoffMs, hostsMax } = resolverLimits

/** Fake lookups that the test completes manually. */
class ManualLookups {
  readonly started: string[] = []
  readonly #settlers = new Map<string, (outcome: string) => void>()

  readonly lookup = ({ hostname }: HostQuery): Promise<LookupAddress[]> =>
    new Promise((resolve, reject) => {
      this.started.push(hostname)
      this.#settlers.set(hostname, (outcome) =>
        outcome.startsWith('E')
          ? reject(Object.assign(new Error(outcome), { code: outcome }))
          : resolve([{ address: outcome, family: 4 }]),
      )
    })

  /** `outcome` is an address or an error code. */
  async finish(hostname: string, outcome: string): Promise<void> {
    const settle = this.#settlers.get(hostname)
    assert.ok(settle, `no lookup of ${hostname} is in flight`)
    this.#settlers.delete(hostname)
    settle(outcome)
    await nextTurn()
  }
}

function setUp() {
  const system = new ManualLookups()
  const timers = new Set<{ readonly at: number; readonly callback: () => void }>()
  let now = 0
  const resolver = new HostResolver({
    lookup: system.lookup,
    now: () => now,
    after(ms, callback) {
      const timer = { at: now + ms, callback }
      timers.add(timer)
      return () => void timers.delete(timer)
    },
  })
  async function advance(ms: number): Promise<void> {
    now += ms
    for (const timer of timers) if (timer.at <= now && timers.delete(timer)) timer.callback()
    await nextTurn()
  }
  function ask(hostname: string, method: 'resolve' | 'resolveOrLastKnown' = 'resolveOrLastKnown') {
    const call: { outcome?: string | undefined } = {}
    resolver[method]({ hostname }).then(
      ([first]) => (call.outcome = first?.address),
      (error: NodeJS.ErrnoException) => (call.outcome = error.code),
    )
    return call
  }
  return { system, advance, ask }
}

describe('HostResolver', () => {
  it('shares a lookup between concurrent calls, and does not cache its result', async () => {
    const { system, ask } = setUp()
    const calls = [ask('a'), ask('a', 'resolve')]
    await system.finish('a', '10.0.0.1')
    calls.push(ask('a'))
    await system.finish('a', '10.0.0.2')
    assert.deepEqual(calls, [{ outcome: '10.0.0.1' }, { outcome: '10.0.0.1' }, { outcome: '10.0.0.2' }])
    assert.deepEqual(system.started, ['a', 'a'])
  })

  it('runs one lookup at a time, even while that lookup is stalled', async () => {
    const { system, advance, ask } = setUp()
    for (const name of ['a', 'b', 'c']) ask(name)
    await advance(stallMs)
    assert.deepEqual(system.started, ['a'])
    await system.finish('a', 'ENOTFOUND')
    assert.deepEqual(system.started, ['a', 'b'])
  })

  it('moves a host name to the back of the queue after a slow lookup', async () => {
    const { system, advance, ask } = setUp()
    ask('slow')
    await advance(stallMs)
    await system.finish('slow', 'EAI_AGAIN')
    await advance(backoffMs)
    for (const name of ['first', 'slow', 'healthy']) ask(name)
    await system.finish('first', '10.0.0.1')
    await system.finish('healthy', '10.0.0.2')
    assert.deepEqual(system.started, ['slow', 'first', 'healthy', 'slow'])
  })

  it('fails a lookup with EAI_AGAIN if it stays queued for too long', async () => {
    const { system, advance, ask } = setUp()
    const [, queued] = [ask('slow'), ask('queued')]
    await advance(queueTimeoutMs)
    await system.finish('slow', 'EAI_AGAIN')
    assert.deepEqual([queued.outcome, system.started], ['EAI_AGAIN', ['slow']])
  })

  it('backs off after a slow failure, but not after a fast failure', async () => {
    const { system, advance, ask } = setUp()
    ask('slow')
    await advance(stallMs)
    await system.finish('slow', 'EAI_AGAIN')
    const early = ask('slow')
    for (let count = 0; count < 2; count++) {
      ask('missing')
      await system.finish('missing', 'ENOTFOUND')
    }
    await advance(backoffMs)
    ask('slow')
    assert.deepEqual([early.outcome, system.started], ['EAI_AGAIN', ['slow', 'missing', 'missing', 'slow']])
  })

  it('returns the last known address for outgoing connections, but not for discovery, while DNS is stalled', async () => {
    const { system, advance, ask } = setUp()
    ask('a')
    await system.finish('a', '10.0.0.1')
    const [dial, discovery] = [ask('a'), ask('a', 'resolve')]
    await advance(stallMs)
    assert.deepEqual([dial, discovery], [{ outcome: '10.0.0.1' }, {}])
    await system.finish('a', 'EAI_AGAIN')
    const redial = ask('a')
    await advance(0)
    assert.deepEqual([redial.outcome, discovery.outcome], ['10.0.0.1', 'EAI_AGAIN'])
  })

  it('forgets the address of a name that no longer exists', async () => {
    const { system, ask } = setUp()
    const calls = []
    for (const outcome of ['10.0.0.1', 'ENOTFOUND', 'EAI_AGAIN']) {
      calls.push(ask('a'))
      await system.finish('a', outcome)
    }
    assert.deepEqual(calls, [{ outcome: '10.0.0.1' }, { outcome: 'ENOTFOUND' }, { outcome: 'EAI_AGAIN' }])
  })

  it('bounds the number of cached addresses', async () => {
    const { system, ask } = setUp()
    for (let index = 0; index <= hostsMax; index++) {
      ask(`host-${index}`)
      await system.finish(`host-${index}`, '10.0.0.1')
    }
    const evicted = ask('host-0')
    await system.finish('host-0', 'EAI_AGAIN')
    assert.equal(evicted.outcome, 'EAI_AGAIN')
  })
})
