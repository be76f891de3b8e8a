/** Voters with stores and locks on a network whose paths can be made slow or lossy. `a` leads at first. */
import type { Coord, JoinOptions } from '../../../lib/index.ts'
import { type Machine, World } from '../../../lib/testing/world.ts'
import { BadPaths } from '../../support/bad-paths.ts'

// oxlint-disable-next-line typescript/explicit-module-boundary-types -- only tests use the inferred type
export async function startLinkStage({ seed = 1, voters = 'abc', dataBytes = 0 } = {}) {
  const paths = new BadPaths()
  const network = { delayMs: { min: 0.5, max: 1.5 }, broken: paths }
  const world = new World({ seed, network, syncMs: 2, clockDrift: 0, join: {} })
  const founders = voters.split('').map((name) => world.addMachine(name, true))
  const machine = (name: string) => world.machines.find((one) => one.name === name) as Machine
  const coord = (name: string) => machine(name).coord as Coord<unknown>
  const until = <T>(promise: Promise<T>): Promise<T> => world.until(promise, 'the awaited promise')
  const advance = (ms: number): Promise<void> => world.scheduler.advance(ms)
  const slowLinkWarnings: string[] = []
  /** Each new leader, in order. */
  const successors: string[] = []
  const failed = new Set<string>()
  let isOver = false

  async function start(one: Machine, options?: JoinOptions): Promise<void> {
    const peers = founders.map(({ address }) => address)
    const { member } = await world.start(one, peers, { joinTimeoutMs: 40_000, onWaiting: () => {}, ...options })
    member.on('warning', (message, code) => code === 'COORD_WARN_SLOW_LINK' && slowLinkWarnings.push(message))
  }

  function every(ms: number, run: () => unknown): void {
    world.scheduler.schedule(ms, () => {
      if (isOver) return
      run()
      every(ms, run)
    })
  }

  await until(Promise.all(founders.map((one) => start(one))))
  if (coord('a').member.role !== 'leader') await until(coord('a').transferLeadership('a'))
  await until(coord('a').create('/value'))
  for (let bytes = 0; bytes < dataBytes; bytes += 20_000)
    await until(coord('a').create(`/data-${bytes}`, new Uint8Array(20_000)))
  const locks = await until(Promise.all(voters.split('').map((name) => coord(name).lock(`/locks/${name}`))))
  // The seed shifts the fault against pings and heartbeats.
  await advance(3000 + ((seed * 613) % 2800))
  const leader = (): string | undefined =>
    founders.find(({ isUp, member }) => isUp && member?.status?.role === 'leading' && member.status.serving)?.name
  every(50, () => {
    const name = leader()
    if (name !== undefined && name !== (successors.at(-1) ?? 'a')) successors.push(name)
  })

  return {
    ...{ world, paths, machine, coord, until, advance, every, leader, successors, slowLinkWarnings },
    /** Resolves with whether the observer has joined within 40 s. */
    join: (name: string): Promise<boolean> =>
      start(world.addMachine(name, true), { role: 'observer' }).then(
        () => true,
        () => false,
      ),
    write: (name: string, bytes: number): Promise<unknown> =>
      coord(name)
        .setData('/value', new Uint8Array(bytes))
        .catch(() => failed.add(name)),
    /** Limits the bandwidth from each of `from` to each of `to`. */
    narrow(from: Iterable<string>, to: Iterable<string>, bytesPerMs: number): void {
      for (const one of from) for (const other of to) world.network.narrow(one, other, bytesPerMs)
    },
    /** Returns those of these voters that have lost their lock or a write. */
    harmed: (names: string = voters): string[] =>
      names.split('').filter((name) => failed.has(name) || locks[voters.indexOf(name)]?.held !== true),
    async [Symbol.asyncDispose](): Promise<void> {
      isOver = true
      await world.end()
    },
  }
}
