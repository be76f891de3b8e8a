/**
 * Measures many waiters, subscriptions, views and queues on the built package. Each case runs in its own process.
 *
 *     npm run build && node benchmarks/width/run.mjs [--count N] [CASE ...]
 */
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { cases } from './cases.mjs'

const options = { count: { type: 'string' }, child: { type: 'boolean' } }
const { values, positionals } = parseArgs({ options, allowPositionals: true })
if (values.child) {
  await cases[positionals[0]].run(Number(values.count))
  process.exit()
}
for (const name of positionals.length > 0 ? positionals : Object.keys(cases)) {
  if (!Object.hasOwn(cases, name)) throw new Error(`unknown case ${name}: use ${Object.keys(cases).join(', ')}`)
  const { count, heapMiB } = { ...cases[name], ...values }
  console.log(`${name}: ${count}, with a heap limit of ${heapMiB} MiB`)
  const flags = [...process.execArgv, '--no-warnings', '--expose-gc', `--max-old-space-size=${heapMiB}`]
  const command = [...flags, fileURLToPath(import.meta.url), '--child', `--count=${count}`, name]
  const { status, signal } = spawnSync(process.execPath, command, { stdio: 'inherit', timeout: 300_000 })
  if (status === 0) continue
  console.log(`  failed with ${signal ?? status}`)
  process.exitCode = 1
}
