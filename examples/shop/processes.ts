/** Keeps the shop's processes running, as systemd or PM2 would. An elected process starts any that are missing. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Coord } from 'embedded-coord'

/** Keeps `count` processes running until `stopping` aborts. Resolves to a function that returns their pids. */
export async function keepProcesses(
  coord: Coord<unknown>,
  count: number,
  stopping: AbortSignal,
): Promise<() => readonly number[]> {
  const group = await coord.namespace<number>('/').group('/processes').join(process.pid)
  const pids = (): readonly number[] => group.members.flatMap(({ data }) => data ?? [])
  const start = async (signal: AbortSignal): Promise<void> => {
    const child = spawn(process.execPath, [...process.execArgv, ...process.argv.slice(1)], { stdio: 'inherit' })
    const exited = once(child, 'exit', { signal })
    // Wait for this particular child, because other processes may join meanwhile.
    while (child.exitCode === null && child.signalCode === null && !pids().includes(child.pid ?? 0))
      await Promise.race([once(group, 'joined', { signal }), exited])
  }
  coord.singleton('keeper', async ({ signal }) => {
    try {
      while (!signal.aborted) {
        if (group.size >= count) await once(group, 'left', { signal })
        // Wait briefly: during a full shutdown, this process is about to be stopped as well.
        await sleep(1000, undefined, { signal })
        if (group.size < count && !stopping.aborted) await start(signal)
      }
    } catch (error) {
      if (!signal.aborted) throw error
    }
  })
  return pids
}
