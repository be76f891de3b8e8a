/** Measures the activity of an idle ensemble. Each wake-up costs a member's process a fraction of a millisecond. */
import assert from 'node:assert/strict'
import { Peer } from '../../../lib/core/peer.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { VirtualProcess } from '../../../lib/testing/process.ts'
import { VirtualConnection } from '../../../lib/testing/virtual-connection.ts'

const seconds = 60

/**
 * Returns each member's wake-ups per second (counting simultaneous events once) and the total frames sent per second.
 */
async function idling(size: number, observers = 0): Promise<{ wakeUps: number[]; frames: number }> {
  await using ensemble = await createTestEnsemble({ size, seed: 3, networkDelayMs: 1 })
  const coords = [...ensemble.coords]
  for (let count = 0; count < observers; count += 1) coords.push(await ensemble.join({ role: 'observer' }))
  await ensemble.advance(10_000)
  const instants = new Map<string, Set<number>>()
  let frames = 0
  const enter = Reflect.get(VirtualProcess.prototype, 'enter') as VirtualProcess['enter']
  const send = Reflect.get(VirtualConnection.prototype, 'send') as VirtualConnection['send']
  VirtualProcess.prototype.enter = function (kind, run) {
    enter.call(this, kind, () => {
      const own = instants.get(this.name) ?? new Set()
      instants.set(this.name, own.add(Math.floor(ensemble.now)))
      run()
    })
  }
  VirtualConnection.prototype.send = function (...frame) {
    frames += 1
    send.apply(this, frame)
  }
  try {
    await ensemble.advance(seconds * 1000)
  } finally {
    VirtualProcess.prototype.enter = enter
    VirtualConnection.prototype.send = send
  }
  const wakeUps = coords.map(({ member }) => (instants.get(member.name)?.size ?? 0) / seconds)
  return { wakeUps, frames: frames / seconds }
}

describe('an idle ensemble', () => {
  it('wakes its members only a few times per second, even with observers @slow', async () => {
    const alone = await idling(1)
    assert.ok(
      alone.wakeUps.every((count) => count > 0 && count <= 1),
      `alone: ${alone.wakeUps[0]} wake-ups a second`,
    )
    const three = { ...(await idling(3)), most: 4.2 }
    const five = { ...(await idling(3, 2)), most: 5 }
    for (const { wakeUps, frames, most } of [three, five]) {
      assert.ok(
        wakeUps.every((count) => count > 2 && count <= most),
        `${wakeUps.join(', ')} wake-ups a second`,
      )
      const links = wakeUps.length * (wakeUps.length - 1)
      assert.ok(frames > links && frames <= 1.9 * links, `${frames} frames a second`)
    }
  })

  it('does not schedule a flush on the leader after every ping reply', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, seed: 3, networkDelayMs: 1 })
    await ensemble.advance(10_000)
    const step = Reflect.get(Peer.prototype, 'step') as Peer['step']
    const wanted: boolean[] = []
    Peer.prototype.step = function (input, instant) {
      const outputs = step.call(this, input, instant)
      if (input.type === 'message' && input.message.type === 'pong') wanted.push(this.wantsFlush)
      return outputs
    }
    try {
      await ensemble.advance(10_000)
    } finally {
      Peer.prototype.step = step
    }
    // Some flushes remain, because session heartbeats are sent with pings and confirmed at the end of the turn.
    assert.ok(wanted.length >= 20 && wanted.filter((wants) => wants).length < wanted.length / 3, wanted.join(' '))
  })
})
