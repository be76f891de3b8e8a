/**
 * This demo runs the README's mailer twice, kills the process that is sending emails, and shows the other
 * process taking over. The output is live, and the exit code is 0 only if every expected line appears. `--svg FILE`
 * also saves the run as an animation.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { animationOf, type ShownLine } from './animation.ts'

const program = 'mailer.mjs'
/** Stands in for the home directory, so that the demo leaves nothing behind. */
const directory = join(import.meta.dirname, 'coord')
/** The timeout of one step. A step normally takes a second; the margin is for busy machines. */
const timeoutMs = 60_000

const began = performance.now()
const shown: ShownLine[] = []
const processes: ChildProcess[] = []
let onLine: (line: string) => void = () => {}

function show(text: string): void {
  const atMs = performance.now() - began
  shown.push({ atMs, text })
  console.log(`${(atMs / 1000).toFixed(1).padStart(5)} s  ${text}`)
}

/** Resolves when a process prints the expected line. */
function line(expected: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const late = setTimeout(
      () => reject(new Error(`"${expected}" was not printed within ${timeoutMs / 1000} s`)),
      timeoutMs,
    )
    onLine = (text) => {
      if (text !== expected) return
      clearTimeout(late)
      resolve()
    }
  })
}

async function start(): Promise<number> {
  show(`$ node ${program} &`)
  const child = spawn(process.execPath, [program], {
    cwd: import.meta.dirname,
    env: { ...process.env, HOME: directory, USERPROFILE: directory },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  processes.push(child)
  createInterface({ input: child.stdout }).on('line', (text) => {
    show(text)
    onLine(text)
  })
  await line(`${child.pid} has joined`)
  return child.pid as number
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const ended = once(child, 'exit')
  child.kill('SIGKILL')
  await ended
}

try {
  mkdirSync(directory, { recursive: true })
  const first = await start()
  await line(`${first} is sending emails`)
  const second = await start()
  await line(`${first} is sending emails`)
  show(`$ kill -9 ${first}`)
  const killed = performance.now()
  await end(processes[0] as ChildProcess)
  await line(`${second} is sending emails`)
  const afterS = ((performance.now() - killed) / 1000).toFixed(1)
  await line(`${second} is sending emails`)
  console.log(`\nThe second process took over after ${afterS} s, without a server, a port or a list of addresses.`)
  console.log(
    `The program is ${join('examples', 'take-over', program)}. For three members on three ports, run: npx tsx examples/fleet/run.ts`,
  )
  const file = process.argv[process.argv.indexOf('--svg') + 1]
  if (process.argv.includes('--svg') && file !== undefined) writeFileSync(file, animationOf(shown))
} catch (error) {
  console.error(error instanceof Error ? error.message : error)
  process.exitCode = 1
} finally {
  for (const child of processes) await end(child)
  rmSync(directory, { recursive: true, force: true })
}
