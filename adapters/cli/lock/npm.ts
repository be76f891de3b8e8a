/**
 * Detects termination signals when `lock` runs under `npx` or an npm script. npm forwards a signal only to its shell,
 * which exits without passing it on. The exit of that shell is therefore treated as SIGTERM. Otherwise, the
 * command would keep running, and keep its lock, after its supervisor has stopped it.
 */
import { readFileSync } from 'node:fs'
import { clearInterval, setInterval } from '../../../lib/system/ambient.ts'
import { afterPendingSignals } from './group-signals.ts'

const pollIntervalMs = 100

export class NpmShell {
  readonly #isParent: boolean
  #timer: NodeJS.Timeout | undefined

  constructor(environment: NodeJS.ProcessEnv) {
    this.#isParent = /\bembedded-coord\b/.test(environment['npm_lifecycle_script'] ?? '')
  }

  /**
   * A warning for the user if npm is PID 1 of a container, or undefined otherwise. When PID 1 exits, the kernel kills
   * all other processes without a graceful shutdown.
   */
  get remedy(): string | undefined {
    if (!this.#isParent || !isFirstProcess()) return undefined
    return 'npm is PID 1 of this container and does not forward signals, so `docker stop` will kill the command without warning. Start node_modules/.bin/embedded-coord without npm or npx'
  }

  onEnd(callback: () => void): void {
    if (!this.#isParent) return
    const parent = process.ppid
    this.#timer = setInterval(() => {
      if (process.ppid === parent) return
      clearInterval(this.#timer)
      // The signal that ended the shell may have reached this process too. Its handler then calls `stop`.
      afterPendingSignals(() => {
        if (this.#timer !== undefined) callback()
      })
    }, pollIntervalMs)
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#timer = undefined
  }
}

function isFirstProcess(): boolean {
  try {
    return /^np[mx]\b/.test(readFileSync('/proc/1/cmdline', 'utf8'))
  } catch {
    return false
  }
}
