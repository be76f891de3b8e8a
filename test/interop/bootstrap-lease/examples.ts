/** Runs the examples that use PostgreSQL as real processes, with the default `replaceAfterMs`. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../integration/sockets/fixture.ts'
import type { Bundle } from '../../support/bundle.ts'
import { Children, isRunning, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { PostgresServer } from './postgres-server.ts'
import { patienceMs, type StoreSettings } from './settings.ts'

export const exampleProgram = 'examples/frameworks/postgres-replicas/server.mjs'
export const archiveProgram = 'examples/frameworks/kubernetes-archive/server.mjs'

interface Instance {
  readonly process: ChildProcess
  readonly output: () => string
  readonly url: string
}

export function replaceOnce(text: string, find: string, replacement: string): string {
  assert.equal(text.split(find).length, 2, `the example must contain ${find} exactly once`)
  return text.replace(find, () => replacement)
}

/** Requests a path until the response is successful, and resolves with the response body. */
function get({ process, output, url }: Instance, path: string): Promise<string> {
  const attempt = async (): Promise<string | undefined> => {
    assert.ok(isRunning(process), `the example has exited: ${output()}`)
    const response = await fetch(`${url}${path}`).catch(() => undefined)
    const body = await response?.text()
    return response?.ok ? body : sleep(250, undefined)
  }
  return until(`${path} succeeds`, attempt, patienceMs)
}

async function terminate({ process, output }: Instance): Promise<void> {
  process.kill('SIGTERM')
  await until('the example exits', () => !isRunning(process), patienceMs)
  assert.equal(process.exitCode, 0, output())
}

/** Starts three instances, replaces all of them, and checks the probes, the visit counter and the exit codes. */
export async function runExample(bundle: Bundle, store: StoreSettings): Promise<void> {
  assert.ok(store.kind === 'postgres')
  const program = bundle.programOf(exampleProgram)
  const source = readFileSync(program, 'utf8')
  // A repeated attempt finds the program already adapted.
  if (!source.includes('MEMBER_PORT'))
    writeFileSync(program, replaceOnce(source, 'port: 7400', 'port: Number(process.env.MEMBER_PORT)'))
  const env = { DATABASE_URL: store.url, PRIVATE_IP: '127.0.0.1', HOST: '127.0.0.1' }
  const probes = ['/live', '/ready']
  await using children = new Children()

  const start = async (): Promise<Instance> => {
    const [port, memberPort] = await freePorts(2)
    const variables = {
      ...env,
      COORD_SECRET: 'a secret that is only for this test',
      PORT: `${port}`,
      MEMBER_PORT: `${memberPort}`,
    }
    const child = children.add(spawn(process.execPath, [program], { env: variables }))
    const instance = { process: child, output: outputOf(child), url: `http://127.0.0.1:${port}` }
    for (const path of probes) assert.match(await get(instance, path), /^(alive|ready)$/m)
    return instance
  }
  let visits = 0
  const visit = async (instance: Instance): Promise<void> => {
    // A failed request may have been counted too, so the counter can skip a number.
    const count = Number(await get(instance, '/'))
    assert.ok(count > visits, `the counter went from ${visits} to ${count}`)
    visits = count
  }

  const old = await Promise.all([start(), start(), start()])
  for (const instance of old) await visit(instance)
  const next: Instance[] = []
  for (const instance of old) {
    next.push(await start())
    await terminate(instance)
  }
  for (const instance of next) await visit(instance)
  await Promise.all(next.map(terminate))
}

/** Runs the only pod of the Deployment with an archive twice, and checks that the visit counter continues. */
export async function runArchiveExample(bundle: Bundle, store: StoreSettings): Promise<void> {
  assert.ok(store.kind === 'kubernetes')
  await using postgres = await PostgresServer.create()
  await using children = new Children()
  const [port, memberPort] = await freePorts(2)
  const original = bundle.programOf(archiveProgram)
  const lease = `kubernetesLease("orders", ${JSON.stringify({ server: store.server, account: store.account })})`
  const source = replaceOnce(readFileSync(original, 'utf8'), 'kubernetesLease("orders")', lease)
  const program = original.replace(/\.mjs$/, '-adapted.mjs')
  writeFileSync(program, replaceOnce(source, 'port: 7400', `port: ${memberPort}`))
  const env = {
    DATABASE_URL: postgres.url(),
    COORD_SECRET: 'a secret that is only for this test',
    POD_IP: '127.0.0.1',
    PORT: `${port}`,
  }

  const visitNewPod = async (): Promise<number> => {
    const child = children.add(spawn(process.execPath, [program], { env }))
    const pod = { process: child, output: outputOf(child), url: `http://127.0.0.1:${port}` }
    await get(pod, '/ready')
    const visits = Number(await get(pod, '/'))
    await terminate(pod)
    return visits
  }
  const [before, after] = [await visitNewPod(), await visitNewPod()]
  assert.ok(after > before, `the counter went from ${before} to ${after}`)
}
