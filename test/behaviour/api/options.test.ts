/** Every call rejects misspelled options and accepts the documented options. */
import assert from 'node:assert/strict'
import type { Coord } from '../../../lib/index.ts'
import { refusesMisuse, rejectsWith } from '../../integration/sockets/fixture.ts'
import { joinEnsemble } from '../modes/mode.ts'

const odd = (value: unknown): never => value as never

describe('option validation', () => {
  let coord: Coord<unknown>
  before(async () => {
    coord = await joinEnsemble({ valueEncoding: 'json' })
  })
  after(() => coord.close())

  /** Every call that takes options, as a function of those options. */
  const calls: readonly (readonly [call: string, make: (options: never) => unknown])[] = [
    ['create', (options) => coord.create('/a', 1, options)],
    ['createWithStat', (options) => coord.createWithStat('/a', 1, options)],
    ['create', (options) => coord.transaction().create('/a', 1, options)],
    ['delete', (options) => coord.delete('/a', options)],
    ['exists', (options) => coord.exists('/', options)],
    ['getData', (options) => coord.getData('/', options)],
    ['setData', (options) => coord.setData('/', 1, options)],
    ['getChildren', (options) => coord.getChildren('/', options)],
    ['getMode', (options) => coord.getMode('/', options)],
    ['getAllChildrenNumber', (options) => coord.getAllChildrenNumber('/', options)],
    ['getEphemerals', (options) => coord.getEphemerals('/', options)],
    ['getAcl', (options) => coord.getAcl('/', options)],
    ['setAcl', (options) => coord.setAcl('/', [], options)],
    ['addAuth', (options) => coord.addAuth('digest', 'a:b', options)],
    ['whoAmI', (options) => coord.whoAmI(options)],
    ['multiRead', (options) => coord.multiRead([], options)],
    ['multi', (options) => coord.multi([], options)],
    ['multi', (options) => coord.transaction().commit(options)],
    ['addWatch', (options) => coord.addWatch('/', 'persistent', () => {}, options)],
    ['removeWatches', (options) => coord.removeWatches('/', 'any', undefined, options)],
    ['watch', (options) => coord.watch('/', options)],
    ['getQuota', (options) => coord.getQuota('/a', options)],
    ['setQuota', (options) => coord.setQuota('/a', { count: 1 }, options)],
    ['deleteQuota', (options) => coord.deleteQuota('/a', options)],
    ['sync', (options) => coord.sync('/', options)],
    ['awaitZxid', (options) => coord.awaitZxid(1n, options)],
    ['openSession', (options) => coord.openSession(options)],
    ['namespace', (options) => coord.namespace('/a', options)],
    ['ready', (options) => coord.ready(options)],
    ['reconfigure', (options) => coord.reconfigure({}, options)],
    ['transferLeadership', (options) => coord.transferLeadership(undefined, options)],
    ['canStop', (options) => coord.canStop(options)],
    ['exportSnapshot', (options) => coord.exportSnapshot('/nowhere/file', options)],
  ]
  for (const [call, make] of calls) {
    it(`rejects an unknown option passed to ${call} and lists the valid options`, async () => {
      const made = async (): Promise<unknown> => make(odd({ colour: 'red' }))
      await refusesMisuse(new RegExp(`unknown option 'colour' of ${call}: valid options are .*`), made())
    })
  }

  it('rejects create() with { ephemeral: true } instead of creating a persistent node', async () => {
    await refusesMisuse(/'ephemeral' of create: did you mean 'mode'/, coord.create('/b', 1, odd({ ephemeral: true })))
    assert.equal(await coord.exists('/b'), undefined)
  })

  it('rejects the options of create() in place of its data, unless options follow', async () => {
    await refusesMisuse(/has its options in place of the data/, coord.create('/misplaced', { mode: 'ephemeral' }))
    assert.equal(await coord.exists('/misplaced'), undefined)
    await coord.create('/misplaced', { mode: 'ephemeral' }, {})
    assert.deepEqual((await coord.getData('/misplaced')).data, { mode: 'ephemeral' })
  })

  it('rejects options that are not supported inside a multi, such as `recursive`', async () => {
    const operation = { type: 'delete', path: '/a', recursive: true }
    await refusesMisuse(/'recursive' of delete in a multi/, coord.multi([odd(operation)]))
    await refusesMisuse(
      /'watch' of exists in a multiRead/,
      coord.multiRead([odd({ type: 'exists', path: '/', watch() {} })]),
    )
  })

  it('rejects a bare value in place of the options object and suggests the right option', async () => {
    await refusesMisuse(
      /not a function: calls return a promise.*\{ watch: listener \}/,
      coord.getData(
        '/',
        odd(() => {}),
      ),
    )
    await refusesMisuse(/not 3: \{ version: 3 \}/, coord.setData('/', 1, odd(3)))
    await refusesMisuse(/not a string: \{ mode: "ephemeral" \}/, coord.create('/b', 1, odd('ephemeral')))
    await refusesMisuse(/^(?!.*password).*not a string$/, coord.addAuth('digest', 'a', odd('user:password')))
    await refusesMisuse(/not an AbortSignal: \{ signal: signal \}/, coord.exists('/', odd(AbortSignal.timeout(1000))))
    await refusesMisuse(/await is missing/, coord.delete('/a', odd(Promise.resolve({ version: 1 }))))
  })

  it('does not report unknown options when a lock, stat or session object is passed as options', async () => {
    const lock = await coord.lock('/lock')
    await coord.multi([{ type: 'create', path: '/held' }], { ifHeld: lock })
    await lock.release()
    const { stat } = await coord.createWithStat('/versioned')
    await coord.setData('/versioned', 1, stat)
    await rejectsWith('COORD_BAD_VERSION', coord.setData('/versioned', 2, stat), /does not have version 0/)
    const term = await coord.lock('/lock')
    await coord.getData('/', term)
    await term.release()
    await assert.rejects(coord.getData('/', term), { name: 'AbortError' })
    const session = await coord.openSession()
    const same = await coord.openSession({ attach: session })
    assert.equal(same.id, session.id)
  })
})

describe('argument validation', () => {
  let coord: Coord
  before(async () => {
    coord = await joinEnsemble()
  })
  after(() => coord.close())

  const typed: [path: unknown, message: RegExp][] = [
    ['orders', /"orders" must start with a slash: did you mean "\/orders"/],
    ['ws://10.0.0.5:7400', /is a URL, but a znode path is expected/],
    [Promise.resolve('/orders'), /not a Promise: an await is missing/],
    [undefined, /must be a string, not undefined/],
  ]
  for (const [path, message] of typed) {
    it(`rejects the invalid path ${String(path)} with an explanation`, async () => {
      await refusesMisuse(message, coord.getData(odd(path)))
      await refusesMisuse(message, coord.create(odd(path)))
      assert.throws(() => coord.namespace(odd(path)), { name: 'TypeError', message })
    })
  }

  it('reports a missing await when the ifHeld option is a promise instead of a lock', async () => {
    const locking = coord.lock('/lock')
    const ifHeld = odd(locking)
    await refusesMisuse(/ifHeld must be a lock.*not a Promise: an await is missing/, coord.multi([], { ifHeld }))
    await locking
  })
})

describe('shutdown with close() or leave()', () => {
  it('rejects with an error for an unknown option, but still closes the member', async () => {
    const coord = await joinEnsemble()
    await refusesMisuse(/'timeout' of close: did you mean 'timeoutMs'/, coord.close(odd({ timeout: 5 })))
    assert.equal(coord.state, 'closed')
    await coord.close()
  })

  it('rejects a timeoutMs of NaN', async () => {
    const coord = await joinEnsemble()
    await refusesMisuse(/timeoutMs option of leave must be a non-negative/, coord.leave({ timeoutMs: Number.NaN }))
    assert.equal(coord.state, 'closed')
  })

  it('accepts a signal name as its argument, so that close() can be a SIGTERM listener', async () => {
    const coord = await joinEnsemble()
    await coord.close(odd('SIGTERM'))
    assert.equal(coord.state, 'closed')
  })
})
