/** Maintenance makes progress however briefly each process runs, or each leader leads. */
import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import type { Coord, JoinOptions } from '../../../lib/index.ts'
import { RemoteHost } from '../../../lib/remote/server/remote-host.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Deployment } from '../../support/deployment.ts'

describe('empty containers', () => {
  it('are deleted although each process ends at once', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, durable: true })
    let [coord] = ensemble.coords
    for (const key of ['a', 'b', 'c']) {
      coord = await ensemble.restart(coord)
      await ensemble.until(coord.withLock(`/locks/${key}`, () => {}))
    }
    assert.deepEqual((await coord.getChildren('/locks')).children, ['c'])
  })

  it('are deleted although the leader changes every second', async () => {
    await using ensemble = await createTestEnsemble({ size: 3 })
    const [coord] = ensemble.coords
    await ensemble.until(coord.withLock('/locks/a', () => {}))
    for (const { member } of ensemble.coords) {
      await ensemble.until(coord.transferLeadership(member.name))
      await ensemble.advance(1000)
    }
    assert.equal(await coord.exists('/locks'), undefined)
  })
})

describe('a checkpoint that short runs leave unfinished', () => {
  let deployment: Deployment
  let finished = 0
  const count = (event: unknown): void => {
    if ((event as { type: string }).type === 'checkpointed') finished++
  }

  /** Starts the member, and then closes or kills it. Returns how long the closing took. */
  async function run(ending: 'kill' | { timeoutMs: number }, options: JoinOptions = {}): Promise<number> {
    await deployment.until(deployment.launch('a', 'a', options))
    const coord = deployment.coord('a')
    await deployment.until(coord.sync())
    const { now } = deployment.world
    if (ending !== 'kill') await deployment.until(coord.close(ending))
    deployment.world.crash(deployment.machine('a'))
    return deployment.world.now - now
  }

  beforeEach(async () => {
    deployment = new Deployment({ limits: { checkpointEntries: 40 } })
    await deployment.start('a', 'a')
    deployment.machine('a').disk.syncMs = () => 10
    const values = Array.from({ length: 40 }, (_, index) =>
      deployment.coord('a').create(`/${index}`, 'x'.repeat(200_000)),
    )
    deployment.machine('a').member?.pauseCheckpoints()
    await deployment.until(Promise.all(values))
    deployment.world.crash(deployment.machine('a'))
    finished = 0
    subscribe('embedded-coord:storage', count)
    await run('kill')
    assert.equal(finished, 0, 'an ordinary restart waits for no checkpoint')
  })

  afterEach(async () => {
    unsubscribe('embedded-coord:storage', count)
    await deployment[Symbol.asyncDispose]()
  })

  it('is finished by the next join', async () => {
    await run('kill')
    await run('kill')
    assert.equal(finished, 1)
  })

  it('is finished by close() if the join does not wait, but only within timeoutMs', async () => {
    assert.ok((await run({ timeoutMs: 50 }, { waitFor: 'start' })) <= 50)
    assert.equal(finished, 0)
    await run({ timeoutMs: 5000 }, { waitFor: 'start' })
    assert.equal(finished, 1)
  })
})

describe('a log of few entries with many changes', () => {
  let deployment: Deployment
  let finished = 0
  const count = (event: unknown): void => {
    if ((event as { type: string }).type === 'checkpointed') finished++
  }

  /** Starts the member, calls `use`, and closes the member. */
  async function run(use: (coord: Coord<unknown>) => unknown = () => {}): Promise<void> {
    await deployment.until(deployment.launch('a', 'a'))
    const [coord, machine] = [deployment.coord('a'), deployment.machine('a')]
    await deployment.until(Promise.resolve(use(coord)))
    assert.equal((await deployment.until(coord.getChildren('/'))).children.length, 101)
    machine.disk.syncMs = () => 10
    await deployment.until(coord.close())
    deployment.world.crash(machine)
  }

  beforeEach(async () => {
    deployment = new Deployment({ limits: { checkpointEntries: 40 } })
    finished = 0
    subscribe('embedded-coord:storage', count)
    const data = 'x'.repeat(5000)
    await run((coord) =>
      coord.multi(Array.from({ length: 100 }, (_, index) => ({ type: 'create', path: `/${index}`, data }))),
    )
    assert.equal(finished, 0, 'batched writes cause no checkpoint while they are written')
  })

  afterEach(async () => {
    unsubscribe('embedded-coord:storage', count)
    await deployment[Symbol.asyncDispose]()
  })

  it('gets one checkpoint from the next process that closes', async () => {
    await run()
    assert.equal(finished, 1)
    await run()
    assert.equal(finished, 1)
  })

  it('does not keep the clients in other processes waiting for that checkpoint', async () => {
    await run((coord) => new RemoteHost(coord.hosting))
    assert.equal(finished, 0)
  })

  it('gets that checkpoint from a process that serves such clients for a while', async () => {
    await run((coord) => {
      new RemoteHost(coord.hosting)
      return new Promise<void>((resolve) => deployment.world.scheduler.schedule(5000, resolve))
    })
    assert.equal(finished, 1)
  })
})
