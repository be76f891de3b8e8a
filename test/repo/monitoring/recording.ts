/**
 * Records what Prometheus would scrape from an ensemble. Real members run on a virtual clock, and their metrics are
 * collected through prom-client every 15 seconds. A recording is the input of `promtool test rules`.
 */
import { readFileSync } from 'node:fs'
import { observe } from 'embedded-coord/adapters/metrics'
import { type MetricObjectWithValues, type MetricValue, Registry } from 'prom-client'
import type { Machine } from '../../../lib/testing/world.ts'
import { type FleetOptions, VirtualFleet } from '../../behaviour/remote-clients/fleet.ts'

export const rulesFile = 'examples/monitoring/alert-rules.yaml'
const intervalS = 15

/** The metrics that the alert rules query. No other metrics are recorded. */
const asked = new Set(
  [...readFileSync(rulesFile, 'utf8').matchAll(/\bembedded_coord_\w+/g)].map(([name]) =>
    name.replace(/_(bucket|sum|count)$/, ''),
  ),
)

type Sampled = MetricObjectWithValues<MetricValue<string>>

export class Recording implements AsyncDisposable {
  readonly fleet: VirtualFleet
  /** The samples of each series, by its name and labels. */
  readonly #series = new Map<string, string[]>()
  readonly #registries = new Map<Machine, { readonly registry: Registry; readonly process: Machine['process'] }>()
  #count = 0

  private constructor(fleet: VirtualFleet) {
    this.fleet = fleet
    for (const machine of fleet.machines) this.#observe(machine)
  }

  static async start(options: FleetOptions = {}): Promise<Recording> {
    return new Recording(await VirtualFleet.start({ delayMs: { min: 0, max: 2 }, ...options }))
  }

  get machines(): readonly Machine[] {
    return this.fleet.machines
  }

  get leader(): Machine {
    const leader = this.machines.find(({ isUp, member }) => isUp && member?.status?.role === 'leading')
    if (leader === undefined) throw new Error('no member leads')
    return leader
  }

  get follower(): Machine {
    return this.machines.find((machine) => machine !== this.leader) as Machine
  }

  /** Advances the virtual clock by `minutes`, scraping at each interval. `meanwhile` is called before each scrape. */
  async pass(minutes: number, meanwhile: () => unknown = () => {}): Promise<void> {
    for (let scrape = 0; scrape < (minutes * 60) / intervalS; scrape += 1) {
      await meanwhile()
      await this.fleet.advance(intervalS * 1000)
      await this.#scrape()
    }
  }

  /** Starts or restarts a machine's process. */
  async start(machine: Machine): Promise<void> {
    await this.fleet.until(this.fleet.startMember(machine))
    this.#observe(machine)
  }

  /** Performs a rolling restart of all members. */
  async deploy(): Promise<void> {
    for (const machine of this.machines) {
      await this.stop(machine)
      await this.pass(0.5)
      await this.start(machine)
      await this.pass(0.5)
    }
  }

  /** Stops a machine's process gracefully, as on SIGTERM. */
  async stop(machine: Machine, call: 'close' | 'leave' = 'close'): Promise<void> {
    if (machine.coord !== undefined) await this.fleet.until(machine.coord[call]())
    this.fleet.crash(machine)
  }

  /** The recording in the `input_series` format of `promtool test rules`. */
  get inputSeries(): readonly { readonly series: string; readonly values: string }[] {
    return Array.from(this.#series, ([series, values]) => ({ series, values: values.join(' ') }))
  }

  get seconds(): number {
    return this.#count * intervalS
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.fleet[Symbol.asyncDispose]()
  }

  #observe(machine: Machine): void {
    const registry = new Registry()
    if (machine.coord !== undefined) observe(machine.coord, registry)
    this.#registries.set(machine, { registry, process: machine.process })
  }

  async #scrape(): Promise<void> {
    const seen = new Set<string>()
    for (const [machine, { registry, process }] of this.#registries) {
      // A process that has ended or stalled does not respond to the scrape, so Prometheus marks its series as stale.
      if (!machine.isUp || machine.process !== process || process.isPaused) continue
      const sampled = (await registry.getMetricsAsJSON()) as unknown as Sampled[]
      for (const { name, values } of sampled) {
        if (!asked.has(name)) continue
        for (const { value, labels, metricName = name } of values as (MetricValue<string> & { metricName?: string })[])
          this.#note(seriesOf(metricName, { ...labels, instance: machine.name, job: 'orders' }), value, seen)
      }
    }
    for (const [series, values] of this.#series)
      if (!seen.has(series)) values.push(values.at(-1) === '_' ? '_' : 'stale')
    this.#count += 1
  }

  #note(series: string, value: number, seen: Set<string>): void {
    const values = this.#series.get(series) ?? Array.from({ length: this.#count }, () => '_')
    this.#series.set(series, values)
    values.push(`${value}`)
    seen.add(series)
  }
}

function seriesOf(name: string, labels: Readonly<Record<string, string | number>>): string {
  const pairs = Object.entries(labels).map(([label, value]) => `${label}=${JSON.stringify(`${value}`)}`)
  return `${name}{${pairs.join(',')}}`
}
