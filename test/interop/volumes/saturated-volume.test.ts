/**
 * Members on volumes of 64 MiB, under more writes than they can store. Values take 90% of the disk budget, and jobs take
 * the rest until they are rejected. `DURATION_S=600` runs each test for ten minutes.
 */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { built } from '../../support/bundle.ts'
import { startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { requireNamespaces } from '../../support/requirements.ts'
import { until } from '../../support/until.ts'
import { Volume } from '../../support/volumes.ts'
import type { Report, Saturation } from './saturating-member.ts'

const kills = 5
const roundMs = (1000 * Number(process.env['DURATION_S'] ?? 18)) / (kills + 1)
const cases = [
  { kind: 'FileStorage', size: 1, budgetMiB: 26, valueBytes: 100_000 },
  { kind: 'FileStorage', size: 1, budgetMiB: 26, valueBytes: 1_000_000 },
  { kind: 'FileStorage', size: 3, budgetMiB: 26, valueBytes: 100_000 },
  { kind: 'LevelDB', size: 1, budgetMiB: 14.4, valueBytes: 100_000 },
]

describe('a saturated volume', () => {
  for (const { kind, size, budgetMiB, valueBytes } of cases)
    it(`${size} × ${kind} keeps serving, and keeps every write of ${valueBytes} bytes through kills`, async function () {
      requireNamespaces(this)
      const program = await built('test/interop/volumes/saturating-member.ts')
      const ports = await freePorts(size)
      const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
      const count = Math.floor((0.9 * budgetMiB * 2 ** 20) / valueBytes / size)
      const allPaths = ports.map((_, index) => Array.from({ length: count }, (_, value) => `/value-${index}-${value}`))
      const volumes = ports.map(() => new Volume('tmpfs', 64))
      const acknowledged = new Map<string, number>()
      const unwritten = new Set<string>()
      const failures: string[] = []
      const totals = { found: 0, written: 0, rejected: 0, failed: 0 }
      const onReport = (report: Report): void => {
        totals[report.kind] += 1
        if (report.kind === 'failed') failures.push(report.reason)
        if (report.kind === 'found' && report.counter < (acknowledged.get(report.path) ?? 0))
          failures.push(`${report.path} has lost a write`)
        if (report.kind !== 'written') return
        acknowledged.set(report.path, report.counter)
        unwritten.delete(report.path)
      }
      const start = (index: number): ChildProcess => {
        const network = { name: `m${index}`, listen: { host: '127.0.0.1', port: ports[index] as number }, peers }
        const options = size === 1 ? {} : { ...network, secret: 'a secret that is only for this test' }
        const plan: Saturation = { options, paths: allPaths[index] ?? [], valueCount: size * count, valueBytes }
        return startProgram(program, [(volumes[index] as Volume).path, kind, JSON.stringify(plan)])
          .on('message', onReport)
          .on('exit', (code) => code !== null && failures.push(`m${index} has exited`))
      }
      const kill = async (child: ChildProcess): Promise<unknown> => child.kill('SIGKILL') && once(child, 'close')
      const children = ports.map((_, index) => start(index))
      const untilSound = (what: string, condition: () => boolean): Promise<unknown> =>
        until(
          what,
          () => (failures.length > 0 ? assert.fail(failures.join('\n')) : condition()),
          roundMs + 120_000,
          100,
        )
      try {
        for (let round = 0; round <= kills; round++) {
          const [endAt, { rejected }] = [performance.now() + roundMs, totals]
          await untilSound('the round ends', () => performance.now() >= endAt)
          for (const path of allPaths.flat()) unwritten.add(path)
          await untilSound('all writers are served', () => unwritten.size === 0 && totals.rejected > rejected)
          await kill(children[round % size] as ChildProcess)
          if (round < kills) children[round % size] = start(round % size)
        }
        console.log(`      ${totals.written} writes, ${totals.rejected} rejected jobs`)
      } finally {
        await Promise.all(children.map(kill))
        for (const volume of volumes) volume[Symbol.dispose]()
      }
    })
})
