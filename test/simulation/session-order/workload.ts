/** A client that pipelines random calls through the public API, and records each call, result and event. */
import type { Client, CoordError, Stat, WatchEvent } from '../../../lib/index.ts'
import { Random } from '../../../lib/testing/random.ts'
import { type RecipeWorkload, type Surroundings, startRecipes } from './recipe-workload.ts'
import {
  type CallRecord,
  type Change,
  directories,
  groupPath,
  type NodeView,
  type Outcome,
  registers,
  type StoredNode,
  type StreamName,
  toggles,
  type WatchName,
} from './records.ts'

export interface WorkloadPlan {
  readonly name: string
  readonly seed: number
  /** The first client of a run creates the nodes. */
  readonly isFirst: boolean
  /** Whether the client calls `sync` and reads linearizably. */
  readonly hasSyncs: boolean
  /** Whether the client has more watches than one call can restore. */
  readonly hasManyWatches: boolean
  readonly hasRecipes: boolean
  /** Whether the client sometimes puts more reads between two writes than fit in one turn. */
  readonly hasBursts: boolean
}

export type Fault = 'none' | 'burst' | 'kill' | 'close' | 'pause' | 'cut' | 'expire'

export interface Scenario {
  readonly seed: number
  readonly fault: Fault
  /** How often the fault occurs. */
  readonly rounds: number
  readonly strictOrder?: boolean
}

/** The plan of one of the three clients. `round` is the round in which its process has started. */
export function planOf({ seed, fault }: Scenario, slot: number, round: number): WorkloadPlan {
  return {
    name: `c${slot}.${round}`,
    seed,
    isFirst: slot === 0 && round === 0,
    hasSyncs: slot === 1,
    hasManyWatches: slot === 2,
    hasRecipes: seed % 2 === 0,
    hasBursts: fault === 'burst',
  }
}

export const sessionTimeoutMsOf = ({ fault }: Scenario): number => (fault === 'expire' ? 2500 : 20_000)

/** The means of one call. Half of the calls go through a namespace. */
interface Route {
  readonly api: Client<string>
  readonly token: string
  readonly watch: (event: WatchEvent) => void
  readonly to: (path: string) => string
}

type Call = Omit<CallRecord, 'type' | 'call' | 'life' | 'at'>
type Step = { readonly type: 'setData' | 'create' | 'delete'; readonly path: string }

const viewOf = (stat: Stat | undefined, data?: string): NodeView => ({
  data,
  mzxid: stat?.mzxid,
  version: stat?.version,
})
/** Recipes store longer values, which are no tokens. */
const tokenOf = (data: string | undefined): string | undefined => ((data?.length ?? 0) < 40 ? data : undefined)

function changeOf({ type, path = '', zxid }: { type: string; path?: string; zxid: bigint }, prefix: string): Change {
  return { change: type, path: `${prefix}${path}`.replace(/\/$/, ''), zxid }
}

export class Workload {
  readonly #client: Client<string>
  readonly #space: Client<string>
  readonly #plan: WorkloadPlan
  readonly #surroundings: Surroundings
  readonly #random: Random
  readonly #pending = new Set<Promise<unknown>>()
  readonly #ownNodes: string[] = []
  readonly #streamed: Record<StreamName, bigint> = { all: 0n, persistent: 0n }
  #calls = 0
  #life = 0
  #hasEphemeral = false
  #isStopped = false
  #loop: Promise<void> | undefined
  #recipes: RecipeWorkload | undefined

  constructor(client: Client<string>, plan: WorkloadPlan, surroundings: Surroundings) {
    this.#client = client
    this.#space = client.namespace('/t')
    this.#plan = plan
    this.#surroundings = surroundings
    this.#random = new Random(plan.seed, plan.name)
    client.on('state', (state) => {
      if (state !== 'lost') return
      this.#life += 1
      this.#hasEphemeral = false
      surroundings.log({ type: 'lost' })
    })
  }

  /** Sets the watches, and starts making calls. */
  async start(): Promise<void> {
    const client = this.#client
    const { name, isFirst, hasManyWatches, hasRecipes } = this.#plan
    await this.#follow('all', client.watch('/t', { recursive: true, includeData: true }), '')
    const nodes = new Set(['/t', '/t/e', '/t/s', '/t/x', ...directories, ...registers])
    if (isFirst) for (const path of nodes) await client.create(path, 'initial')
    await this.#follow('persistent', this.#space.watch('/p'), '/t')
    const watch = (): void => this.#surroundings.log({ type: 'fault', what: 'event without a change' })
    if (hasManyWatches) await Promise.all(Array.from({ length: 600 }, (_, n) => client.exists(`/idle/${n}`, { watch })))
    await Promise.all([
      this.#addWatch('recursive', client.namespace('/t/r'), '/', '/t/r'),
      this.#addWatch('persistent', client, '/t/p', ''),
      this.#set('/t/r/k0', { startsWatches: true }),
    ])
    if (hasRecipes)
      this.#recipes = await startRecipes(client, name, this.#random, this.#surroundings, () => this.#isStopped)
    this.#loop = this.#callUntilStopped()
  }

  stop(): void {
    this.#isStopped = true
  }

  async close(): Promise<void> {
    this.stop()
    this.#surroundings.log({ type: 'closing' })
    await this.#client.close({ timeoutMs: 30_000 })
  }

  /** Stops, waits until all calls have settled, and resolves with the id of the session. */
  async settle(): Promise<string> {
    this.stop()
    await Promise.all([this.#loop, this.#recipes?.stopped])
    await Promise.all(this.#pending)
    await this.#until(() => this.#client.state === 'connected')
    return `${this.#client.session.id}`
  }

  /** Waits until only these sessions own ephemeral nodes. */
  awaitExpiry(sessions: readonly string[]): Promise<void> {
    return this.#until(async () => {
      const nodes = await this.#read(['/t/e', groupPath, '/t/x/services'])
      return nodes.every(({ owner }) => owner === '0' || sessions.includes(owner))
    })
  }

  /** Makes a last write, and records what the views show once they have caught up with it. */
  async finish(): Promise<void> {
    const { mzxid: zxid = 0n } = await this.#set('/t/p')
    await this.#until(() => this.#streamed.all >= zxid && this.#streamed.persistent >= zxid)
    if (this.#recipes !== undefined) await this.#surroundings.sleep(1000)
    this.#surroundings.log({ type: 'end', life: this.#life, zxid, views: this.#recipes?.views() })
  }

  readTree(): Promise<StoredNode[]> {
    return this.#read(['/t'])
  }

  /** Gives up after a minute, and leaves it to the rules to name what is missing. */
  async #until(condition: () => boolean | Promise<boolean>): Promise<void> {
    for (let round = 0; round < 600 && !(await condition()); round += 1) await this.#surroundings.sleep(100)
  }

  async #read(roots: readonly string[]): Promise<(StoredNode & { owner: string })[]> {
    await this.#client.sync()
    const visit = async (path: string): Promise<(StoredNode & { owner: string })[]> => {
      const found = await Promise.all([this.#client.getData(path), this.#client.getChildren(path)]).catch(() => {})
      if (found === undefined) return []
      const [{ data, stat }, { children }] = found
      const below = await Promise.all(children.map((child) => visit(`${path}/${child}`)))
      return [{ path, data: tokenOf(data), version: stat.version, owner: `${stat.ephemeralOwner}` }, ...below.flat()]
    }
    return (await Promise.all(roots.map(visit))).flat()
  }

  #addWatch(watch: WatchName, api: Client<string>, path: string, prefix: string): Promise<void> {
    const { log } = this.#surroundings
    const options = { onGap: () => log({ type: 'gap', watch }) }
    const mode = watch === 'recursive' ? 'persistent-recursive' : 'persistent'
    return api.addWatch(path, mode, (event) => log({ type: 'event', watch, ...changeOf(event, prefix) }), options)
  }

  /** Records a stream's events, and resolves at its first `synced`. */
  #follow(stream: StreamName, events: ReturnType<Client<string>['watch']>, prefix: string): Promise<void> {
    const { log } = this.#surroundings
    return new Promise((resolve) => {
      const follow = async (): Promise<void> => {
        for await (const event of events) {
          const data = tokenOf('data' in event ? (event.data as string | undefined) : undefined)
          log({ type: 'stream', stream, life: this.#life, data, ...changeOf(event, prefix) })
          if (event.zxid > this.#streamed[stream]) this.#streamed[stream] = event.zxid
          if (event.type === 'synced') resolve()
        }
      }
      follow().catch(() => log({ type: 'fault', what: 'stream fails' }))
    })
  }

  async #callUntilStopped(): Promise<void> {
    for (let round = 1; !this.#isStopped; round += 1) {
      if (this.#plan.hasBursts && round % 50 === 0 && this.#pending.size < 100) {
        void this.#set('/t/o/k1')
        for (let count = 0; count < 1500; count += 1) void this.#readNode('getData', '/t/o/k1')
        void this.#set('/t/o/k1')
      }
      if (this.#pending.size < 24)
        for (let left = this.#random.between(1, 8); left > 0; left -= 1) void this.#callAtRandom()
      await this.#surroundings.sleep(this.#random.between(2, 10))
    }
  }

  #callAtRandom(): Promise<Outcome> {
    const random = this.#random
    const { name, hasSyncs } = this.#plan
    if (!this.#hasEphemeral) {
      this.#hasEphemeral = true
      return this.#create(`/t/e/${name}-${this.#calls}`, 'ephemeral')
    }
    const dice = random.between(0, 99)
    const set = { type: 'setData', path: random.pick(registers) } as const
    const how = { hasWatch: random.chance(0.3), isLinearizable: hasSyncs && random.chance(0.15) }
    if (dice < 20) return this.#set(set.path)
    if (dice < 22) return this.#set(set.path, {}, 2 ** 30)
    if (dice < 29) return this.#create(random.pick(toggles))
    if (dice < 37) return this.#multi(set, { type: 'delete', path: random.pick(toggles) })
    if (dice < 39) return this.#multi(set, { type: 'create', path: '/t/p/n0' }, { type: 'create', path: '/t/p/n1' })
    if (dice < 42) return this.#multi({ type: 'setData', path: '/t/r/k0' }, { type: 'setData', path: '/t/o/k0' })
    if (dice < 43) return this.#create('/t/s/item-', 'persistent-sequential')
    if (dice < 47) return this.#createOrDeleteOwn()
    if (dice < 70) return this.#readNode('getData', random.pick(dice < 66 ? registers : toggles), how)
    if (dice < 80) return this.#readNode('exists', random.pick(toggles), how)
    if (dice < 90) return this.#readNode('getChildren', random.pick(directories), how)
    if (dice < 96 || !hasSyncs) return this.#readBoth(['/t/r/k0', '/t/o/k0'])
    return this.#call(
      { method: 'sync', paths: [] },
      ({ api }) => api.sync(),
      () => ({}),
    )
  }

  /** A plain `delete` stores no token, so it is used only for nodes that are deleted once. */
  #createOrDeleteOwn(): Promise<Outcome> {
    const path = this.#ownNodes.length < 2 ? undefined : this.#ownNodes.shift()
    if (path !== undefined)
      return this.#call(
        { method: 'delete', paths: [path] },
        ({ api, to }) => api.delete(to(path)),
        () => ({}),
      )
    const created = `${this.#random.pick(directories)}/${this.#plan.name}-${this.#calls}`
    this.#ownNodes.push(created)
    return this.#create(created)
  }

  #set(path: string, more: Partial<Call> = {}, version = -1): Promise<Outcome> {
    const run = ({ api, to, token }: Route) => api.setData(to(path), token, { version })
    return this.#call({ method: 'setData', paths: [path], ...more }, run, (stat) => viewOf(stat))
  }

  #create(path: string, mode?: 'ephemeral' | 'persistent-sequential'): Promise<Outcome> {
    const run = ({ api, to, token }: Route) => api.createWithStat(to(path), token, { mode })
    const call = { method: 'create', paths: [path], isEphemeral: mode === 'ephemeral' } as const
    return this.#call(call, run, ({ stat }) => viewOf(stat))
  }

  #multi(...steps: Step[]): Promise<Outcome> {
    const run = ({ api, to, token }: Route) =>
      api.multi(
        steps.map(({ type, path }) =>
          type === 'delete' ? { type, path: to(path) } : { type, path: to(path), data: token },
        ),
      )
    const call = { method: 'multi', paths: steps.map(({ path }) => path) } as const
    return this.#call(call, run, ([first]) =>
      viewOf(first !== undefined && 'stat' in first ? (first.stat as Stat) : undefined),
    )
  }

  #readNode(method: 'getData' | 'exists' | 'getChildren', path: string, how: Partial<Call> = {}): Promise<Outcome> {
    const call = { method, paths: [path], ...how }
    const optionsOf = ({ watch }: Route) =>
      ({
        watch: how.hasWatch ? watch : undefined,
        consistency: how.isLinearizable ? 'linearizable' : 'session',
      }) as const
    if (method === 'exists')
      return this.#call(
        call,
        (route) => route.api.exists(route.to(path), optionsOf(route)),
        (stat) => viewOf(stat),
      )
    if (method === 'getData')
      return this.#call(
        call,
        (route) => route.api.getData(route.to(path), optionsOf(route)),
        ({ data, stat }) => viewOf(stat, data),
      )
    return this.#call(
      call,
      (route) => route.api.getChildren(route.to(path), optionsOf(route)),
      ({ children, stat }) => ({ children: children.join(), pzxid: stat.pzxid }),
    )
  }

  #readBoth(paths: readonly string[]): Promise<Outcome> {
    return this.#call(
      { method: 'multiRead', paths },
      ({ api, to }) => api.multiRead(paths.map((path) => ({ type: 'getData', path: to(path) }) as const)),
      (results) => ({ parts: results.map((part) => ('stat' in part ? viewOf(part.stat, part.data) : {})) }),
    )
  }

  /** Makes a call. Its result is recorded in the first reaction of its promise, so the records show the settle order. */
  #call<T>(what: Call, run: (route: Route) => Promise<T>, outcomeOf: (value: T) => Outcome): Promise<Outcome> {
    const { log, now } = this.#surroundings
    this.#calls += 1
    const call = this.#calls
    const [api, prefix] = this.#random.chance(0.5) ? [this.#client, ''] : [this.#space, '/t']
    const watch = (event: WatchEvent): void =>
      log({ type: 'oneShot', call, life: this.#life, ...changeOf(event, prefix) })
    const settle = (outcome: Outcome): Outcome => {
      this.#pending.delete(settled)
      log({ type: 'result', call, life: this.#life, at: now(), ...outcome })
      return outcome
    }
    log({ type: 'call', call, life: this.#life, at: now(), ...what })
    const settled = run({
      api,
      token: `${this.#plan.name}:${call}`,
      watch,
      to: (path) => path.slice(prefix.length),
    }).then(
      (value) => settle(outcomeOf(value)),
      (error: CoordError) => settle({ code: error.code ?? `${error}`, notApplied: error.notApplied }),
    )
    this.#pending.add(settled)
    return settled
  }
}

export type Concluding = Pick<Workload, 'settle' | 'awaitExpiry' | 'finish' | 'readTree'>

/** Stops the load, waits for dead sessions to end, and resolves with the final tree. */
export async function conclude(workloads: readonly Concluding[]): Promise<StoredNode[]> {
  const first = workloads[0] as Concluding
  await first.awaitExpiry(await Promise.all(workloads.map((workload) => workload.settle())))
  await Promise.all(workloads.map((workload) => workload.finish()))
  return first.readTree()
}
