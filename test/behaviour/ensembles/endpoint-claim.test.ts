/**
 * Only one process at a time owns an endpoint. Claims within one process exclude each other in the same way, which
 * these tests rely on.
 */
import assert from 'node:assert/strict'
import { Server } from 'node:net'
import { SocketEndpointClaim } from '../../../lib/runtime/grace/endpoint-claim.ts'
import type { Endpoint } from '../../../lib/system/endpoint.ts'
import { until } from '../../integration/sockets/fixture.ts'
import { capturedWarnings, replaced, systemError } from '../../support/system-faults.ts'

const place = (isOpen: boolean): Endpoint => ({ name: `port of ${process.pid}`, isOpen: () => isOpen })
const handlers = { contended: () => 'c1', held: () => {} }

describe('acquiring exclusive ownership of a server endpoint', () => {
  it('succeeds once the previous owner has released the endpoint', async () => {
    let askedCount = 0
    const heard: string[] = []
    const first = new SocketEndpointClaim(place(false), {
      ...handlers,
      contended: () => {
        askedCount += 1
        return 'c1'
      },
    })
    assert.equal(first.waiting, undefined)
    const held = (cluster: string): void => {
      heard.push(cluster)
      first.release()
    }
    const second = new SocketEndpointClaim(place(true), { ...handlers, held })
    assert.ok(second.waiting !== undefined)
    await second.waiting
    assert.deepEqual([askedCount, heard], [1, ['c1']])
    const third = new SocketEndpointClaim(place(true), handlers)
    await third.waiting
    for (const one of [second, third]) one.release()
    const last = new SocketEndpointClaim(place(true), handlers)
    await last.waiting
    last.release()
  })

  it('waits for the current owner to release the endpoint if only the owner is listening on it @slow', async () => {
    const next = new SocketEndpointClaim(place(true), handlers)
    // The claimant checks its own endpoint after each reply from the owner.
    let replies = 0
    const isOpen = (): boolean => {
      replies += 1
      return false
    }
    const outrun = new SocketEndpointClaim({ ...place(false), isOpen }, handlers)
    let isOver = false
    const over = outrun.waiting?.then(() => {
      isOver = true
    })
    await until('the claimant has retried', () => replies >= 2)
    assert.equal(isOver, false)
    next.release()
    await over
    outrun.release()
  })

  it('does not wait for the current owner if both processes are already listening on the endpoint', async () => {
    const asked = (): string => assert.fail('it has its place')
    const first = new SocketEndpointClaim(place(true), { ...handlers, contended: asked })
    const second = new SocketEndpointClaim(place(true), handlers)
    await second.waiting
    for (const one of [first, second]) one.release()
  })

  it('stops signalling contention to the owner after the waiting process withdraws its request', async () => {
    const first = new SocketEndpointClaim(place(false), handlers)
    const second = new SocketEndpointClaim(place(true), { ...handlers, held: () => second.release() })
    await second.waiting
    await until('the claim is uncontended', () => !first.isContended)
    first.release()
  })
})

describe('acquiring ownership of a server endpoint when bind() fails @slow', () => {
  /** Fails the binds of claims, and resolves `retried` at the third attempt. */
  function failingBind(code: string): Disposable & { readonly retried: Promise<string> } {
    let attempts = 0
    let onRetried: (outcome: string) => void = () => {}
    const retried = new Promise<string>((resolve) => {
      onRetried = resolve
    })
    const fault = replaced(
      Server.prototype,
      'listen',
      (listen) =>
        function (this: Server, ...args) {
          if (!JSON.stringify(args[0]).includes('place-')) return listen.apply(this, args)
          attempts += 1
          if (attempts === 3) onRetried('retried')
          if (code === 'ERR_ACCESS_DENIED') throw systemError(code)
          process.nextTick(() => this.emit('error', systemError(code)))
          return this
        },
    )
    return { retried, ...fault }
  }

  for (const code of ['EINVAL', 'EMFILE']) {
    it(`warns once about ${code} and waits until a retry succeeds @slow`, async () => {
      using warnings = capturedWarnings()
      using fault = failingBind(code)
      const claim = new SocketEndpointClaim(place(true), handlers)
      try {
        assert.equal(await Promise.race([claim.waiting, fault.retried]), 'retried')
        assert.equal(claim.obstacle, code)
        assert.equal(warnings.messages.length, 1)
        fault[Symbol.dispose]()
        await claim.waiting
        const next = new SocketEndpointClaim(place(true), handlers)
        next.release()
        assert.notEqual(next.waiting, undefined)
      } finally {
        claim.release()
      }
    })
  }

  it('waits for the previous owner to release the endpoint and logs a warning if the error is ERR_ACCESS_DENIED', async () => {
    const previous = new SocketEndpointClaim(place(false), handlers)
    using warnings = capturedWarnings()
    using _ = failingBind('ERR_ACCESS_DENIED')
    let hasWaited = false
    const held = (): void => {
      hasWaited = true
      previous.release()
    }
    await new SocketEndpointClaim(place(true), { ...handlers, held }).waiting
    previous.release()
    assert.equal(hasWaited, true)
    assert.match(warnings.messages.join(), /cannot bind the local socket.*ERR_ACCESS_DENIED.*two holders/)
  })

  it('stops retrying and leaves the endpoint free once release() is called', async () => {
    using _ = capturedWarnings()
    using fault = failingBind('EMFILE')
    const claim = new SocketEndpointClaim(place(true), handlers)
    while (claim.obstacle === undefined) await new Promise(setImmediate)
    claim.release()
    fault[Symbol.dispose]()
    await claim.waiting
    const next = new SocketEndpointClaim(place(true), handlers)
    next.release()
    assert.equal(next.waiting, undefined)
  })
})
