/** Cron schedules in a time zone. */
import { setTimeout as sleep } from 'node:timers/promises'
import { bullBacklog } from '../fixtures.ts'
import { check, lanes, range, Tally } from '../load.ts'
import { type Row, row } from '../row.ts'
import { fewRounds, type Rounds } from '../tools.ts'

const timeZone = 'America/New_York'

const dailyAt = (index: number): string => `${index % 60} ${(index * 7) % 24} * * *`

const start = row(
  { name: 'schedules-start', via: 'remote', peer: 'BullMQ upsertJobScheduler', sizes: [250, 25] },
  (size) => ({
    input: `start one of ${size} daily schedules at once`,
    async ours(tools) {
      const client = await tools.client()
      const startAll = async (round: number): Promise<void> => {
        const all = range(size).map((at) =>
          client.schedule(`s${round}-${at}`, dailyAt(at + round), () => {}, { timeZone }),
        )
        while (!all.every(({ isLeader }) => isLeader)) await sleep(100)
        // A new leader still has to read its record and to set its timer.
        await sleep(500)
        check(
          all.every(({ isLeader }) => isLeader),
          'the schedules',
        )
      }
      return tools.measure(size, startAll, fewRounds)
    },
    async theirs(tools) {
      const queue = await bullBacklog(tools, 0)
      const startAll = (round: number) =>
        lanes(size, size, async (at) => {
          const next = await queue.upsertJobScheduler(`s${round}-${at}`, { pattern: dailyAt(at + round), tz: timeZone })
          check(next !== undefined, 'the next job')
        })
      return tools.measure(size, startAll, fewRounds)
    },
  }),
)

const fire = row({ name: 'schedules-fire', via: 'share', peer: 'BullMQ job schedulers', sizes: [200, 20] }, (size) => {
  const [eachSecond, fired, began] = ['* * * * * *', new Tally(), Date.now()]
  const rounds: Rounds = {
    warmUps: 3,
    rounds: 3,
    // BullMQ may fire a new schedule at once.
    after: async (round) => check(round <= (Date.now() - began) / 1000 + 1, 'the number of firings'),
  }
  return {
    input: `a firing of one of ${size} schedules that fire each second`,
    async ours(tools) {
      const client = await tools.client()
      for (const at of range(size)) client.schedule(`s${at}`, eachSecond, fired.add, { timeZone })
      return tools.measure(size, () => fired.until(size), rounds)
    },
    async theirs(tools) {
      const [queue, { Worker, connection }] = [await bullBacklog(tools, 0), await tools.bull()]
      await lanes(size, 50, (at) => queue.upsertJobScheduler(`s${at}`, { pattern: eachSecond, tz: timeZone }))
      new Worker('q', async () => fired.add(), { connection, concurrency: 50, removeOnComplete: { count: 4000 } })
      return tools.measure(size, () => fired.until(size), rounds)
    },
  }
})

export const scheduleRows: readonly Row[] = [start, fire]
