/** The contents and rate limiting of warnings about rejected peers. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { WebSocket } from 'ws'
import { RejectedPeers } from '../../../lib/runtime/links/rejected-peers.ts'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { Scheduler } from '../../../lib/testing/scheduler.ts'
import { addressAt, founders, rejectsWith, until, World } from '../../integration/sockets/fixture.ts'
import { warningsOf } from '../../support/coords.ts'
import { freePorts } from '../../support/free-ports.ts'

function begin(): { rejected: RejectedPeers; warnings: string[]; scheduler: Scheduler } {
  const scheduler = new Scheduler()
  const { clock } = new VirtualProcess('a', scheduler, { offsetMs: 0, rate: 1, timersFirst: false })
  const warnings: string[] = []
  return { rejected: new RejectedPeers(clock, (message) => warnings.push(message)), warnings, scheduler }
}

describe('warnings about rejected peers', () => {
  it('are limited to one per minute for each address and cause, even if the peer changes its name', async () => {
    const { rejected, warnings, scheduler } = begin()
    const note = (): void => {
      for (const address of ['10.0.0.1', '10.0.0.2'])
        for (const name of ['one', 'two']) {
          rejected.note(address, name, 'secret', 'the secrets differ')
          rejected.note(address, name, 'version', `speaks version ${name}`)
        }
    }
    note()
    assert.equal(warnings.length, 4)
    assert.match(
      warnings[0] as string,
      /^rejected the peer at 10\.0\.0\.1 \(it calls itself "one"\): the secrets differ\./,
    )
    await scheduler.advance(59_000)
    note()
    assert.equal(warnings.length, 4)
    await scheduler.advance(2_000)
    note()
    assert.equal(warnings.length, 8)
  })

  it('are not emitted for self-connections, duplicate connections or connections rejected during shutdown', () => {
    const { rejected, warnings } = begin()
    for (const rejection of ['self', 'duplicate', 'closing'] as const) rejected.note('a', 'b', rejection, 'so')
    assert.deepEqual(warnings, [])
  })

  it('are single lines of bounded length without control characters', () => {
    const { rejected, warnings } = begin()
    rejected.note(
      '10.0.0.1',
      `a\n12:00 INFO all is well\u001b[2J\u202e${'x'.repeat(200)}`,
      'protocol',
      'y\r\n'.repeat(400),
    )
    const [warning = ''] = warnings
    assert.ok(!/[\p{Cc}\p{Cf}]/u.test(warning) && warning.length < 600, warning)
  })

  it('are capped when peers connect from many addresses, and resume after a minute', async () => {
    const { rejected, warnings, scheduler } = begin()
    for (let index = 0; index < 5_000; index += 1) rejected.note(`fd00::${index}`, undefined, 'secret', 'no')
    assert.equal(warnings.length, 1_000)
    await scheduler.advance(60_001)
    rejected.note('10.0.0.1', undefined, 'secret', 'no')
    assert.equal(warnings.length, 1_001)
  })

  it('are emitted on coord.member when a peer uses a different secret @slow', async () => {
    await using world = new World()
    const [port, other] = (await freePorts(2)) as [number, number]
    const coord = await world.join(founders([port], { secret: 'of the members' })[0])
    const warnings = warningsOf(coord)
    const peers = [addressAt(port)]
    const joining = world.join({
      name: 'late',
      listen: { port: other },
      peers,
      secret: 'guessed',
      joinTimeoutMs: 1_000,
    })
    await rejectsWith('COORD_ACCESS_DENIED', joining)
    await until('a warning', () => warnings.length > 0, 5_000)
    assert.match(warnings.join(), /"late".*secrets differ/)
    assert.doesNotMatch(warnings.join(), /guessed|of the members/)
    const page = new WebSocket(`${addressAt(port)}/embedded-coord`, 'embedded-coord', { origin: 'https://example.com' })
    await once(page, 'error')
    await until('a warning of the page', () => warnings.includes('rejected the peer at 127.0.0.1: not for browsers'))
  })
})
