/**
 * Pipelined calls, watches and recipes obey a session's guarantees in every deployment mode, while real processes are
 * closed, killed, paused and cut off. The clients and the rules are those of test/simulation/session-order.
 */
import type { ChildProcess } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { Random } from '../../../lib/testing/random.ts'
import { lastRelease } from '../../released/build.ts'
import { assertRules, assertUndisturbed } from '../../simulation/session-order/check.ts'
import { decode, type Run, type StoredNode } from '../../simulation/session-order/records.ts'
import {
  conclude,
  type Fault,
  planOf,
  type Scenario,
  sessionTimeoutMsOf,
} from '../../simulation/session-order/workload.ts'
import { built } from '../../support/bundle.ts'
import { Children, kill, nextMessage, startProgram } from '../../support/children.ts'
import { FaultyProxy } from '../../support/faulty-proxy.ts'
import { freePorts } from '../../support/free-ports.ts'
import { seedsToRun } from '../../support/seeds.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import type { AppOptions, Command } from './session-order-app.ts'

type Mode = 'embedded' | 'thread' | 'share' | 'remote'

interface Deployment extends Scenario {
  readonly mode: Mode
  /** The earlier release that the members or the clients run. */
  readonly legacy?: { readonly members?: string; readonly clients?: string }
}

const program = await built('test/integration/deployments/session-order-app.ts')
const slots = [0, 1, 2] as const

/** Discards the server's bytes, and then breaks the connections. */
async function cut(proxy: FaultyProxy, discardMs: number): Promise<void> {
  proxy.set('discard', 'replies')
  await sleep(discardMs)
  proxy.isRefusing = true
  proxy.reset()
  await sleep(400)
  proxy.isRefusing = false
}

const answerOf = async <T>(child: ChildProcess): Promise<T> => (await nextMessage<{ value: T }>(child)).value

function ask<T = void>(child: ChildProcess, method: Command['method'], argument?: unknown): Promise<T> {
  child.send({ method, argument })
  return answerOf(child)
}

async function runProcesses(deployment: Deployment): Promise<Run> {
  const { mode, seed, fault, rounds, legacy, strictOrder } = deployment
  const random = new Random(seed, 'faults')
  const isRemote = mode === 'remote'
  const ports = await freePorts(6)
  using folder = new TempFolder()
  // Remote clients, or else the other members, reach each member through its proxy.
  const proxies = await Promise.all(slots.map((slot) => FaultyProxy.to(ports[isRemote ? 3 + slot : slot] as number)))
  await using _proxies = {
    [Symbol.asyncDispose]: async () => void (await Promise.all(proxies.map((proxy) => proxy[Symbol.asyncDispose]()))),
  }
  await using children = new Children()

  const start = async (role: 'members' | 'clients', options: Partial<AppOptions>): Promise<ChildProcess> => {
    const release = legacy?.[role]
    const session = { sessionTimeoutMs: sessionTimeoutMsOf(deployment), strictOrder: release ? undefined : strictOrder }
    const text = JSON.stringify({ directory: folder.path, release, session, ...options })
    const child = children.add(startProgram(program, [text], { execArgv: ['--no-warnings'] }))
    await answerOf(child)
    return child
  }
  const startMember = (slot: number, round: number): Promise<ChildProcess> => {
    const peers = slots.map((peer) => `ws://127.0.0.1:${isRemote ? ports[peer] : proxies[peer]?.port}`)
    const network = { name: `m${slot}`, listen: { port: ports[slot] as number }, advertise: peers[slot], peers }
    const join = mode === 'share' ? { share: folder.at('shared') } : { ...network, thread: mode === 'thread' }
    return start(
      'members',
      isRemote ? { join, clientPort: ports[3 + slot] } : { join, plan: planOf(deployment, slot, round) },
    )
  }
  const members = await Promise.all(slots.map((slot) => startMember(slot, 0)))
  const urls = proxies.map(({ port }) => `ws://127.0.0.1:${port}/coord`)
  const clients = isRemote
    ? await Promise.all(slots.map((slot) => start('clients', { urls, plan: planOf(deployment, slot, 0) })))
    : members
  for (const client of clients) await ask(client, 'start')

  /** Prefers the member that matters most: the host, the leader, or one with remote clients. */
  const chooseSlot = async (): Promise<number> => {
    if (isRemote) return random.pick(slots.filter((slot) => proxies[slot]?.isUsed))
    const main = (await Promise.all(members.map((member) => ask<boolean>(member, 'isMain')))).indexOf(true)
    return main >= 0 && (mode === 'share' || random.chance(0.6)) ? main : random.pick(slots)
  }
  for (let round = 1; round <= rounds; round += 1) {
    await sleep(random.between(300, 600))
    const slot = fault === 'expire' ? random.pick(slots) : await chooseSlot()
    const member = members[slot] as ChildProcess
    if (fault === 'kill' || fault === 'close') {
      if (fault === 'close') await ask(member, 'close')
      await kill(member)
      members[slot] = await startMember(slot, round)
      await ask(members[slot], 'start')
    } else if (fault === 'pause' || fault === 'expire') {
      const paused = fault === 'expire' ? (clients[slot] as ChildProcess) : member
      paused.kill('SIGSTOP')
      await sleep(fault === 'expire' ? 3500 : 2500)
      paused.kill('SIGCONT')
      await sleep(1000)
    } else if (fault === 'cut') await cut(proxies[slot] as FaultyProxy, random.between(0, 60))
  }
  await sleep(500)

  const tree = await conclude(
    clients.map((client) => ({
      settle: () => ask<string>(client, 'settle'),
      awaitExpiry: (sessions: readonly string[]) => ask(client, 'awaitExpiry', sessions),
      finish: () => ask(client, 'finish'),
      readTree: () => ask<StoredNode[]>(client, 'readTree'),
    })),
  )
  const files = readdirSync(folder.path).filter((name) => name.endsWith('.log'))
  // The last line is empty, or was cut short by a kill.
  const recordsOf = (file: string) => readFileSync(folder.at(file), 'utf8').split('\n').slice(0, -1).map(decode)
  return { logs: Object.fromEntries(files.map((file) => [file.slice(0, -'.log'.length), recordsOf(file)])), tree }
}

const faultsOf: Readonly<Record<Mode, readonly Fault[]>> = {
  embedded: ['burst', 'close', 'kill', 'cut', 'pause', 'expire'],
  thread: ['burst', 'close', 'kill', 'cut'],
  // No proxy fits between the processes of a machine.
  share: ['burst', 'close', 'kill', 'pause', 'expire'],
  remote: ['burst', 'close', 'kill', 'cut', 'pause', 'expire'],
}

describe('the guarantees of a session in real processes', () => {
  for (const seed of seedsToRun(1, 2)) {
    for (const [mode, faults] of Object.entries(faultsOf) as [Mode, readonly Fault[]][])
      for (const fault of faults) {
        const isGraceful = fault === 'burst' || fault === 'close'
        const strictOrder = (mode === 'share' || mode === 'remote') && !isGraceful
        it(`hold with ${mode}${strictOrder ? ' and strictOrder' : ''}: fault ${fault}, seed ${seed}`, async () => {
          const run = await runProcesses({
            mode,
            seed,
            fault,
            rounds: fault === 'pause' || fault === 'expire' ? 1 : 3,
            strictOrder,
          })
          assertRules(run)
          if (isGraceful) assertUndisturbed(run)
        })
      }

    for (const role of ['clients', 'members'])
      it(`hold with ${role} of ${lastRelease}: seed ${seed}`, async () => {
        assertRules(
          await runProcesses({ mode: 'remote', seed, fault: 'close', rounds: 3, legacy: { [role]: lastRelease } }),
        )
      })
  }
})
