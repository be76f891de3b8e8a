/**
 * Runs the example Deployment against a real API server, scheduler and controller manager, with a stand-in for the
 * kubelets (deployment/). It runs only with `CI_FULL=1`, and needs an idle Linux machine: pauses and lost sessions are
 * not judged in a step during which the machine stalls a pod. `--grep` selects scenarios, `LANES` sets how many run at
 * once, and `KEEP=1` keeps the logs.
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { Bundle } from '../../support/bundle.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { exampleManifest } from './api-server.ts'
import { replaceOnce } from './examples.ts'
import { PostgresServer } from './postgres-server.ts'
import { programPath, requireStore } from './programs.ts'
import { isSelected } from './selection.ts'

const example = 'examples/frameworks/kubernetes-deployment/server.mjs'
const workload = 'test/interop/bootstrap-lease/deployment/workload.mjs'
const load = (name: string) => import(new URL(`deployment/${name}.mjs`, import.meta.url).href)

interface Scenario {
  readonly name: string
  /** Whether the scenario disturbs the control plane, and must therefore run alone. */
  readonly isExclusive?: boolean
  readonly hasArchive?: boolean
}

/**
 * Adds the workload to the bundled example, and returns the directory in which pods start. The pods share one machine,
 * so the example must take its service account and its port from the kubelet.
 */
function buildImage(bundle: Bundle): string {
  const program = bundle.programOf(example)
  const mounted = 'kubernetesLease("orders", { account: process.env.ACCOUNT }), ...(await createArchiveOptions())'
  const source = replaceOnce(readFileSync(program, 'utf8'), 'kubernetesLease("orders")', mounted)
  const start = `import { createArchiveOptions, startWorkload } from ${JSON.stringify(bundle.programOf(workload))}\nstartWorkload(coord, probes)`
  writeFileSync(program, `${replaceOnce(source, 'port: 7400', 'port: Number(process.env.COORD_PORT)')}\n${start}\n`)
  return dirname(program)
}

/** Returns the example's manifest, with the variables that give the pods an archive. */
function addArchive(server: PostgresServer, name: string): string {
  const variables = Object.entries({ ARCHIVE_URL: server.url(), ARCHIVE_NAME: name })
  const entries = variables.map(([key, value]) => `- { name: ${key}, value: '${value}' }\n            `)
  return replaceOnce(exampleManifest, '- name: POD_IP', `${entries.join('')}- name: POD_IP`)
}

const names = [
  'rollouts',
  'deletions',
  'scaling',
  'evictions',
  'broken-versions',
  'no-close',
  'archive-stops',
  'archive-crashes',
  'api-server',
]

describe('the example Deployment, with real Kubernetes controllers', function () {
  this.timeout(3_600_000)
  const tests = new Map<string, Mocha.Test>()
  const results = new Map<string, Promise<{ readonly lines: string[]; readonly failures: string[] }>>()
  const cleanups: (() => unknown)[] = []

  before(async function () {
    if (!process.env['CI_FULL']) this.skip()
    requireStore(this, 'kubernetes')
    const [{ startCluster }, { startKubelet }, { runScenario }, module] = await Promise.all(
      ['cluster', 'kubelet', 'service', 'scenarios'].map(load),
    )
    const scenarios: readonly Scenario[] = module.scenarios
    assert.deepEqual(
      scenarios.map(({ name }) => name),
      names,
    )
    const folder = new TempFolder()
    if (process.env['KEEP']) console.log(`      logs and journals: ${folder.path}`)
    else cleanups.push(() => folder[Symbol.dispose]())
    const bundle = await Bundle.of([example, workload])
    cleanups.push(() => bundle[Symbol.dispose]())
    const cluster = await startCluster(folder.at('cluster'), dirname(programPath('kubernetes', 'kubectl')))
    cleanups.push(cluster.stop)
    const directory = folder.at('pods')
    const kubelet = await startKubelet(cluster, { directory, image: buildImage(bundle) })
    cleanups.push(kubelet.stop)
    const lanes: Promise<unknown>[] = Array.from({ length: Number(process.env['LANES'] ?? 3) }, async () => {})
    const selected = scenarios.filter(({ name }) => isSelected(tests.get(name) as Mocha.Test))
    const postgres = selected.some(({ hasArchive }) => hasArchive) ? await PostgresServer.create() : undefined
    cleanups.unshift(() => postgres?.[Symbol.asyncDispose]())
    for (const [index, scenario] of selected.entries()) {
      const turn = scenario.isExclusive ? Promise.all(lanes) : lanes[index % lanes.length]
      const manifest = postgres && scenario.hasArchive ? addArchive(postgres, scenario.name) : exampleManifest
      const rig = { cluster, kubelet, directory, manifest }
      const result = Promise.resolve(turn).then(() => runScenario(rig, scenario))
      lanes[index % lanes.length] = result.catch(() => {})
      results.set(scenario.name, result)
    }
  })

  after(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup()
  })

  for (const name of names) {
    const test = it(`costs no more than the guide says: ${name}`, async () => {
      const { lines, failures } = await (results.get(name) ?? assert.fail('select the scenario with --grep'))
      for (const line of lines) console.log(`      ${line}`)
      assert.deepEqual(failures, [])
    })
    tests.set(name, test)
  }
})

describe('the lock checker of the Deployment test', () => {
  it('detects a process that still holds a lock after the next process has acquired it', async () => {
    const { violationsOf } = await load('service')
    const events = ['a1', 'b2', 'a1'].map(([by, token], at) => ({ by, token, at }))
    assert.equal(violationsOf(events).length, 1)
  })
})
