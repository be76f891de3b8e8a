/** Supervises the worker process. A seed that does not finish is an error, never a kill: a slow machine proves nothing. */
import { fork } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import type { Failure } from '../core/failure.ts'
import { Copy } from './copy.ts'
import type { Mutant } from './mutant.ts'
import type { Job, Report } from './worker.ts'

export interface Kill extends Failure {
  readonly seed: number
}

export interface Outcome {
  readonly kills: readonly Kill[]
  /** How many seeds ran. */
  readonly seeds: number
}

const hangMs = 300_000

export class Bench {
  readonly #copy = new Copy()

  /** Runs a job to completion. A bench runs one job at a time, each in a new process. */
  run(mutant: Mutant, options: Omit<Job, 'id' | 'folder'>): Promise<Outcome> {
    this.#copy.apply(mutant)
    const job: Job = { ...options, id: mutant.id, folder: this.#copy.folder }
    return new Promise((resolve, reject) => {
      const child = fork(fileURLToPath(new URL('worker.ts', import.meta.url)), { execArgv: ['--import', 'tsx'] })
      const kills: Kill[] = []
      let seeds = 0
      let timer: NodeJS.Timeout
      const finish = (end: () => void): void => {
        clearTimeout(timer)
        child.off('message', onReport)
        child.off('exit', onExit)
        child.kill('SIGKILL')
        end()
      }
      const onHang = (): void => {
        finish(() => reject(new Error(`${job.id}: seed ${job.seeds[seeds]} did not finish within ${hangMs} ms`)))
      }
      const onExit = (): void => finish(() => reject(new Error(`the worker of ${job.id} ended`)))
      const onReport = (report: Report): void => {
        clearTimeout(timer)
        if (report.type === 'done') {
          finish(() => resolve({ kills, seeds }))
          return
        }
        timer = setTimeout(onHang, hangMs)
        seeds += 1
        if (report.failure !== undefined) kills.push({ ...report.failure, seed: report.seed })
      }
      timer = setTimeout(onHang, hangMs)
      child.on('message', onReport)
      child.on('exit', onExit)
      child.send(job)
    })
  }

  close(): void {
    this.#copy.remove()
  }
}
