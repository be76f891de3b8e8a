/** The production liveness probe. It identifies a process run by the string `<incarnation>:<crashDelayMs>`. */

import type { Clock } from '../../ports/clock.ts'
import { commonFolder, hasOneProcessTable } from '../../system/platform.ts'
import {
  countIncarnationUsers,
  incarnationOfProcess,
  livenessDirectory,
  socketsOf,
  supportsLivenessSockets,
} from './incarnation.ts'
import { livenessFileOf, pidFilesIn, watchLivenessFile } from './liveness-file.ts'
import type { LivenessProbe, LivenessState } from './liveness-probe.ts'
import { startSweeping } from './liveness-sweep.ts'
import { socketFilesIn } from './socket-probe.ts'
import { watchLivenessSockets } from './socket-watch.ts'

/** Whether this process has started sweeping the files of dead processes. */
let isSweeping = false

export class SystemLivenessProbe implements LivenessProbe {
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  own(crashDelayMs: number): string | undefined {
    const incarnation = incarnationOfProcess()
    if (incarnation === undefined) return undefined
    countIncarnationUsers(1)
    if (!isSweeping) startSweeping(hasOneProcessTable() ? pidFilesIn(commonFolder()) : socketFilesIn(livenessDirectory))
    isSweeping = true
    return `${incarnation}:${crashDelayMs}`
  }

  leave(): void {
    countIncarnationUsers(-1)
  }

  crashDelayMsOf(incarnation: string): number {
    return Number(partsOf(incarnation).crashDelayMs)
  }

  watch(text: string, found: (state: LivenessState) => void): () => void {
    const { incarnation } = partsOf(text)
    const file = hasOneProcessTable() ? livenessFileOf(incarnation, commonFolder()) : undefined
    if (file !== undefined) return watchLivenessFile(file, this.#clock, found)
    const sockets = supportsLivenessSockets(livenessDirectory) ? socketsOf(incarnation, livenessDirectory) : undefined
    if (sockets !== undefined && incarnation !== incarnationOfProcess())
      return watchLivenessSockets(sockets, this.#clock, found)
    const timer = this.#clock.setTimer(0, () => found(sockets === undefined ? 'unseen' : 'alive'))
    return () => timer.cancel()
  }
}

function partsOf(text: string): { readonly incarnation: string; readonly crashDelayMs: string } {
  const { incarnation = '', crashDelayMs = '' } =
    /^(?<incarnation>.*):(?<crashDelayMs>\d{1,10})$/.exec(text)?.groups ?? {}
  return { incarnation, crashDelayMs }
}
