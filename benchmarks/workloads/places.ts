/** Measures the cost of each deployment mode, and the application's failover time when its member is killed. */
import { setTimeout as sleep } from 'node:timers/promises'
import { freePorts } from '../../test/support/free-ports.ts'
import type { Load } from '../contenders/contender.ts'
import type { NodeProcess } from '../contenders/node-load.ts'
import { type Place, PlacedClient, places as placeNames, startPlaced } from '../contenders/placed.ts'
import { keys } from '../fleets.ts'
import { removeFolder, scratchFolder, sharedClockMs } from '../processes.ts'
import { inWindows, transposed } from '../windows.ts'
import type { Row, Settings, Workload } from '../workload.ts'
import { longestGap } from './failover.ts'

const bytes = 100

const loads: Readonly<Record<string, Load>> = {
  'reads, one at a time': { operation: 'read', bytes, keys, outstanding: 1 },
  'reads, 200 in flight': { operation: 'read', bytes, keys, outstanding: 200 },
  'writes, one at a time': { operation: 'write', bytes, keys, outstanding: 1 },
  'writes, 200 in flight': { operation: 'write', bytes, keys, outstanding: 200 },
  'notifications, a change to 100 sessions at a time': { operation: 'notification', bytes, keys, outstanding: 1 },
}

export const places: Workload = {
  what: 'Call cost by deployment mode, with one application and one member. Only the shared member writes to disk.',
  async run(settings) {
    // CPU time has a resolution of 10 ms.
    const seconds = Math.max(settings.seconds, 0.5)
    const contenders: PlacedClient[] = []
    for (const place of Object.keys(placeNames) as Place[]) {
      const contender = await PlacedClient.start(place)
      await contender.prepare(keys, bytes)
      contenders.push(contender)
    }
    const rows: Row[] = []
    for (const [setting, load] of Object.entries(loads))
      rows.push(...(await inWindows(setting, contenders, load, { ...settings, seconds })))
    for (const contender of contenders) await contender.stop()
    return rows
  },
}

const mebibyte = 2 ** 20
const portion = 1000

interface Memory {
  readonly heapUsed: number
  readonly arrayBuffers: number
  readonly rss: number
}

export const clients: Workload = {
  what: 'Memory per remote client, at the member and in the client process. Each client has its own connection and session.',
  async run({ smoke, progress }) {
    const count = smoke ? 50 : 10_000
    const execArgv = ['--expose-gc']
    const [host, client] = [startPlaced(execArgv), startPlaced(execArgv)]
    await host.ask('join', { options: {} })
    const addresses = [await host.ask<string>('serve')]
    // One-time costs, such as compiled code, must not count.
    await client.ask('connectMany', { addresses, count: smoke ? 10 : 200 })
    const sides = { 'at the member': host, 'in the clients': client }
    const memories = (): Promise<Memory[]> =>
      Promise.all(Object.values(sides).map((side) => side.ask<Memory>('memory')))
    const before = await memories()
    const began = performance.now()
    for (let connected = 0; connected < count; connected += portion) {
      progress(`clients: ${connected} of ${count} are connected`)
      await client.ask('connectMany', { addresses, count: Math.min(portion, count - connected) })
    }
    const connectedMs = performance.now() - began
    const after = await memories()
    await Promise.all([client.kill(), host.kill()])
    return Object.keys(sides).map((contender, index) => {
      const [less, more] = [before[index] as Memory, after[index] as Memory]
      const perClient = (of: (memory: Memory) => number): number[] => [(of(more) - of(less)) / count / 1024]
      return {
        setting: `${count.toLocaleString('en-US')} clients`,
        contender,
        figures: {
          'held KiB per client': perClient(({ heapUsed, arrayBuffers }) => heapUsed + arrayBuffers),
          'resident KiB per client': perClient(({ rss }) => rss),
          'resident MiB': [more.rss / mebibyte],
          'connected in ms': [connectedMs],
        },
      }
    })
  },
}

const everyMs = 5
const settledMs = 1000

export const takeover: Workload = {
  what: "An application's write outage when the member that serves it is killed.",
  async run(settings) {
    return [
      await losses('the host process of a shared member is killed', placeNames.process, settings, loseHost),
      await losses('the same while the other process hashes passwords', placeNames.process, settings, (waitMs) =>
        loseHost(waitMs, true),
      ),
      await losses('one of three members is killed, with 20 remote clients', placeNames.server, settings, loseMember),
    ]
  },
}

async function losses(
  setting: string,
  contender: string,
  { runs, smoke, progress }: Settings,
  lose: (waitMs: number) => Promise<number>,
): Promise<Row> {
  const gaps: Record<string, number>[] = []
  for (let run = 1; run <= runs; run += 1) {
    progress(`takeover: ${setting}, ${run} of ${runs}`)
    gaps.push({ 'longest gap ms': await lose(smoke ? 1000 : 3000) })
  }
  return { setting, contender, figures: transposed(gaps) }
}

/** Calls `kill` under load and returns the longest write gap of any client in the `writer` process. */
async function gapAfter(kill: () => Promise<void>, writer: NodeProcess, waitMs: number): Promise<number> {
  await writer.ask('beginWriting', { everyMs })
  await sleep(settledMs)
  await kill()
  await sleep(waitMs)
  const endedAt = sharedClockMs()
  const all = await writer.ask<number[][]>('endWriting')
  return Math.max(...all.map((acknowledgedAt) => longestGap(acknowledgedAt, endedAt)))
}

async function loseHost(waitMs: number, isHashing: boolean = false): Promise<number> {
  const folder = scratchFolder('shared')
  const [host, other] = [startPlaced(), startPlaced()]
  for (const process of [host, other]) await process.ask('join', { options: { share: folder } })
  if (isHashing) await other.ask('hashPasswords')
  const gap = await gapAfter(() => host.kill(), other, waitMs)
  await other.kill()
  removeFolder(folder)
  return gap
}

async function loseMember(waitMs: number): Promise<number> {
  const ports = await freePorts(3)
  const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
  const members = ports.map(() => startPlaced())
  await Promise.all(
    members.map((member, index) =>
      member.ask('join', {
        options: { name: `bench-${index}`, listen: { port: ports[index] }, peers, storage: 'memory' },
      }),
    ),
  )
  const addresses = await Promise.all(members.map((member) => member.ask<string>('serve')))
  const writer = startPlaced()
  await writer.ask('connectMany', { addresses, count: 20 })
  const [first] = members as [NodeProcess]
  const gap = await gapAfter(() => first.kill(), writer, waitMs)
  await Promise.all([...members, writer].map((process) => process.kill()))
  return gap
}
