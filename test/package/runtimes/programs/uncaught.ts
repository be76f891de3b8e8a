/** Leaves a rejection unhandled, inside a job or without any: `uncaught.js job|plain none|removed|reporter`. */
import process from 'node:process'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'

const [place, handler] = process.argv.slice(2)
const report = (): void =>
  console.log('listeners', process.listenerCount('unhandledRejection'), process.listenerCount('uncaughtException'))
if (handler !== 'none') process.on('unhandledRejection', report)

async function work(): Promise<void> {
  if (handler === 'removed') process.off('unhandledRejection', report)
  for (const round of [1, 2]) {
    void Promise.reject(new Error('the metrics server is down'))
    await sleep(20)
    // After a stall, Bun runs a due timer before it reports the rejection.
    await nextTurn()
    console.log('survived', round)
  }
}

if (place === 'plain') await work()
else {
  const { joinEnsemble } = await import('embedded-coord')
  const coord = await joinEnsemble({ valueEncoding: 'json' })
  await coord.jobs('videos').work(work)
  await (await coord.jobs('videos').submit(1)).result()
  await coord.close()
}
