/** Writes whose cxids the owner assigns are applied exactly once, across any connection or member failure. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/coord/coord.ts'
import type { Operation } from '../../../lib/core/tree/operation.ts'
import type { CallResult, SessionLink, SessionOpening, SessionTicket } from '../../../lib/ports/session-link.ts'
import { defaultLimits } from '../../../lib/runtime/limits.ts'
import { Random } from '../../../lib/testing/random.ts'
import { World } from '../../../lib/testing/world.ts'
import { Ensemble } from '../semantics/fixture.ts'

/** A session owner that resends unanswered writes, as a remote client does. */
class Owner {
  readonly results = new Map<number, CallResult>()
  readonly #writes: Operation[] = []
  #link: SessionLink | undefined
  #ticket: SessionTicket | undefined
  state = ''
  reason = ''

  get answeredThrough(): number {
    let through = 0
    while (this.results.has(through + 1)) through += 1
    return through
  }

  attach(coord: Pick<Coord<unknown>, 'hosting'>, opening: Partial<SessionOpening> = {}): void {
    const timing = { timeoutMs: 10_000, requestTimeoutMs: 1_000, whenTouched: true }
    const { answeredThrough } = this
    const link = coord.hosting.door.open({ ...timing, answeredThrough, attach: this.#ticket, ...opening }, (item) => {
      // Drop messages from an abandoned link.
      if (this.#link !== undefined && this.#link !== link) return
      if (item.kind === 'reply') this.results.set(item.id, item.result)
      if (item.kind === 'state') {
        this.state = item.state
        this.reason = item.reason
      }
    })
    this.#link = link
    this.state = ''
    this.#ticket = { id: link.id, password: link.password }
    for (let cxid = answeredThrough + 1; cxid <= this.#writes.length; cxid += 1) this.#send(cxid)
  }

  write(operation: Operation): void {
    this.#writes.push(operation)
    this.#send(this.#writes.length)
  }

  cancel(cxid: number): void {
    this.#link?.call({ kind: 'cancel', id: cxid })
  }

  #send(cxid: number): void {
    const operation = this.#writes[cxid - 1] as Operation
    this.#link?.call({ kind: 'write', id: cxid, cxid, answeredThrough: this.answeredThrough, operation })
  }
}

const numberedNode = (path: string): Operation => ({
  type: 'create',
  path,
  data: undefined,
  mode: 'persistent-sequential',
})

describe('writes with client-assigned sequence numbers (cxids)', () => {
  it('are applied exactly once and return the original result when resent to any member', async () => {
    const world = new World({ seed: 1, network: { delayMs: { min: 1, max: 4 } }, syncMs: 1, clockDrift: 0, join: {} })
    const machines = ['a', 'b', 'c'].map((name) => world.addMachine(name, false))
    const peers = machines.map(({ address }) => address)
    const coords = await world.until(
      Promise.all(machines.map((machine) => world.start(machine, peers))),
      'the founders',
      60_000,
    )
    const [coord] = coords as [Coord<unknown>]
    await world.until(coord.create('/n'), 'a write', 10_000)
    const random = new Random(7, 'cuts')
    const owner = new Owner()
    owner.attach(coord)
    let writes = 0
    let repeated = 0
    /** Counts the writes that were applied but not answered yet. */
    const lost = (): number => {
      const applied = machines.map(({ member }) => member?.state.tree.getAllChildrenNumber('/n') ?? 0)
      return Math.max(...applied) - owner.answeredThrough
    }
    // Many disconnections lose no reply, so continue until enough replies have been lost.
    for (let cut = 0; cut < 25 || (repeated <= 5 && cut < 1_000); cut += 1) {
      // Wait for the previous move to finish before moving the session again.
      while (owner.state !== 'connected') await world.scheduler.advance(1)
      for (let count = 1 + (random.uint32() % 5); count > 0; count -= 1) {
        owner.write(numberedNode('/n/x-'))
        writes += 1
      }
      if (cut % 2 === 0) await world.scheduler.advance(random.between(0, 40))
      else while (lost() === 0 && owner.answeredThrough < writes) await world.scheduler.advance(0.25)
      repeated += lost()
      owner.attach(coords[random.uint32() % 3] as Coord<unknown>)
    }
    while (owner.answeredThrough < writes) await world.scheduler.advance(10)
    const names = Array.from({ length: writes }, (_, index) => {
      const result = owner.results.get(index + 1)
      return result?.type === 'create' ? result.path : `${result?.type}`
    })
    assert.deepEqual(
      names,
      names.map((_, index) => `/n/x-${`${index}`.padStart(10, '0')}`),
    )
    const { children } = await world.until(coord.getChildren('/n', { consistency: 'linearizable' }), 'a read', 10_000)
    assert.equal(children.length, writes)
    assert.ok(repeated > 5, `only ${repeated} writes were applied whose answers were lost`)
    await world.end()
  })

  it('stay in sequence when the member rejects or throttles a write, or the client cancels a write', async () => {
    const session = { outstandingCallsMax: 2, allOutstandingCallsMax: 2 }
    await using ensemble = await Ensemble.start({
      size: 3,
      limits: { session: { ...defaultLimits.session, ...session } },
    })
    const owner = new Owner()
    // Remote clients are not allowed to change the reserved nodes.
    const guest = { address: '10.0.0.1' }
    owner.attach(ensemble.coord, guest)
    owner.write(numberedNode('/a-'))
    owner.write({ type: 'setAcl', path: '/', acl: [], version: -1 })
    owner.write(numberedNode('/a-'))
    owner.cancel(3)
    owner.write(numberedNode('/a-'))
    await ensemble.advance(0)
    owner.attach(ensemble.coords[1] as Coord<string>, guest)
    while (owner.answeredThrough < 4) await ensemble.advance(10)
    assert.deepEqual(
      [1, 2, 3, 4].map((cxid) => owner.results.get(cxid)?.type),
      ['create', 'error', 'error', 'create'],
    )
    // The cancelled write was still waiting, so it has only used up its number.
    const { children } = await ensemble.until(ensemble.coord.getChildren('/', { consistency: 'linearizable' }))
    assert.equal(children.filter((name) => name.startsWith('a-')).length, 2)
  })
})
