/** A tool that ends without `close()`: `unref.js ACTION OPTIONS`. OPTIONS is JSON. */
import process from 'node:process'
import { joinEnsemble } from 'embedded-coord'
import { FileStorage } from 'embedded-coord/adapters/storage-file'

const [action = '', json = ''] = process.argv.slice(2)
const { directory, ...options } = JSON.parse(json) as { directory?: string }
const storage = directory === undefined ? undefined : new FileStorage(directory)
const coord = await joinEnsemble({
  sessionTimeoutMs: 600_000,
  crashDelayMs: 0,
  valueEncoding: 'json',
  ...(storage && { storage }),
  ...options,
})

const sequential = { mode: 'persistent-sequential' } as const

/** A fast host can answer a single write before the process ends. */
async function repeat(write: () => Promise<unknown>): Promise<void> {
  for (let count = 0; count < 20; count++) await write()
  console.log('written')
}

const actions: Record<string, () => unknown> = {
  lock: () => coord.lock('/tool').then(() => 'locked'),
  'wait for a lock'() {
    void coord.lock('/tool')
    return 'waiting'
  },
  submit: () => void repeat(() => coord.jobs('mails').submit(1)),
  add: () => void repeat(() => coord.counter('/count').add()),
  create: () => void repeat(() => coord.create('/a', 1, sequential)),
  async 'create in a session'() {
    const session = await coord.namespace('/').openSession()
    void repeat(() => session.create('/b', 1, sequential))
  },
  async 'set a cache'() {
    const cache = await coord.cache('/limit')
    void repeat(() => cache.set(1))
  },
  subscribe: () =>
    coord
      .topic('/prices')
      .subscribe(() => {})
      .then(() => 'waiting'),
  'start a worker': () =>
    coord
      .jobs('mails')
      .work(() => {})
      .then(() => 'waiting'),
  async 'save at exit'() {
    await coord.create('/up', 1, { mode: 'ephemeral' })
    process.on('exit', () => console.log(coord.session.id, coord.session.password))
  },
  async save() {
    await coord.create('/up', 1, { mode: 'ephemeral' })
    return JSON.stringify([`${coord.session.id}`, ...coord.session.password])
  },
}
console.log(await actions[action]?.())
coord.unref()
