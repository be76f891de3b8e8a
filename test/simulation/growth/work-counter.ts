/** Counts the library's executed functions and blocks with V8's coverage. Unlike time, that count is the same on a busy machine. */
import { Session } from 'node:inspector/promises'

const library = new URL('../../../lib/', import.meta.url).href

export class WorkCounter {
  readonly #inspector = new Session()

  /** Call it before the library runs. Functions that have already run may not be counted. */
  async start(): Promise<void> {
    this.#inspector.connect()
    await this.#inspector.post('Profiler.enable')
    await this.#inspector.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
  }

  stop(): void {
    this.#inspector.disconnect()
  }

  async count(action: () => Promise<unknown>): Promise<number> {
    await this.#inspector.post('Profiler.takePreciseCoverage')
    await action()
    const { result } = await this.#inspector.post('Profiler.takePreciseCoverage')
    return result
      .filter(({ url }) => url.startsWith(library) && !url.startsWith(`${library}testing/`))
      .flatMap(({ functions }) => functions.flatMap(({ ranges }) => ranges))
      .reduce((sum, { count }) => sum + count, 0)
  }
}
