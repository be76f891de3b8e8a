/** Runs the PostgreSQL example as real processes, with the default `replaceAfterMs`. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../integration/sockets/fixture.ts'
import type { Bundle } from '../../support/bundle.ts'
import { Children, isRunning, outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { patienceMs, type StoreSettings } from './settings.ts'

export const exampleProgram = 'examples/frameworks/postgres-replicas/server.mjs'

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
    const variables = { ...env, COORD_SECRET: 'for this test only', PORT: `${port}`, MEMBER_PORT: `${memberPort}` }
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
  const terminate = async ({ process, output }: Instance): Promise<void> => {
    process.kill('SIGTERM')
    await until('the example exits', () => !isRunning(process), patienceMs)
    assert.equal(process.exitCode, 0, output())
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
