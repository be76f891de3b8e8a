/** The transport suite passes the example of the adapters guide, and fails it with mistakes that need a real socket. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { TcpTransport } from '../../../examples/adapters/tcp-transport.ts'
import { type TestFunction, transportSuite } from '../../../lib/suites/index.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { expectKilled } from '../../unit/suites/run-suite.ts'
import { test, until } from '../sockets/fixture.ts'

const suiteOf = (Transport: typeof TcpTransport) => (test: TestFunction) =>
  transportSuite({
    test,
    factory: async () => ({ transport: () => new Transport(0), nowhere: `tcp://127.0.0.1:${(await freePorts(1))[0]}` }),
  })

async function mutated(sound: string | RegExp, faulty: string): Promise<typeof TcpTransport> {
  using folder = new TempFolder()
  const source = readFileSync('examples/adapters/tcp-transport.ts', 'utf8').replace(
    /^import { CoordError }.*/m,
    'const CoordError = Error',
  )
  assert.notEqual(source.replace(sound, faulty), source)
  const file = join(folder.path, 'mutant.mts')
  writeFileSync(file, source.replace(sound, faulty))
  return (await import(pathToFileURL(file).href)).TcpTransport
}

describe('the TCP transport of the examples', () => {
  suiteOf(TcpTransport)(it)

  for (const [killer, sound, faulty] of [
    ['written is not called while a frame is still queued', 'write(frame, ', 'write(frame); setImmediate('],
    ['bufferedBytes counts the frames that are still queued', 'this.#socket.writableLength', '0'],
    ['close writes the frames that are still queued', 'destroySoon()', 'destroy()'],
    ['unprovenBytesMax does not limit a connection after admit', 'admit(): void', 'unused(): void'],
  ] as const)
    it(`fails "${killer}" with that mistake`, async () => expectKilled(suiteOf(await mutated(sound, faulty)), killer))

  test('names its fixed port as its place, and closes a connection that sends too much before admit', async (world) => {
    const [port] = (await freePorts(1)) as [number]
    const transport = new TcpTransport(port)
    world.defer(() => transport.close())
    const limits = { frameBytesMax: 1000, unprovenBytesMax: 100, dialTimeoutMs: 60_000 }
    const events: (number | string)[] = []
    const handlers = {
      frame: ({ length }: Uint8Array) => events.push(length),
      closed: (reason: string) => events.push(reason),
    }
    const { address, place } = await transport.listen((connection) => connection.open(handlers), limits)
    assert.deepEqual([place?.name, place?.isOpen()], [`port ${port}`, true])
    const connection = await transport.dial(address, limits, new AbortController().signal)
    for (const size of [60, 60]) connection.send(new Uint8Array(size))
    await until('the connection closes', () => events.length === 2)
    assert.deepEqual(events, [60, 'the peer sent too much before authenticating'])
  })

  it('gets a socket error from the suite, which would be uncaught without its listener', async () => {
    const Transport = await mutated(
      /\.on\('error', /,
      ".on('error', () => { TcpTransport.hadError = true }).on('error', ",
    )
    const runs: (() => Promise<void>)[] = []
    suiteOf(Transport)((name, run) => name.includes('closes with unread data') && runs.push(run))
    for (const run of runs) await run()
    assert.ok('hadError' in Transport)
  })
})
