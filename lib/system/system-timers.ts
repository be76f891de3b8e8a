import { clearTimeout, setImmediate, setTimeout } from './ambient.ts'
import type { Timers } from './sleep.ts'

/** For adapters, which have no `Clock`. */
export const systemTimers: Timers = {
  setTimer: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs)
    return { cancel: () => clearTimeout(timer) }
  },
}

export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))
