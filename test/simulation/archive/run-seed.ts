/**
 * Runs whole members with an archive through clean stops, crashes, stalls, partitions, a slow, failing or rolled-back
 * store, a second environment, and a job that crashes its process. The invariants:
 *
 * - Every leader has every write that `durably` confirmed, and after a clean stop every acknowledged write.
 * - No leader has a write of the other environment.
 * - A step of a confirmed job always has the same key, and never runs again once the next step has started.
 * - While single requests fail or hang, and through a rolling deploy, every `durably` call resolves.
 * - If only the leader has lost access to the store, `durably` works again within 30 s.
 * - Once the faults end, the replicas serve, finish every confirmed job, and confirm a new write.
 */
import assert from 'node:assert/strict'
import { CoordError } from '../../../lib/base/errors.ts'
import { clockDriftMax } from '../../../lib/ports/clock-drift.ts'
import { sleep } from '../../../lib/system/sleep.ts'
import { Random } from '../../../lib/testing/random.ts'
import { ArchivedReplicas } from '../../support/archived-replicas.ts'
import type { Replica } from '../../support/replicas.ts'
import type { LeaseCallFault } from '../../support/virtual-lease.ts'

const episodes = 5
const ignore = (): void => {}
const isServing = ({ coord }: Replica): boolean => coord.member.role !== 'looking' && coord.state === 'connected'

class Run {
  readonly #replicas: ArchivedReplicas
  readonly #random: Random
  readonly #trace: ((line: string) => void) | undefined
  readonly #size: number
  readonly #violations: string[] = []
  /** The paths that every later leader must have. */
  readonly #required = new Set<string>()
  readonly #acknowledged: { path: string; cluster: string }[] = []
  readonly #confirmedJobs = new Set<string>()
  readonly #jobs = new Map<string, { key: string; reached: number }>()
  #running: Replica[] = []
  #archiveFault: ((process: string) => LeaseCallFault | undefined) | undefined
  #count = 0
  #poisonRuns = 0
  #isQuiet = false

  constructor(seed: number, replicas: ArchivedReplicas, trace: ((line: string) => void) | undefined) {
    const random = new Random(seed, 'archive faults')
    this.#replicas = replicas
    this.#random = random
    this.#trace = trace
    this.#size = random.pick([1, 2, 3, 3])
    const latency = (ms: number) => ({ requestMs: random.between(0, ms), replyMs: random.between(0, ms) })
    replicas.faultOf = (process) => ({ ...latency(40), ...this.#archiveFault?.(process) })
    replicas.lease.faultOf = () => latency(20)
  }

  async run(): Promise<void> {
    await this.#recover()
    for (let episode = 0; episode <= episodes; episode += 1) {
      await this.#pass(1500)
      // Every seed ends with a fault that tests the availability of `durably`.
      const faults = Object.entries(this.#faults()).filter(
        ([name]) => episode < episodes || /routine|without access/.test(name),
      )
      const [name, fault] = this.#random.pick(faults)
      this.#note(`fault: ${name}`)
      await fault()
      this.#archiveFault = undefined
      await this.#recover()
      assert.deepEqual(this.#violations, [])
    }
    this.#isQuiet = true
    this.#crashAll()
    await this.#recover()
    await this.#replicas.waitFor(() => [...this.#confirmedJobs].every((id) => this.#jobs.get(id)?.reached === 2))
    const { coord } = this.#running[0] as Replica
    await this.#replicas.until(coord.durably(() => this.#write(coord, '/last')))
    this.#required.add('/last')
    this.#crashAll()
    await this.#recover()
    assert.deepEqual(this.#violations, [])
  }

  #faults(): Record<string, () => Promise<void>> {
    const replicas = this.#replicas
    const random = this.#random
    const leader = this.#running.find(({ coord }) => coord.member.role === 'leader') ?? (this.#running[0] as Replica)
    const thenMaybeCrash = async (fault: (process: string) => LeaseCallFault | undefined): Promise<void> => {
      this.#archiveFault = fault
      await this.#pass(5000)
      if (random.chance(0.6)) this.#crashAll()
      await this.#fill()
      await this.#pass(9000)
    }
    return {
      'a clean stop': () => this.#stopCleanly(),
      'a crash of all replicas': async () => this.#crashAll(),
      'a crash of some replicas': async () => replicas.crash(...this.#running.filter(() => random.chance(0.6))),
      'a survivor that is behind the archive': async () => {
        while (this.#running.length < 3) await this.#start()
        await this.#recover()
        const survivor = random.pick(this.#running.filter(({ coord }) => coord.member.role !== 'leader'))
        const heal = replicas.isolate(survivor)
        await replicas.advance(random.between(1000, 4000))
        replicas.crash(...this.#running.filter((replica) => replica !== survivor))
        heal()
      },
      'a crash during the first snapshot': async () => {
        this.#crashAll()
        const { cluster } = replicas.record
        await this.#fill()
        await replicas.waitFor(() => replicas.record.cluster !== cluster)
        await this.#pass(400)
        this.#crashAll()
      },
      'a rolling deploy': async () => {
        for (const old of [...this.#running]) {
          await this.#start()
          await this.#pass(800)
          this.#running = this.#running.filter((replica) => replica !== old)
          await replicas.close(old)
        }
      },
      'routine failures during a rolling deploy': async () => {
        await this.#awaitDurably(60_000)
        const failedAt = new Map<string, number>()
        // Failures in close succession would be an outage.
        this.#archiveFault = (process) => {
          if (replicas.now - (failedAt.get(process) ?? 0) < 500 || !random.chance(0.15)) return undefined
          failedAt.set(process, replicas.now)
          return { failure: random.pick(['rejected', 'dropped']) }
        }
        for (const old of [...this.#running]) {
          await this.#start()
          await this.#recover()
          const calls: Promise<unknown>[] = []
          for (let count = 0; count < 15; count += 1) {
            await this.#pass(200)
            const call = this.#confirm(count === 14 ? old : random.pick(this.#running))
            calls.push(call.catch((error: unknown) => this.#violations.push(`durably rejected: ${String(error)}`)))
          }
          this.#running = this.#running.filter((replica) => replica !== old)
          await replicas.until(Promise.all([old.coord.close({ timeoutMs: 10_000 }), ...calls]))
        }
      },
      'a leader without access to the store': async () => {
        if (this.#running.length < 2) await this.#start()
        await this.#awaitDurably(60_000)
        const failure = random.pick(['rejected', 'dropped'] as const)
        const name = this.#running.find(({ coord }) => coord.member.role === 'leader')?.name
        this.#archiveFault = (process) => (process === name ? { failure } : undefined)
        await (random.chance(0.5) ? this.#awaitDurably(30_000) : this.#pass(20_000))
      },
      'an outage of the store': () => thenMaybeCrash(() => ({ failure: random.pick(['rejected', 'dropped']) })),
      'a slow store': () =>
        thenMaybeCrash(() => ({ requestMs: random.between(0, 1200), replyMs: random.between(0, 1200) })),
      'calls that take effect late': () => thenMaybeCrash(() => ({ requestMs: random.between(0, 14_000) })),
      'a leader that is cut off while others replace it': async () => {
        this.#archiveFault = (process) => (process === leader.name ? { requestMs: random.between(0, 2800) } : undefined)
        const heal = replicas.isolate(leader)
        const { faultOf } = replicas.lease
        replicas.lease.faultOf = (process, call) =>
          process === leader.name ? { failure: 'dropped' } : faultOf(process, call)
        replicas.crash(...this.#running.filter((replica) => replica !== leader))
        await this.#start()
        await replicas.advance(random.between(2000, 11_000))
        replicas.lease.faultOf = faultOf
        heal()
      },
      'a rolled-back store, noticed on close': async () => {
        const objects = replicas.objects as Map<string, Uint8Array>
        const backup = random.chance(0.3) ? [] : [...objects]
        await this.#pass(2500)
        objects.clear()
        for (const [name, bytes] of backup) objects.set(name, bytes)
        await this.#pass(1000)
        await this.#stopCleanly()
      },
      'another environment with the same lease and store': async () => {
        await this.#stopCleanly()
        const staging = await replicas.start({ secret: 'staging' })
        void staging.coord.create('/staging', 1).catch(ignore)
        await replicas.advance(8000)
        assert.equal(staging.coord.member.role, 'looking')
        replicas.crash(staging)
      },
      'a job that crashes its process': async () => {
        const jobs = leader.coord.jobs('poison')
        this.#poisonRuns = 0
        let isSettled = false
        const submit = leader.coord.durably(() => jobs.submit(1, { delayMs: 1000 }))
        void submit.catch(ignore).then(() => (isSettled = true))
        // If an upload is slow, the job crashes its submitter before `durably` has settled.
        await replicas.waitFor(() => isSettled || this.#poisonRuns > 0)
        for (let runs = -1; runs !== this.#poisonRuns; ) {
          runs = this.#poisonRuns
          assert.ok(runs <= 4, 'a job with two attempts keeps crashing the replicas')
          await this.#recover()
          await replicas.advance(5000)
        }
      },
    }
  }

  async #confirm({ coord }: Replica): Promise<void> {
    this.#count += 1
    const path = `/w${this.#count}`
    await coord.durably(() => this.#write(coord, path))
    this.#required.add(path)
  }

  /** Requires that every replica confirms a write in time. */
  async #awaitDurably(limitMs: number): Promise<void> {
    const deadline = this.#replicas.now + limitMs
    for (let isAvailable = false; !isAvailable; await this.#replicas.advance(1000)) {
      const results = await this.#replicas.until(Promise.allSettled(this.#running.map((one) => this.#confirm(one))))
      isAvailable = results.every(({ status }) => status === 'fulfilled')
      assert.ok(this.#replicas.now <= deadline, `durably is unavailable for more than ${limitMs} ms`)
    }
  }

  async #stopCleanly(): Promise<void> {
    await this.#recover()
    const { clusterId } = (this.#running[0] as Replica).coord.member
    const closing = []
    for (const { coord } of this.#running.splice(0)) {
      // The other writers keep the archive current, so only a write just before the close depends on the final upload.
      this.#count += 1
      closing.push(
        this.#write(coord, `/w${this.#count}`)
          .catch(ignore)
          .then(() => coord.close()),
      )
      if (this.#random.chance(0.6)) await this.#pass(400)
    }
    await this.#replicas.until(Promise.all(closing))
    for (const { path, cluster } of this.#acknowledged) if (cluster === clusterId) this.#required.add(path)
  }

  #crashAll(): void {
    this.#replicas.crash(...this.#running.splice(0).filter(({ machine }) => machine.isUp))
  }

  #pass(maxMs: number): Promise<void> {
    return this.#replicas.advance(this.#random.between(0, maxMs))
  }

  async #fill(): Promise<void> {
    this.#running = this.#running.filter(({ machine }) => machine.isUp)
    while (this.#running.length < this.#size) await this.#start()
  }

  async #recover(): Promise<void> {
    const deadline = this.#replicas.now + 90_000
    do {
      const reasons = (): string => this.#running.map(({ coord }) => coord.explain().reason).join('\n')
      if (this.#replicas.now > deadline) assert.fail(`the replicas do not recover:\n${reasons()}`)
      await this.#fill()
      await this.#replicas.advance(100)
    } while (!this.#running.every((replica) => replica.machine.isUp && isServing(replica)))
  }

  async #start(): Promise<void> {
    const replica = await this.#replicas.start()
    const { name, coord, machine } = replica
    this.#running.push(replica)
    coord.member.on('warning', (message) => this.#note(`${name} warns: ${message}`))
    coord.member.on('role', (role) => {
      this.#note(`${name} is ${role}`)
      if (role !== 'leader') return
      const has = (path: string): boolean => machine.member?.state.tree.find(path) !== undefined
      for (const path of this.#required) if (!has(path)) this.#violations.push(`${name} lacks ${path}`)
      if (has('/staging')) this.#violations.push(`${name} has a write of another environment`)
    })
    void this.#work(replica).catch((error: unknown) => assert.ok(error instanceof CoordError, String(error)))
    void this.#keepWriting(replica)
  }

  async #work(replica: Replica): Promise<void> {
    const { coord, machine } = replica
    await coord.ready()
    const reach = (id: string, step: number, key: string): void => {
      if (!machine.isUp) return
      const known = this.#jobs.get(id) ?? { key, reached: 0 }
      if (known.key !== key) this.#violations.push(`the job ${id} ran with two keys`)
      if (step < known.reached) this.#violations.push(`the recorded step ${step} of ${id} ran again`)
      this.#jobs.set(id, { key, reached: Math.max(step, known.reached) })
    }
    const orders = coord.jobs('orders').work(
      async (_, run) => {
        await run.step('charge', () => reach(run.id, 1, run.key))
        await run.step('ship', () => reach(run.id, 2, run.key))
      },
      { capacity: 8, attempts: 100 },
    )
    const poison = coord.jobs('poison').work(
      () => {
        this.#poisonRuns += 1
        this.#crashAll()
        return new Promise(ignore)
      },
      { attempts: 2 },
    )
    for (const worker of await Promise.all([orders, poison])) worker.on('failed', ignore)
  }

  async #write(coord: Replica['coord'], path: string): Promise<void> {
    await coord.create(path, 1)
    this.#acknowledged.push({ path, cluster: coord.member.clusterId })
  }

  async #keepWriting({ coord, machine }: Replica): Promise<void> {
    while (coord.state !== 'closed' && !this.#isQuiet) {
      this.#count += 1
      const [id, kind] = [`w${this.#count}`, this.#count % 4]
      const write = (): Promise<void> => this.#write(coord, `/${id}`)
      const submit = (): Promise<unknown> =>
        coord.durably(() => coord.jobs('orders').submit(1, { id, idKeptMs: 86_400_000 }))
      try {
        if (kind === 0) await coord.durably(write).then(() => this.#required.add(`/${id}`))
        else if (kind === 1)
          await submit()
            .catch(submit)
            .then(() => this.#confirmedJobs.add(id))
        else await write()
      } catch {
        // The write may or may not survive.
      }
      await sleep(machine.process.clock, this.#random.between(10, 700))
    }
  }

  #note(line: string): void {
    this.#trace?.(`${Math.round(this.#replicas.now)} ${line}`)
  }
}

export async function runSeed(seed: number, trace?: (line: string) => void): Promise<void> {
  await using replicas = new ArchivedReplicas({ seed, clockDrift: clockDriftMax })
  await new Run(seed, replicas, trace).run()
}
