/**
 * A service whose long job causes an uncaught error or receives SIGTERM: `shutdown.js TRIGGER DIRECTORY HANDLERS`.
 * HANDLERS is code that can use `coord` and `process`. The trigger `restart` finishes the job instead.
 */
import process from 'node:process'
import { setTimeout as sleep } from 'node:timers/promises'
import { runInThisContext } from 'node:vm'
import { joinEnsemble } from 'embedded-coord'
import { FileStorage } from 'embedded-coord/adapters/storage-file'

const [trigger = '', directory = '', handlers = ''] = process.argv.slice(2)
const fail = (): never => {
  throw new Error('the metrics server is down')
}
const triggers: Record<string, () => unknown> = {
  rejection: () => Promise.resolve().then(fail),
  rejections: () => [1, 2].map(() => Promise.resolve().then(fail)),
  exception: () => process.nextTick(fail),
  SIGTERM: () => process.kill(process.pid, 'SIGTERM'),
}

const coord = await joinEnsemble({ storage: new FileStorage(directory), valueEncoding: 'json' })
const videos = coord.jobs('videos')
if (trigger === 'restart') {
  await videos.work((_, run) => `converted after ${run.failures} failures`, { attempts: 1 })
  console.log(await videos.job('cat').result())
  await coord.close()
} else {
  runInThisContext(`(coord, process) => {\n${handlers}\n}`)(coord, process)
  process.on('exit', () => console.log(`exits when ${coord.state}`))
  await videos.submit('cat.mp4', { id: 'cat' })
  await videos.work(
    async (_, { signal }) => {
      triggers[trigger]?.()
      await sleep(600_000, undefined, { signal })
    },
    { attempts: 1 },
  )
}
