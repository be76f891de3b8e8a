/** A schedule in real processes, whose leader is repeatedly killed close to the firing times. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { built } from '../../support/bundle.ts'
import { Children, kill, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { until } from '../../support/until.ts'
import type { Began, Scheduling } from '../processes/scheduling.ts'

const script = await built('test/integration/processes/scheduling.ts')
const limitedClock = new URL('../processes/limited-wall-clock.mjs', import.meta.url).href
const firings = Number(process.env['FIRINGS'] ?? 1000)
const everyMs = 25
const names = ['scheduler-0', 'scheduler-1', 'scheduler-2']

describe('a schedule shared by three processes', () => {
  it('starts each scheduled run at most once and misses few runs while the leader is repeatedly killed', async () => {
    const ports = await freePorts(names.length)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const began: Began[] = []
    const failures: string[] = []
    const joined = new Set<string>()
    await using all = new Children()
    let wallMsMax: number | undefined
    const onBegan = (run: Began): void => {
      began.push(run)
      // Only the last 1,000 missed runs are caught up, so on a slow machine the clock waits for the schedule.
      wallMsMax = Math.max(wallMsMax ?? 0, run.scheduledAt + 500 * everyMs)
      for (const child of children) child.send({ wallMsMax }, () => {})
    }
    const start = (index: number): ChildProcess => {
      const name = names[index] as string
      const child = all.add(startProgram(script, [], { execArgv: ['--import', limitedClock] }))
      child.on('message', (message: { began?: Began; failed?: string; joined?: string }) => {
        if (message.began !== undefined) onBegan(message.began)
        if (message.failed !== undefined) failures.push(message.failed)
        if (message.joined !== undefined) joined.add(message.joined)
      })
      const port = ports[index] as number
      child.send({ name, port, peers, everyMs, wallMsMax, sessionTimeoutMs: 1000 } satisfies Scheduling)
      return child
    }
    const children = names.map((_, index) => start(index))
    const waitFor = (isTrue: () => boolean): Promise<boolean> => {
      const check = (): boolean => {
        assert.deepEqual(failures, [])
        return isTrue()
      }
      return until(String(isTrue), check, 240_000, 5)
    }
    let kills = 0
    await waitFor(() => joined.size === names.length)
    while (began.length < firings) {
      const enough = began.length + 100
      await waitFor(() => began.length >= Math.min(enough, firings))
      const leader = names.indexOf((began.at(-1) as Began).name)
      // Vary the kill time across the interval between two firings.
      await sleep((kills * 7) % everyMs)
      await kill(children[leader] as ChildProcess)
      kills += 1
      const after = began.length
      await waitFor(() => began.length > after)
      joined.delete(names[leader] as string)
      children[leader] = start(leader)
      await waitFor(() => joined.size === names.length)
    }
    const times = began.map(({ scheduledAt }) => scheduledAt).sort((one, other) => one - other)
    assert.equal(new Set(times).size, times.length, 'a firing began twice')
    const byToken = [...began].sort((one, other) => (BigInt(one.token) < BigInt(other.token) ? -1 : 1))
    for (const [index, { scheduledAt }] of byToken.entries()) {
      const last = byToken[index - 1]
      assert.ok(last === undefined || last.scheduledAt < scheduledAt, 'a later token for an earlier firing')
    }
    // Every missed firing is caught up, unless its leader died between recording the firing and starting the job.
    const wanted = ((times.at(-1) as number) - (times[0] as number)) / everyMs + 1
    assert.ok(
      wanted - times.length <= kills,
      `${wanted - times.length} of ${wanted} were left out, with ${kills} kills`,
    )
    console.log(`      ${times.length} firings, ${kills} leaders killed, ${wanted - times.length} left out`)
  })
})
