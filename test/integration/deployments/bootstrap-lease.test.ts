/** A bootstrap lease over real sockets: with the `thread` option, and in the output of the `status` command. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { type BootstrapLease, type Coord, joinEnsemble } from 'embedded-coord'
import { run } from '../../../adapters/cli/run.ts'
import { freePorts } from '../../support/free-ports.ts'
import { folderFor } from '../../support/temp-folder.ts'
import { until } from '../../support/until.ts'

/** The record of a closed ensemble, which lets a replica start without waiting. */
const closed = '{"format":1,"cluster":"old","epoch":1,"addresses":[],"replaceAfterMs":30000,"isClosed":true}'
const predecessor = { clusterId: 'old', ending: 'closed', keptZxid: 0n }
const listen = { port: 0 }

function memoryLease(initial: string): BootstrapLease {
  let text = initial
  return {
    description: 'a test lease',
    read: async () => text,
    replace: async (expected, next) => {
      if (expected !== text) return false
      text = next
      return true
    },
  }
}

describe('a replica with the advertise option', () => {
  it('warns if it cannot reach itself at that address, and only then', async () => {
    const [port, wrongPort] = await freePorts(2)
    const bootstrap = memoryLease(closed)
    const warnings: string[] = []
    const start = async (listenPort: number, advertised: number) => {
      const advertise = `ws://127.0.0.1:${advertised}`
      const coord = await joinEnsemble({
        listen: { port: listenPort },
        storage: 'memory',
        advertise,
        bootstrap,
        waitFor: 'start',
      })
      coord.member.on('warning', (message) => warnings.push(message))
      await coord.ready()
      return coord
    }
    await using _right = await start(port as number, port as number)
    await using _wrong = await start(0, wrongPort as number)
    await until('the replica warns', () => warnings.length > 0)
    assert.equal(warnings.length, 1)
    assert.match(
      warnings.join(),
      new RegExp(`cannot reach itself at its advertised address ws://127.0.0.1:${wrongPort}/`),
    )
  })
})

describe('a worker-thread member that uses a bootstrap lease', () => {
  const folder = folderFor('all')

  function moduleWith(replaceAfterMs: number): URL {
    const file = folder.at(`options-${replaceAfterMs}.mjs`)
    const lease = `{ description: 'a test lease', read: async () => text, replace: async (old, next) => old === text && Boolean(text = next) }`
    writeFileSync(
      file,
      `let text = ${JSON.stringify(closed)}\nexport default { bootstrap: ${lease}, replaceAfterMs: ${replaceAfterMs} }`,
    )
    return pathToFileURL(file)
  }

  it('accepts a lease object from the main thread, and marks the lease as closed if it is the last member to shut down', async () => {
    const bootstrap = memoryLease(closed)
    await using first = await joinEnsemble({ thread: true, listen, storage: 'memory', bootstrap })
    await using second = await joinEnsemble({ thread: true, listen, storage: 'memory', bootstrap })
    assert.deepEqual(second.member.predecessor, predecessor)
    await first.create('/data')
    await first.close({ timeoutMs: 0 })
    await second.create('/data/more')
    await second.jobs('mails').submit(new Uint8Array())
    const warnings: string[] = []
    second.member.on('warning', (message) => warnings.push(message))
    await second.close()
    assert.match(warnings.join(), /1 unfinished job or queue item is lost/)
    assert.match((await bootstrap.read(AbortSignal.timeout(60_000))) ?? '', /"isClosed":true/)
  })

  it('passes the error to the onWaiting callback if the lease cannot be read', async () => {
    const bootstrap = { ...memoryLease(closed), read: () => Promise.reject(new Error('no permission')) }
    const reasons: string[] = []
    const abort = new AbortController()
    const onWaiting = (reason: string): void => {
      reasons.push(reason)
      abort.abort()
    }
    await assert.rejects(
      joinEnsemble({ thread: true, listen, storage: 'memory', bootstrap, onWaiting, signal: abort.signal }),
    )
    assert.match(reasons.join(), /cannot access the bootstrap lease \(a test lease\): no/)
  })

  it('loads the lease configuration from the module given in the thread option', async () => {
    await using coord = await joinEnsemble({ thread: moduleWith(16_000), listen, storage: 'memory' })
    assert.deepEqual(coord.member.predecessor, predecessor)
    assert.equal(coord.session.timeoutMs, 8000)
  })

  it('rejects a sessionTimeoutMs that exceeds half of the replaceAfterMs option', async () => {
    await assert.rejects(
      joinEnsemble({ thread: moduleWith(20_000), listen, storage: 'memory', sessionTimeoutMs: 10_001 }),
      {
        name: 'RangeError',
        message: /sessionTimeoutMs \(10001\) must be at most half of replaceAfterMs \(20000\)/,
      },
    )
  })
})

describe('the status command with a bootstrap lease', () => {
  const statusOf = async ({ member }: Coord, ...flags: readonly string[]): Promise<string> => {
    let printed = ''
    const out = (text: unknown): void => {
      printed += String(text)
    }
    await run(['status', ...flags], { COORD_PEERS: member.address }, { out, error: out })
    return printed
  }

  it('shows no renewal and no version before the first ensemble starts', async () => {
    const bootstrap = { ...memoryLease(closed), read: async () => undefined, replace: async () => false }
    await using coord = await joinEnsemble({ listen, storage: 'memory', bootstrap, waitFor: 'start' })
    const text = await statusOf(coord)
    assert.match(text, /bootstrap lease \(a test lease\): no renewal seen for /)
    assert.doesNotMatch(text, / 0\.1 /)
  })

  it('prints when the lease was last renewed and the ID of the previous ensemble', async () => {
    await using coord = await joinEnsemble({ listen, storage: 'memory', bootstrap: memoryLease(closed) })
    coord.member.on('warning', () => {})
    const text = await statusOf(coord)
    assert.match(text, /bootstrap lease \(a test lease\): renewed .+ ago; the ensemble is replaced after 30/)
    assert.match(text, /this ensemble replaced the closed ensemble old and started empty/)
    const { bootstrapLease } = JSON.parse(await statusOf(coord, '--json'))
    assert.deepEqual(bootstrapLease.predecessor, { ...predecessor, keptZxid: '0' })
  })
})
