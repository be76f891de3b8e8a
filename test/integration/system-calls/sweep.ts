/** Builds the shim and the programs, and runs lives in child processes. */
import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync, realpathSync, writeFileSync } from 'node:fs'
import { Bundle } from '../../support/bundle.ts'
import { bundledThresholds } from '../../support/thresholds/bundled.ts'
import { smallStores } from '../../support/thresholds/table.ts'
import { controlBytes, type Fault, type Site, sitesOf } from './faults.ts'
import type { Programs } from './life.ts'
import type { ScenarioName } from './scenarios.ts'

export interface Job {
  readonly scenario: ScenarioName
  /** `null` stands for a life without a fault. */
  readonly faults: readonly (Fault | null)[]
  readonly lanes: number
  readonly programs: Programs
}

export interface Outcome {
  /** The number of calls that were made to fail. */
  readonly hits: number
  readonly calls: number
  readonly problems: readonly string[]
  readonly notes: readonly string[]
}

/** A life reports when it begins, and again with its outcome. */
export interface Report {
  readonly index: number
  readonly outcome?: Outcome
}

const here = 'test/integration/system-calls'
const sources = { worker: `${here}/worker.ts`, cli: 'adapters/cli/main.ts', library: 'lib/index.ts' }
const livesPerProcess = 60

export class Sweep implements Disposable {
  readonly #bundle: Bundle
  readonly #root: string

  private constructor(bundle: Bundle) {
    this.#bundle = bundle
    this.#root = realpathSync(bundle.folder)
    execFileSync('cc', ['-O1', '-shared', '-fPIC', '-o', `${this.#root}/shim.so`, `${here}/shim.c`, '-ldl'])
    writeFileSync(`${this.#root}/control`, Buffer.alloc(controlBytes))
  }

  static async build(): Promise<Sweep> {
    return new Sweep(await Bundle.of(Object.values(sources), undefined, [bundledThresholds(smallStores)]))
  }

  /** Runs a life without a fault, and returns the calls that it made. */
  survey(scenario: ScenarioName): { sites: Site[]; calls: number } {
    const [{ problems, notes, calls }] = this.run(scenario, [null]) as [Outcome]
    assert.deepEqual(problems, [], `the life fails without a fault:\n${notes.join('\n')}`)
    return { sites: sitesOf(readFileSync(`${this.#root}/trace-0`, 'utf8')), calls }
  }

  /** Returns an outcome for each fault. */
  run(scenario: ScenarioName, faults: Job['faults']): Outcome[] {
    const programs = { cli: this.#bundle.programOf(sources.cli), library: this.#bundle.programOf(sources.library) }
    // A process has only one temporary directory.
    const lanes = scenario === 'cli-running' ? 1 : 4
    const outcomes: Outcome[] = []
    while (outcomes.length < faults.length) {
      const next = faults.slice(outcomes.length, outcomes.length + livesPerProcess)
      outcomes.push(...this.#runProcess({ scenario, faults: next, lanes, programs }))
    }
    return outcomes
  }

  /** Returns the outcomes of the lives that have begun. */
  #runProcess(job: Job): Outcome[] {
    const root = this.#root
    writeFileSync(`${root}/job`, JSON.stringify(job))
    writeFileSync(`${root}/reports`, '')
    const shim = { LD_PRELOAD: `${root}/shim.so`, FAULTS_ROOT: root, FAULTS_SKIP_SYNCS: '1', UV_USE_IO_URING: '0' }
    const { stderr, signal, status } = spawnSync(process.execPath, [this.#bundle.programOf(sources.worker)], {
      cwd: root,
      env: { ...process.env, ...shim, TMPDIR: root },
      encoding: 'utf8',
      timeout: 900_000,
      killSignal: 'SIGKILL',
    })
    const died: Outcome = { hits: 1, calls: 0, problems: ['died'], notes: [`${signal ?? status} ${stderr}`] }
    const outcomes: Outcome[] = []
    for (const line of readFileSync(`${root}/reports`, 'utf8').split('\n').filter(Boolean)) {
      const { index, outcome = died }: Report = JSON.parse(line)
      outcomes[index] = outcome
    }
    assert.ok(outcomes.length > 0, stderr)
    return outcomes
  }

  [Symbol.dispose](): void {
    this.#bundle[Symbol.dispose]()
  }
}
