/** Conditions that the test cases wait for, because a fixed delay guarantees nothing in real time. */
import assert from 'node:assert/strict'
import type { Client } from '../../../../lib/coord/client.ts'
import type { Stage } from '../stage.ts'

type Waiting = Pick<Stage<number, unknown>, 'until' | 'within'>

/**
 * Waits until the node at `path` has `count` children on the client's own server. A missing node has no children,
 * because an empty container can be deleted at any time. A virtual stage checks after `ms`.
 */
export function untilChildCount<V>(
  stage: Waiting,
  client: Client<V>,
  path: string,
  count: number,
  ms: number = 100,
): Promise<void> {
  return stage.within(ms, async () => {
    await stage.until(client.sync())
    assert.equal((await client.exists(path))?.numChildren ?? 0, count, `the number of children of ${path}`)
  })
}

/** Waits until the client has a working connection again after a partition. A virtual stage checks after `ms`. */
export function untilReconnected<V>(stage: Waiting, client: Client<V>, ms: number): Promise<void> {
  return stage.within(ms, () => stage.until(client.sync()))
}
