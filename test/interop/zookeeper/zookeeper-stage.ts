/**
 * The stage that runs recipe tests on Apache ZooKeeper or our gateway. Each client uses `connectZooKeeper` with its own
 * server, through a link that can be cut, and each test has its own subtree.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { connectZooKeeper } from '../../../adapters/zookeeper/index.ts'
import type { ValueEncoding, ValueOf } from '../../../lib/api/values/values.ts'
import type { Client } from '../../../lib/coord/client.ts'
import type { Clients, OpenStage, RealTimeOptions, Stage, StageOptions } from '../../behaviour/recipes/stage.ts'
import { ZkClient } from '../../integration/adapters/zookeeper/zk-client.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { longSessionMs, type ZooKeeperServer } from './server.ts'

/** The timeout for expected events, generous enough for a busy machine. */
const patienceMs = 60_000
/** The maximum time to wait when asserting that nothing happens. */
const quietMaxMs = 250
/** The timeout of a session that a test lets expire. All other sessions get `longSessionMs`. */
const shortSessionMs = 3_000

type Server = Pick<ZooKeeperServer, 'port'>

interface Place<V> {
  readonly link: FaultyProxy
  readonly server: Server
  readonly client: Client<V>
}

class ZooKeeperStage<S extends number, V> implements Stage<S, V> {
  readonly isVirtual = false
  readonly memberOptions: readonly string[]
  readonly #places: Place<V>[]
  readonly #enter: (server: Server) => Promise<Place<V>>
  readonly #crashed = new Set<Client<V>>()
  readonly #expiries: Promise<void>[] = []

  constructor(places: Place<V>[], enter: (server: Server) => Promise<Place<V>>) {
    this.#places = places
    this.#enter = enter
    this.memberOptions = places.map((_, index) => 'abc'[index] as string)
  }

  get clients(): Clients<S, V> {
    return this.#places.map(({ client }) => client) as Clients<S, V>
  }

  get now(): number {
    return performance.now()
  }

  async until<T>(promise: Promise<T>): Promise<T> {
    const late = new AbortController()
    const tooLate = sleep(patienceMs, undefined, { signal: late.signal }).then(
      () => assert.fail(`nothing came of it within ${patienceMs} ms`),
      () => assert.fail('not waited for'),
    )
    tooLate.catch(() => {})
    try {
      return await Promise.race([promise, tooLate])
    } finally {
      late.abort()
    }
  }

  async within(_ms: number, check: () => void | Promise<void>): Promise<void> {
    for (const deadline = this.now + patienceMs; ; await sleep(10)) {
      try {
        await check()
        return
      } catch (error) {
        // Any error can mean that the state is not reached yet, such as COORD_NO_NODE from a server that lags behind.
        if (this.now > deadline) throw error
      }
    }
  }

  async quiet(ms: number): Promise<void> {
    await sleep(Math.min(ms, quietMaxMs))
  }

  cutOff(client: Client<V>): void {
    this.#placeOf(client).link.set('discard')
  }

  heal(): void {
    for (const { client, link } of this.#places)
      if (!this.#crashed.has(client) && link.isDiscardingRequests) link.reset()
  }

  /** Simulates a crash: the client keeps running, but its traffic is dropped and its session is expired. */
  crash(client: Client<V>): void {
    this.#crashed.add(client)
    this.cutOff(client)
    this.#expiries.push(this.expireSession(client))
  }

  async restart(client: Client<V>): Promise<Client<V>> {
    const place = await this.#enter(this.#placeOf(client).server)
    this.#places.push(place)
    return place.client
  }

  /** Blocks the whole process for longer than the short session timeout, so that the short session expires. */
  async pause(): Promise<void> {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, shortSessionMs + 1_000)
  }

  /** Expires a session as ZooKeeper's own tests do: another connection takes it over and closes it. */
  async expireSession(client: Client<V>): Promise<void> {
    const { id, password } = client.session
    const { server, link } = this.#placeOf(client)
    const wasCut = link.isDiscardingRequests
    // Cut the link first, or the client would immediately take its session back.
    link.set('discard')
    const thief = await ZkClient.connect(server.port, { ticket: { id: BigInt.asIntN(64, id), password } })
    await thief.close()
    if (!wasCut) link.reset()
  }

  async linearizable<T>(client: Client<V>, read: (consistency: 'linearizable' | 'session') => Promise<T>): Promise<T> {
    await assert.rejects(read('linearizable'), { code: 'COORD_UNIMPLEMENTED' })
    await client.sync()
    return read('session')
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      this.#places.map(async ({ client, link }) => {
        // A partitioned client never receives a reply to its close request.
        await client.close({ timeoutMs: this.#crashed.has(client) ? 1 : 2_000 })
        await link[Symbol.asyncDispose]()
      }),
    )
    await Promise.all(this.#expiries)
  }

  #placeOf(wanted: Client<V>): Place<V> {
    return this.#places.find(({ client }) => client === wanted) as Place<V>
  }
}

/** Returns a factory for stages on the given servers. */
export function stagesOn(servers: () => readonly Server[]): OpenStage {
  let count = 0
  return async <const S extends number, const E extends ValueEncoding>(
    options: StageOptions<S, E> = {},
    { expiringClient }: RealTimeOptions = {},
  ) => {
    const { size = 3, valueEncoding = 'view' } = options
    count += 1
    const root = `/stage-${count}`
    const enter = async (server: Server, index?: number): Promise<Place<ValueOf<E>>> => {
      const link = await FaultyProxy.to(server.port)
      const servers = `127.0.0.1:${link.port}${root}`
      const client = await connectZooKeeper(servers, {
        sessionTimeoutMs: index !== undefined && index === expiringClient ? shortSessionMs : longSessionMs,
        requestTimeoutMs: patienceMs,
        valueEncoding: valueEncoding as E,
      })
      return { link, server, client: client as Client<ValueOf<E>> }
    }
    const places = await Promise.all(servers().slice(0, size).map(enter))
    await places[0]?.client.create('/', undefined)
    for (const { client } of places) await client.sync()
    return new ZooKeeperStage<S, ValueOf<E>>(places, enter)
  }
}
