/**
 * `npm run build && npx tsx benchmarks/release/restore.ts [PAIRS]` compares the time of a 200 MB restore from PostgreSQL
 * with the last release. That release writes both archives, and the builds then restart in alternating order.
 */
import { PostgresServer } from '../../test/interop/bootstrap-lease/postgres-server.ts'
import { installed, lastRelease } from '../../test/released/build.ts'
import { Replicas } from '../workloads/archive.ts'

const builds = { before: installed(lastRelease), now: undefined }
const names = ['before', 'now'] as const

await using server = await PostgresServer.create()
await using all = new Replicas(server)
let count: unknown
for (const name of names) {
  await all.createLease(name)
  const { replica } = await all.join(name, true, builds.before)
  await replica.ask('fill', { nodes: 200_000, bytes: 1000 })
  count = await replica.ask('countNodes')
  await replica.ask('close')
  await replica.kill()
}
for (let pair = 0; pair < Number(process.argv[2] ?? 5); pair += 1) {
  const times = { before: 0, now: 0 }
  for (const name of pair % 2 === 0 ? names : names.toReversed()) {
    const { replica, seconds } = await all.join(name, true, builds[name])
    times[name] = seconds
    if ((await replica.ask('countNodes')) !== count) throw new Error('the restored tree is incomplete')
    await replica.ask('awaitSnapshot')
    await replica.ask('close')
    await replica.kill()
  }
  const { before, now } = times
  console.log(`${lastRelease}: ${before.toFixed(1)} s, now: ${now.toFixed(1)} s, ratio ${(now / before).toFixed(2)}`)
}
