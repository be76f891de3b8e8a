import { queueMicrotask } from './ambient.ts'

/**
 * Calls an application callback without letting it interrupt the library. If the callback throws, the error is rethrown
 * in a microtask, where Node.js reports it as an uncaught exception.
 */
export function callListener<A extends readonly unknown[]>(listener: (...args: A) => void, ...args: A): void {
  try {
    listener(...args)
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}
