/** Handles that keep a process alive: an open coord does, as a server does, and a closed one leaves none. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { Bundle } from '../bundle.ts'
import { isRunning, outputOf, stop } from '../children.ts'
import { freePorts } from '../free-ports.ts'
import { listenOn } from '../loopback.ts'
import { rejectsWith, World } from './fixture.ts'

const source = 'test/sockets/holder.ts'
let bundle: Bundle

before(async () => {
  bundle = await Bundle.of([source])
})

after(() => bundle[Symbol.dispose]())

class Holder implements AsyncDisposable {
  readonly #process
  readonly #output

  constructor(...args: string[]) {
    this.#process = spawn(process.execPath, [bundle.programOf(source), ...args], {
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    this.#output = outputOf(this.#process)
  }

  get isRunning(): boolean {
    return isRunning(this.#process)
  }

  /** Waits for its first line. */
  async line(): Promise<string> {
    while (!this.#output().includes('\n')) {
      await once(this.#process.stdout, 'data', { signal: AbortSignal.timeout(15_000) })
    }
    return this.#output().trim()
  }

  /** Waits until it exits by itself; its output. */
  async ended(): Promise<string> {
    if (this.isRunning) await once(this.#process, 'exit', { signal: AbortSignal.timeout(15_000) })
    assert.equal(this.#process.exitCode, 0)
    return this.#output().trim()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return stop(this.#process)
  }
}

async function withHolder(args: readonly string[], test: (holder: Holder) => Promise<void>): Promise<void> {
  await using holder = new Holder(...args)
  await test(holder)
}

describe('a process', () => {
  it('whose coord is unref()ed ends by itself', () =>
    withHolder(['unref'], async (holder) => assert.equal(await holder.ended(), 'joined')))

  it('that has closed its coord ends by itself', async () => {
    await using world = new World()
    await withHolder(['close', world.folder()], async (holder) => assert.equal(await holder.ended(), 'joined'))
  })

  it('that has closed its coord ends by itself, whatever its functions and calls wait for', () =>
    withHolder(['busy'], async (holder) => assert.equal(await holder.ended(), 'joined')))

  it('whose joining was refused ends by itself', async () => {
    const server = createServer()
    const port = await listenOn(server)
    try {
      await withHolder(['refused', `${port}`], async (holder) => {
        assert.equal(await holder.ended(), 'COORD_ADDRESS_IN_USE')
      })
    } finally {
      server.close()
    }
  })

  it('whose joining timed out ends by itself', async () => {
    const [port] = await freePorts(1)
    await withHolder(['timeout', `${port}`], async (holder) => assert.equal(await holder.ended(), 'COORD_TIMEOUT'))
  })

  it('with an open coord stays, also where that has no socket', () =>
    withHolder(['hold'], async (holder) => {
      assert.equal(await holder.line(), 'joined')
      await new Promise((resolve) => setTimeout(resolve, 300))
      assert.ok(holder.isRunning)
    }))
})

describe('a store that another process uses', () => {
  it('is COORD_STORE_LOCKED, and free once that process is gone', async () => {
    const { ClassicLevel } = await import('classic-level')
    await using world = new World()
    const folder = world.folder()
    await withHolder(['hold', folder], async (holder) => {
      assert.equal(await holder.line(), 'joined')
      const error = await rejectsWith('COORD_STORE_LOCKED', world.join({ storage: new ClassicLevel(folder) }))
      assert.ok(error.message.includes(folder), error.message)
    })
    const coord = await world.join({ storage: new ClassicLevel(folder) })
    await coord.create('/a')
  })
})
