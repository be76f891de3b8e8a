import assert from 'node:assert/strict'
import { readdirSync, readFileSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { defaultLimits } from '../../../../lib/runtime/limits.ts'
import { livenessDirectory, socketsOf, supportsLivenessSockets } from '../../../../lib/runtime/liveness/incarnation.ts'
import { createLivenessFile, livenessFileOf, pidFilesIn } from '../../../../lib/runtime/liveness/liveness-file.ts'
import { sweep, sweepLimits } from '../../../../lib/runtime/liveness/liveness-sweep.ts'
import { socketFilesIn } from '../../../../lib/runtime/liveness/socket-probe.ts'
import { kill } from '../../../support/children.ts'
import { folderFor } from '../../../support/temp-folder.ts'
import { LivingProcesses } from '../living-process.ts'

const { retentionMs, retainedMax, retentionMinMs, probesMax } = sweepLimits

describe('the sweep of liveness files', () => {
  const folder = folderFor('each')
  const names = (): string[] => readdirSync(folder.path).sort()
  const nameOf = (number: number): string => `life-${`${number}`.padStart(32, '0')}`
  const files = (isStale: () => boolean) => ({ directory: folder.path, prefix: 'life-', isStale })
  const allDead = () => files(() => true)

  it('keeps the sockets of a dead process for a week, and those of a running process forever @slow', async function () {
    if (!supportsLivenessSockets(livenessDirectory)) this.skip()
    using processes = new LivingProcesses()
    async function start() {
      const { child, line } = await processes.start('console.log(lives.incarnationOfProcess()); process.stdin.resume()')
      const paths = (socketsOf(line, livenessDirectory) ?? []).map(({ path }) => path)
      for (const path of paths) symlinkSync(path, folder.at(basename(path)))
      return { child, sockets: paths.map((path) => basename(path)) }
    }
    const [living, dead] = await Promise.all([start(), start()])
    const sweepAt = async (nowMs: number): Promise<string[]> => {
      await sweep(socketFilesIn(folder.path), nowMs)
      return names()
    }
    assert.equal((await sweepAt(0)).length, 4)
    await kill(dead.child)
    const diedAt = 10 * retentionMs
    for (const ageMs of [0, 4000, retentionMs]) assert.equal((await sweepAt(diedAt + ageMs)).length, 5)
    assert.deepEqual(await sweepAt(diedAt + retentionMs + 1), living.sockets)
  })

  it('counts the age of a PID file from the death of its process', async () => {
    const create = (): string => livenessFileOf(createLivenessFile(folder.path) ?? '', folder.path)?.path ?? ''
    const [living, dead] = [create(), create()]
    writeFileSync(dead, JSON.stringify({ ...JSON.parse(readFileSync(dead, 'utf8')), pid: 2 ** 30 }))
    for (const path of [living, dead]) utimesSync(path, 0, 0)
    const now = Date.now()
    for (const ageMs of [0, retentionMs]) await sweep(pidFilesIn(folder.path), now + ageMs)
    assert.ok(names().includes(basename(dead)))
    await sweep(pidFilesIn(folder.path), now + retentionMs + 1)
    assert.deepEqual(names(), [basename(living)])
  })

  it('keeps the files of a process that was marked as dead by mistake', async () => {
    writeFileSync(folder.at(nameOf(1)), '')
    await sweep(allDead(), 0)
    await sweep(
      files(() => false),
      retentionMs + 1,
    )
    assert.deepEqual(names(), [nameOf(1)])
  })

  it('ignores other files with the same prefix', async () => {
    const others = ['life-local-7400-1-00', `${nameOf(1)}.lock`].sort()
    for (const name of others) writeFileSync(folder.at(name), '')
    for (const nowMs of [0, retentionMs + 1]) await sweep(allDead(), nowMs)
    assert.deepEqual(names(), others)
  })

  it('deletes the oldest files of a crash loop early, but not before the longest session timeout', async () => {
    assert.ok(retentionMinMs >= defaultLimits.session.timeoutMs.max)
    for (let number = 0; number < retainedMax + 2; number++)
      writeFileSync(folder.at(`${nameOf(number)}-dead-${number}`), '')
    await sweep(allDead(), retentionMinMs)
    assert.equal(names().length, retainedMax + 2)
    await sweep(allDead(), 2 * retentionMinMs)
    assert.deepEqual([names().length, names()[0]], [retainedMax, `${nameOf(2)}-dead-2`])
  })

  it('probes a bounded number of processes, and skips those that are known to be dead @slow', async () => {
    for (let number = 0; number < probesMax + 5; number++) writeFileSync(folder.at(nameOf(number)), '')
    const counts = []
    for (let time = 0; time < 3; time++) {
      let probes = 0
      await sweep(
        files(() => ++probes > 0),
        time,
      )
      counts.push(probes)
    }
    assert.deepEqual(counts, [probesMax, 5, 0])
  })
})
