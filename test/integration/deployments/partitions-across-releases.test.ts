/** A broken worker of partitions beside masters and workers of release 0.13.0, which give partitions up. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from '../../../adapters/clients/client.ts'
import type { Client } from '../../../lib/index.ts'
import type { TaskRun } from '../../../lib/recipes/index.ts'
import { releasedWithClients } from '../../released/build.ts'
import { until } from '../../support/until.ts'

const options = { valueEncoding: 'json', sessionTimeoutMs: 60_000 } as const
const read = (_shard: unknown, run: TaskRun): Promise<unknown> => once(run.signal, 'abort')
const fail = (): Promise<unknown> => Promise.reject(new Error('no database'))
const start = async (client: Client<unknown>, fn: typeof read) =>
  (await client.workers('/shards', { attempts: 2 }).work(fn, { capacity: 12 })).on('failed', () => {})

describe('a broken worker of partitions beside release 0.13.0', () => {
  for (const isMasterOld of [false, true])
    it(`stops no partition for good, if the first master is ${isMasterOld ? 'old' : 'new'}`, async () => {
      const release = await releasedWithClients('0.13.0')
      await using old = await release.joinEnsemble(options)
      await using server = await release.serveClients(old, { port: 0 })
      await using current = await connect([server.address], options)
      const [first, second] = isMasterOld ? [old, current] : [current, old]
      const master = await start(first, read)
      await until('the first worker is the master', () => master.isMaster)
      const others = [await start(second, read), await start(second, read)]
      const shards = second.workers('/shards')
      const untilEachRuns = (count: number) =>
        until(`each runs ${count}`, () => others.every(({ tasks }) => tasks.length === count))
      await shards.partition(Object.fromEntries(Array.from({ length: 12 }, (_, shard) => [shard, shard])))
      await untilEachRuns(4)

      const canary = await start(second, fail)
      const failures: unknown[] = []
      canary.on('failed', (error) => failures.push(error))
      const hasSettled = async (): Promise<boolean> => {
        const states = (await shards.status()).tasks.map(({ state }) => state)
        if (isMasterOld) return states.includes('failed')
        assert.ok(!states.includes('failed'))
        return failures.length >= 6 && canary.tasks.length === 0 && states.every((state) => state === 'running')
      }
      await until('the partitions of the canary have been given up, or have moved', hasSettled)

      await canary.close()
      await master.close()
      await until('the other release has the master', () => others.some(({ isMaster }) => isMaster))
      await untilEachRuns(6)
    })
})
