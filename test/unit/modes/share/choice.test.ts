/**
 * Tests host election under seeded interleavings. Each directory operation is atomic. Between any two operations of a
 * process, other processes may act, and the process may stall or be killed.
 *
 * The test must detect these deliberate bugs, each of which allows two hosts:
 *
 * - `replace`: A and B both find the host dead. A removes the dead socket and listens under its name. B then does the
 *   same, removing A's socket.
 * - `lookOnce`: A finds host 1 dead, then stalls. Other processes host and die, and `host-2` is eventually removed. A
 *   resumes and claims `host-2` while another process is the host.
 * - `listenLate`: A claims its name before it listens, so B finds A dead.
 * - No name is kept: the host removes its own name, and the next process finds an empty directory.
 */
import assert from 'node:assert/strict'
import { type Choice, chooseHost, type HostNames, removeOldNames } from '../../../../lib/modes/share/choice.ts'
import { Random } from '../../../../lib/testing/random.ts'

class Process {
  alive = true
  listens = true
  hosts = false
  sleepsUntil = 0
}

type Names = HostNames<Process> & { readonly process: Process }
type Choose = (names: Names) => Promise<Choice<Process>>

const highestOf = async (names: Names): Promise<number> => Math.max(0, ...(await names.list()))
const again = { type: 'unsure', reason: '' } as const

const lookOnce: Choose = async (names) => {
  const last = await highestOf(names)
  if (last > 0 && (await names.probe(last)).type !== 'dead') return again
  return (await names.take(last + 1)) ? { type: 'host', number: last + 1 } : again
}

const replace: Choose = async (names) => {
  if ((await highestOf(names)) > 0) {
    if ((await names.probe(1)).type !== 'dead') return again
    await names.remove(1)
  }
  return (await names.take(1)) ? { type: 'host', number: 1 } : again
}

const listenLate: Choose = async (names) => {
  names.process.listens = false
  const choice = await chooseHost(names)
  names.process.listens = true
  return choice
}

const killed = new Error('killed')

class World {
  readonly #random: Random
  readonly #choose: Choose
  readonly #kept: number
  readonly #names = new Map<number, Process>()
  #processes: Process[] = []
  #waiting: { readonly process: Process; readonly go: () => void }[] = []
  #step = 0
  hostings = 0

  constructor(seed: number, choose: Choose, kept: number) {
    this.#random = new Random(seed, 'share')
    this.#choose = choose
    this.#kept = kept
  }

  /** Returns the largest number of concurrent hosts. */
  async run(steps: number): Promise<number> {
    let most = 0
    for (; this.#step < steps; this.#step++) {
      while (this.#processes.length < 4) this.#start()
      this.#goOn()
      await new Promise<void>((resolve) => setImmediate(resolve))
      most = Math.max(most, this.#processes.filter(({ hosts }) => hosts).length)
    }
    for (const process of this.#processes) this.#kill(process)
    return most
  }

  #goOn(): void {
    const awake = this.#waiting.filter(({ process }) => process.sleepsUntil <= this.#step)
    if (awake.length === 0) return
    const next = this.#random.pick(awake)
    const { process } = next
    if (this.#random.chance(0.03)) process.sleepsUntil = this.#step + this.#random.between(1, 100)
    else if (this.#random.chance(process.hosts ? 0.3 : 0.01)) this.#kill(process)
    else {
      this.#waiting = this.#waiting.filter((one) => one !== next)
      next.go()
    }
  }

  #kill(process: Process): void {
    process.alive = false
    process.hosts = false
    this.#processes = this.#processes.filter((one) => one !== process)
    for (const { go } of this.#waiting.filter((one) => one.process === process)) go()
    this.#waiting = this.#waiting.filter((one) => one.process !== process)
  }

  #start(): void {
    const process = new Process()
    this.#processes.push(process)
    this.#live(process).catch((error: unknown) => {
      if (error !== killed) throw error
    })
  }

  async #live(process: Process): Promise<void> {
    const names = this.#namesFor(process)
    for (;;) {
      const choice = await this.#choose(names)
      if (choice.type === 'host') {
        process.hosts = true
        this.hostings += 1
        await removeOldNames(names, choice.number, this.#kept)
        for (;;) await this.#turn(process)
      }
    }
  }

  #turn(process: Process): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ process, go: () => (process.alive ? resolve() : reject(killed)) })
    })
  }

  #namesFor(process: Process): Names {
    const inTurn = async <T>(operation: () => T): Promise<T> => {
      await this.#turn(process)
      return operation()
    }
    const all = this.#names
    return {
      process,
      list: () => inTurn(() => [...all.keys()]),
      probe: (number) =>
        inTurn(() => {
          const host = all.get(number)
          if (host === undefined) return again
          return host.alive && host.listens ? { type: 'alive', connection: host } : { type: 'dead' }
        }),
      take: (number) =>
        inTurn(() => {
          if (all.has(number)) return false
          all.set(number, process)
          return true
        }),
      remove: (number) =>
        inTurn(() => {
          all.delete(number)
        }),
    }
  }
}

async function mostHosts(seeds: number, choose: Choose, kept: number): Promise<number> {
  let most = 0
  for (let seed = 1; seed <= seeds && most <= 1; seed++) {
    const world = new World(seed, choose, kept)
    most = Math.max(most, await world.run(500))
    assert.ok(world.hostings > 3, `seed ${seed} had ${world.hostings} hosts`)
  }
  return most
}

describe('electing the process that runs a shared member @slow', () => {
  for (const kept of [1, 2, 16]) {
    it(`never elects two processes at once when cleanup keeps the newest ${kept} socket file(s)`, async () => {
      assert.equal(await mostHosts(30, chooseHost, kept), 1)
    })
  }

  const bugs: readonly (readonly [string, Choose, number])[] = [
    ['reused the socket name of a dead process', replace, 16],
    ['did not list the socket names again after taking its own', lookOnce, 1],
    ['started listening only after taking its socket name', listenLate, 16],
    ['removed its own socket name', chooseHost, 0],
  ]
  for (const [what, choose, kept] of bugs) {
    it(`the simulation detects a double election caused by a deliberately faulty candidate that ${what}`, async () => {
      assert.ok((await mostHosts(200, choose, kept)) > 1)
    })
  }
})
