/**
 * Acceptance tests for the `bootstrap` option. Real processes compete for two locks during deploys, crashes and
 * partitions, with the lease in a real PostgreSQL server or Kubernetes API server. The tests mostly wait, so all
 * selected tests run concurrently.
 *
 * `CI_FULL=1` runs every scenario in every variant, and runs twenty surge deploys. `DEPLOYS` sets the number of surge
 * deploys, and `STAGES=1` prints the outcome and the longest lock pause of every stage.
 */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Bundle } from '../../support/bundle.ts'
import { retryAfterStall } from '../../support/stalls.ts'
import { ApiServer, leasesPath } from './api-server.ts'
import { archiveProgram, exampleProgram, runArchiveExample, runExample } from './examples.ts'
import { type Features, type FleetOptions, fleetPrograms, ReplicaFleet } from './fleet.ts'
import { PostgresServer } from './postgres-server.ts'
import { isInstalled, requireStore, type StoreKind } from './programs.ts'
import { deploysAndCrashes, outagesAndPartitions, surgeDeploys } from './scenarios.ts'
import { isSelected } from './selection.ts'

const isFull = Boolean(process.env['CI_FULL'])
const deployCount = Number(process.env['DEPLOYS'] ?? (isFull ? 20 : 2))

const scenarios = {
  'deploys, scaling and crashes': deploysAndCrashes,
  'store outages, stalls and partitions': outagesAndPartitions,
}

/** A variant runs its `byDefault` scenario, if it has one. With `CI_FULL`, every variant runs both scenarios. */
const variants: readonly (readonly [title: string, store: StoreKind, features: Features, byDefault?: unknown])[] = [
  ['Kubernetes, remote client', 'kubernetes', { hasClient: true }, deploysAndCrashes],
  ['PostgreSQL, TLS, thread: true', 'postgres', { thread: true, hasTls: true }, outagesAndPartitions],
  ['PostgreSQL, remote client, thread module', 'postgres', { thread: 'module', hasClient: true }],
]

type Store = Pick<FleetOptions, 'store' | 'deleteLease'>

/** A test body. It may resolve with a report to print. */
type Run = (store: Store) => Promise<string | undefined>

describe('interchangeable replicas with a bootstrap lease', function () {
  this.timeout(1_800_000)
  const planned = new Map<Mocha.Test, { readonly kind: StoreKind; readonly run: Run }>()
  const running = new Map<Mocha.Test, Promise<string | undefined>>()
  let bundle: Bundle
  let postgres: PostgresServer
  let kubernetes: ApiServer

  /** Creates a database or a namespace for a single test. */
  async function createStore(kind: StoreKind, name: string): Promise<Store> {
    if (kind === 'postgres') {
      await postgres.query(`create database ${name}`)
      const deleteLease = () => postgres.query('delete from coord_bootstrap_leases', name)
      return { store: { kind, url: postgres.url(name) }, deleteLease }
    }
    const deleteLease = () => kubernetes.call('DELETE', `${leasesPath(name)}/orders`)
    return { store: { kind, server: kubernetes.url, account: await kubernetes.deployExample(name) }, deleteLease }
  }

  /** Registers a test whose body is started by the `before` hook. The test itself only awaits the result. */
  function concurrentTest(title: string, kind: StoreKind, run: Run): void {
    const test: Mocha.Test = it(title, async function () {
      requireStore(this, kind)
      const report = await (running.get(test) ?? assert.fail('the test was not started: select it with --grep'))
      if (report) console.log(report.replaceAll(/^/gm, '      '))
    })
    planned.set(test, { kind, run })
  }

  const stagesOf = ({ results }: ReplicaFleet): string[] =>
    process.env['STAGES']
      ? results.map(({ title, outcome, pauseMs }) => `${title}: ${outcome}, lock paused for ${Math.round(pauseMs)} ms`)
      : []

  before(async () => {
    const selected = [...planned].filter(([test, { kind }]) => isSelected(test) && isInstalled(kind))
    const kinds = new Set(selected.map(([, { kind }]) => kind))
    bundle = await Bundle.of([...fleetPrograms, exampleProgram, archiveProgram])
    if (kinds.has('postgres')) postgres = await PostgresServer.create()
    if (kinds.has('kubernetes')) kubernetes = await ApiServer.create()
    for (const [index, [test, { kind, run }]] of selected.entries()) {
      // Staggered starts keep the tests from launching all their first replicas at the same moment.
      const attempt = async (scale: number) => run(await createStore(kind, `test${index}attempt${scale}`))
      // The replicas measure their own stalls.
      const result = sleep(index * 5000).then(() => retryAfterStall(Number.POSITIVE_INFINITY, attempt))
      result.catch(() => {})
      running.set(test, result)
    }
  })

  after(async () => {
    await Promise.allSettled(running.values())
    for (const server of [postgres, kubernetes]) await server?.[Symbol.asyncDispose]()
    bundle?.[Symbol.dispose]()
  })

  for (const [title, kind, features, byDefault] of variants)
    for (const [faults, scenario] of Object.entries(scenarios).filter(([, run]) => isFull || run === byDefault))
      concurrentTest(`never give a lock two holders during ${faults} (${title})`, kind, async (store) => {
        await using fleet = new ReplicaFleet({ ...store, ...features, bundle, restMs: 600 })
        await scenario(fleet)
        return stagesOf(fleet).join('\n')
      })

  concurrentTest(`lose no data in ${deployCount} surge deploys of three busy replicas`, 'postgres', async (store) => {
    await using fleet = new ReplicaFleet({ ...store, bundle, restMs: 50 })
    await surgeDeploys(fleet, deployCount)
    const pauseMs = Math.max(...fleet.results.slice(1).map((result) => result.pauseMs))
    return [...stagesOf(fleet), `the longest lock pause was ${Math.round(pauseMs)} ms`].join('\n')
  })

  if (isFull)
    concurrentTest(`keep their data when all pods of ${archiveProgram} stop`, 'kubernetes', async ({ store }) => {
      await runArchiveExample(bundle, store)
      return undefined
    })

  // deployment.test.ts runs the Kubernetes example.
  concurrentTest(`keep their data in a rolling update of ${exampleProgram}`, 'postgres', async ({ store }) => {
    await runExample(bundle, store)
    return undefined
  })
})
