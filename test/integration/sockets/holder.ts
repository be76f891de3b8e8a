/** A child process for the tests of open handles and locked stores. Its first argument selects the scenario. */
import { ClassicLevel } from 'classic-level'
import { webSocketTransport } from '../../../adapters/transport-websocket/index.ts'
import { joinEnsemble } from '../../../lib/index.ts'

const [task = '', argument = ''] = process.argv.slice(2)

switch (task) {
  case 'unref': {
    const coord = await joinEnsemble({ listen: { port: 0 }, storage: 'memory' })
    await coord.create('/a')
    coord.unref()
    console.log('joined')
    break
  }
  case 'close': {
    const coord = await joinEnsemble({ listen: { port: 0 }, storage: new ClassicLevel(argument) })
    await coord.create('/a')
    await coord.close()
    console.log('joined')
    break
  }
  case 'busy': {
    const coord = await joinEnsemble({ valueEncoding: 'json' })
    const begun: Promise<void>[] = []
    const never = (): (() => Promise<void>) => {
      let begin = (): void => {}
      begun.push(new Promise((resolve) => (begin = resolve)))
      return () => {
        begin()
        return new Promise<void>(() => {})
      }
    }
    for (const work of [coord.jobs('mails'), coord.workers('/mails')]) {
      await work.work(never())
      await work.submit('to Ann')
    }
    coord.singleton('mailer', never())
    coord.withLock('/locks/import', never()).catch(() => {})
    await Promise.all(begun)
    const limit = coord.rateLimit('logins', { limit: 1, perMs: 600_000 })
    await limit.take('ann')
    const queue = coord.queue('/later')
    await queue.put('later', { delayMs: 600_000 })
    const waiting = [limit.take('ann'), queue.take(), coord.lock('/locks/import', { timeoutMs: 600_000 })]
    for (const one of waiting) one.catch(() => {})
    await coord.close()
    console.log('joined')
    break
  }
  case 'refused': {
    // The port is in use and the application ignores the error. The failed join must release all of its handles.
    const transport = webSocketTransport({ listen: { port: Number(argument) }, takenWaitMs: 100 })
    await joinEnsemble({ transport, storage: 'memory' }).catch((error: { code: string }) => console.log(error.code))
    break
  }
  case 'timeout': {
    const options = {
      listen: { port: 0 },
      storage: 'memory',
      peers: [`ws://127.0.0.1:${argument}`],
      joinTimeoutMs: 200,
    }
    await joinEnsemble(options).catch((error: { code: string }) => console.log(error.code))
    break
  }
  case 'hold':
    await joinEnsemble(argument === '' ? {} : { storage: new ClassicLevel(argument) })
    console.log('joined')
    break
  default:
    throw new Error(`no such task: ${task}`)
}
