import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { until } from '../../integration/sockets/fixture.ts'
import { outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import { textOf } from './pages.ts'

/** A program of the documentation, with free ports instead of 7401, 7402 and so on. */
export interface TogetherProgram {
  readonly code: string
  /** One port per process. */
  readonly ports: readonly number[]
}

export interface ReadmeProgram {
  readonly code: string
  readonly processes: number
  /** What a single-process program prints, taken from the comments after its `console.log` calls. */
  readonly output: string
}

/** The lines that a documentation example says it prints. */
export const documentedOutput = (code: string): string[] =>
  [...code.matchAll(/^\s*console\.log\(.*\) \/\/ (.+)$/gm)].map(([, line = '']) => line)

/** The README's programs, in order. */
export const readmePrograms: readonly ReadmeProgram[] = [
  ...textOf('README.md').matchAll(/^```js runnable(?: processes=(?<processes>\d))?\n(?<code>.*?)^```$/gms),
].map(({ groups: { code = '', processes = '1' } = {} }) => ({
  code,
  processes: Number(processes),
  output: `${documentedOutput(code).join('\n')}\n`,
}))

/** Removes the warning that a correct program prints if a busy machine takes 3 s to open its store. Others remain. */
export const withoutSlowJoinWarning = (output: string): string =>
  output.replaceAll(/^\(node:\d+\) \[COORD_WARN_STILL_WAITING\] .*\n(?:\(Use `\w+ --trace-warnings .*\n)?/gm, '')

/** The variables that make `folder` the home directory, in which the README's programs keep their data. */
export const homeAt = (folder: string): Record<string, string> => ({ HOME: folder, USERPROFILE: folder })

export const addressAt = (port: number): string => `ws://127.0.0.1:${port}`

/** The variables that the README sets on every machine. */
export const ensembleAt = (ports: readonly number[]): Record<string, string> => ({
  COORD_PEERS: ports.map(addressAt).join(),
  COORD_SECRET: 'a secret that is only for this test',
})

export async function withFreePorts(code: string, processes: number): Promise<TogetherProgram> {
  const ports = await freePorts(processes)
  return { code: code.replaceAll(/\b740([1-9])\b/g, (port, index) => `${ports[index - 1] ?? port}`), ports }
}

/**
 * Runs the README's singleton job in several processes of an ensemble, as `node PROGRAM NAME ADDRESS`. Checks that all
 * processes join, exactly one is sending emails, and another takes over when the sender is killed. A process identifies
 * itself by its name or pid.
 */
export async function runTogether(
  { code: program, ports }: TogetherProgram,
  start: (args: readonly string[], env: Record<string, string>) => ChildProcess,
): Promise<void> {
  using folder = new TempFolder()
  const said: string[] = []
  const members = new Map(
    ports.map((port, index) => {
      const NAME = `member-${index + 1}`
      const member = start([NAME, addressAt(port)], {
        NAME,
        ...homeAt(folder.path),
        ...ensembleAt(ports),
      })
      member.stdout?.on('data', (data) => said.push(...`${data}`.trim().split('\n')))
      return [program.includes('process.pid') ? `${member.pid}` : NAME, { member, end: ended(member) }] as const
    }),
  )
  /** The name of the process that sends the next mail. */
  const sender = async (): Promise<string> => {
    const seen = said.length
    const isSending = (line: string): boolean => line.endsWith(' is sending emails')
    return until('a process sends', () => said.slice(seen).find(isSending)?.split(' ', 1)[0], 40_000)
  }
  const first = await sender()
  const joinedCount = (): number => said.filter((line) => line.endsWith(' has joined')).length
  await until('all processes have joined', () => joinedCount() === ports.length)
  members.get(first)?.member.kill('SIGKILL')
  await members.get(first)?.end
  members.delete(first)
  const second = await sender()
  assert.notEqual(second, first)
  assert.equal(await sender(), second, 'one process has the job')
  for (const { member } of members.values()) member.kill('SIGTERM')
  for (const { end } of members.values()) {
    const { code, output } = await end
    // Windows ends a process without running its signal handlers.
    assert.equal(code, program.includes('SIGTERM') && process.platform !== 'win32' ? 0 : 'SIGTERM', output)
  }
}

/** Waits for a process to exit, and returns its exit code and complete output. */
export async function ended(child: ChildProcess): Promise<{ code: unknown; output: string }> {
  const output = outputOf(child)
  const [code, signal] = await once(child, 'close')
  return { code: code ?? signal, output: output() }
}
