/** Measures what the archive costs: CPU time per write, and the time, memory and stalls of a restore and a snapshot. */
import { PostgresServer } from '../../test/interop/bootstrap-lease/postgres-server.ts'
import { isInstalled } from '../../test/interop/bootstrap-lease/programs.ts'
import { reportSkip } from '../../test/support/requirements.ts'
import type { Sample } from '../contenders/contender.ts'
import { merged } from '../contenders/embedded.ts'
import { NodeProcess } from '../contenders/node-load.ts'
import { until, watched } from '../processes.ts'
import { ratios } from '../statistics.ts'
import { transposed } from '../windows.ts'
import type { Row, Settings, Workload } from '../workload.ts'
import { inTurn, type Performer, warmUpInTurn } from './in-turn.ts'

const program = new URL('../contenders/archive-load.mjs', import.meta.url)
/** The record of a closed ensemble, which lets the first replica start without waiting. */
const closed = '{"format":1,"cluster":"old","epoch":1,"addresses":[],"replaceAfterMs":30000,"isClosed":true}'
const outstandingPerReplica = 32

export class Replicas implements AsyncDisposable {
  readonly #server: PostgresServer
  readonly #processes: NodeProcess[] = []

  constructor(server: PostgresServer) {
    this.#server = server
  }

  async createLease(name: string): Promise<void> {
    await this.#server.query(
      `create table if not exists coord_bootstrap_leases (name text primary key, record text not null);
      insert into coord_bootstrap_leases values ('${name}', '${closed}')`,
    )
  }

  async join(
    name: string,
    hasArchive: boolean,
    build?: string,
  ): Promise<{ replica: NodeProcess; seconds: number; peakMiB: number }> {
    const replica = new NodeProcess(program, ['--expose-gc'])
    this.#processes.push(replica)
    const options = { url: this.#server.url(), name, hasArchive, build }
    return { replica, ...(await replica.ask<{ seconds: number; peakMiB: number }>('join', options)) }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((replica) => replica.kill()))
  }
}

async function measureWrites(server: PostgresServer, settings: Settings): Promise<readonly Row[]> {
  await using all = new Replicas(server)
  const performers: Performer[] = []
  const writers: ((seconds: number) => Promise<Sample>)[] = []
  for (const hasArchive of [false, true]) {
    const name = hasArchive ? 'with the archive' : 'without the archive'
    settings.progress(`archive: starting three replicas ${name}`)
    await all.createLease(name)
    const { replica: first } = await all.join(name, hasArchive)
    const others = await Promise.all([all.join(name, hasArchive), all.join(name, hasArchive)])
    const replicas = [first, ...others.map(({ replica }) => replica)]
    await until('three voters', async () => (await first.ask('countVoters')) === 3)
    await first.ask('createKeys')
    const write = async (seconds: number): Promise<Sample> => {
      const load = { outstanding: outstandingPerReplica, seconds, hasArchive }
      return merged(await Promise.all(replicas.map((replica) => replica.ask<Sample>('write', load))))
    }
    writers.push(write)
    performers.push({ name, pids: replicas.map(({ pid }) => pid), perform: () => write(settings.seconds) })
  }
  await warmUpInTurn(writers, settings.warmUpSeconds, (write, seconds) => write(seconds))
  const [plain, archived] = (await inTurn('writes of 100 bytes, three replicas', performers, settings)) as [Row, Row]
  const rateOf = ({ figures }: Row): readonly number[] => figures['ops per CPU-s'] ?? []
  const added = ratios(rateOf(plain), rateOf(archived)).map((ratio) => 100 * (ratio - 1))
  return [plain, { ...archived, figures: { ...archived.figures, 'added CPU time per write %': added } }]
}

/** Each run closes the only replica, restores its tree in a new process, and waits for that ensemble's first snapshot. */
async function measureRestores(server: PostgresServer, { smoke, starts, progress }: Settings): Promise<Row> {
  await using all = new Replicas(server)
  const [nodes, bytes] = [smoke ? 2000 : 200_000, 1000]
  const setting = `a tree of ${(nodes * bytes) / 1e6} MB in ${nodes.toLocaleString('en')} nodes`
  progress(`archive: writing ${setting}`)
  await all.createLease('tree')
  let { replica } = await all.join('tree', true)
  await replica.ask('fill', { nodes, bytes })
  const [count, servingMiB] = [await replica.ask('countNodes'), await replica.ask<number>('measureMemory')]
  const runs: Record<string, number>[] = []
  for (let run = 1; run <= starts; run += 1) {
    progress(`archive: restore ${run} of ${starts}`)
    await replica.ask('close')
    await replica.kill()
    const restored = await all.join('tree', true)
    replica = restored.replica
    const snapshot = await replica.ask<{ blockedMs: number; peakMiB: number }>('awaitSnapshot')
    if ((await replica.ask('countNodes')) !== count) throw new Error('the restored tree is incomplete')
    runs.push({
      'restore s': restored.seconds,
      'serving MiB': servingMiB,
      'peak of the restore ÷ serving': restored.peakMiB / servingMiB,
      'peak with the first snapshot ÷ serving': snapshot.peakMiB / servingMiB,
      'restored, after GC MiB': await replica.ask<number>('measureMemory'),
      'longest block of the snapshot ms': snapshot.blockedMs,
    })
  }
  return { setting, contender: 'with the archive', figures: transposed(runs) }
}

export const archive: Workload = {
  what: "Replicas with a bootstrap lease, with and without an archive in PostgreSQL. CPU time is the replicas' own.",
  async run(settings) {
    if (!isInstalled('postgres')) {
      reportSkip('the archive needs PostgreSQL: apt-get install -y postgresql')
      return []
    }
    await using server = await PostgresServer.create()
    watched(server.process)
    return [...(await measureWrites(server, settings)), await measureRestores(server, settings)]
  },
}
