/** Liveness probes for simulated processes that share a machine and can therefore detect each other's exit. */
import type { LivenessProbe, LivenessState } from '../runtime/liveness/liveness-probe.ts'
import type { VirtualProcess } from './process.ts'

/** A simulated machine that tracks every process started on it, including processes that have exited. */
export class VirtualHost {
  readonly #processes: VirtualProcess[] = []

  /** Registers `process` and returns the probe with which it observes the machine's other processes. */
  livenessProbeFor(process: VirtualProcess): LivenessProbe {
    this.#processes.push(process)
    const name = `${this.#processes.length}`
    return {
      own: (crashDelayMs) => `${name}:${crashDelayMs}`,
      leave: () => {},
      crashDelayMsOf: (incarnation) => Number(incarnation.split(':')[1]),
      watch: (incarnation, found) => this.#watch(process, this.#processes[Number.parseInt(incarnation, 10) - 1], found),
    }
  }

  #watch(observer: VirtualProcess, observed: VirtualProcess | undefined, found: (state: LivenessState) => void) {
    let isWatching = true
    const notify = (state: LivenessState): void => {
      observer.clock.defer(() => {
        if (isWatching) found(state)
      })
    }
    if (observed === undefined) notify('unseen')
    else if (observed.isDead) notify('dead')
    else {
      notify('alive')
      observed.onDeath(() => notify('dead'))
    }
    return (): void => {
      isWatching = false
    }
  }
}
