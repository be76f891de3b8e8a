/** Two processes of an application, which rolling deploys replace on the virtual clock. */
import type { Coord } from '../../../lib/index.ts'
import type { TestEnsemble } from '../../../lib/testing/index.ts'

export interface Process {
  readonly coord: Coord<unknown>
  /** The application's version, from 0. */
  readonly version: number
}

export interface Fleet {
  readonly ensemble: TestEnsemble<1, unknown>
  /** The client of the only voter, which has no credentials and runs no version of the application. */
  readonly admin: Coord<unknown>
  /** The running processes, by ascending version. */
  readonly processes: Process[]
  readonly log: unknown[]
}

export interface Change {
  /** @defaultValue 1 */
  readonly deploys?: number
  start?(process: Process, fleet: Fleet): unknown
  beforeDeploy?(from: number, to: number, fleet: Fleet): unknown
  observe(fleet: Fleet): unknown
  /** The manual's remedy after the rollback. It adds a final observation. */
  cleanUp?(fleet: Fleet): unknown
}

/**
 * Deploys each version, and then rolls each deploy back. Observes the fleet at the start and after each replaced process,
 * so a single deploy has five observations: old, mixed, new, mixed and rolled back.
 */
export async function deployAndRollBack(ensemble: TestEnsemble<1, unknown>, change: Change): Promise<string[]> {
  const fleet: Fleet = { ensemble, admin: ensemble.coords[0], processes: [], log: [] }
  const { processes } = fleet
  const observations: string[] = []
  const settle = (result: unknown): Promise<unknown> => ensemble.until(Promise.resolve(result))
  async function start(version: number): Promise<void> {
    const process = { coord: await ensemble.until(ensemble.join({ role: 'observer' })), version }
    await settle(change.start?.(process, fleet))
    processes.push(process)
    processes.sort((a, b) => a.version - b.version)
  }
  async function observe(): Promise<void> {
    await ensemble.advance(1000)
    observations.push(String(await settle(change.observe(fleet))))
  }
  async function deploy(from: number, to: number): Promise<void> {
    await settle(change.beforeDeploy?.(from, to, fleet))
    for (const old of processes.slice()) {
      await start(to)
      processes.splice(processes.indexOf(old), 1)
      await settle(old.coord.close())
      await observe()
    }
  }
  await start(0)
  await start(0)
  await observe()
  const { deploys = 1 } = change
  for (let version = 0; version < deploys; version += 1) await deploy(version, version + 1)
  for (let version = deploys; version > 0; version -= 1) await deploy(version, version - 1)
  if (change.cleanUp !== undefined) {
    await settle(change.cleanUp(fleet))
    await observe()
  }
  return observations
}
