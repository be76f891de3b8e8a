/** A command acts only on the holder or job that the operator has named, even if the name has passed to another. */
import assert from 'node:assert/strict'
import { pauseJobs } from '../../../../adapters/cli/restore/job-pauses.ts'
import * as current from '../../../../lib/index.ts'
import { lastRelease, released } from '../../../released/build.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

async function start(release: string = 'current', name: string = 'orders') {
  const { joinEnsemble } = release === 'current' ? current : await released(release)
  const coord = await joinEnsemble({ name, listen: { port: 0 }, storage: 'memory', valueEncoding: 'utf8' })
  const cli = (line: string) => runCli(line.split(' '), { COORD_PEERS: coord.member.address })
  return { coord, cli, [Symbol.asyncDispose]: () => coord.close({ timeoutMs: 0 }) }
}

for (const release of ['current', lastRelease])
  describe(`free --holder on a ${release} member`, () => {
    it('frees that holder, and leaves its successor and the session of the successor alone', async () => {
      await using stage = await start(release)
      const { coord, cli } = stage
      const first = await coord.lock('/ledger')
      const waiting = coord.lock('/ledger')
      assert.equal((await cli(`free /ledger --holder ${first.path}`)).code, 0)
      const successor = await waiting
      for (const flags of ['', ' --session']) {
        const { code, error } = await cli(`free /ledger --holder ${first.path}${flags}`)
        assert.deepEqual([code, first.held, successor.held], [4, false, true])
        assert.match(error, /nothing was freed/)
      }
    })

    it('frees no other lease of a semaphore', async () => {
      await using stage = await start(release)
      const semaphore = stage.coord.semaphore('/slots', 2)
      const [named, other] = [await semaphore.acquire(), await semaphore.acquire()]
      const { code } = await stage.cli(`free /slots --holder ${named.path}`)
      assert.deepEqual([code, named.held, other.held], [0, false, true])
    })
  })

describe('the advice of a free that has failed', () => {
  it('names the holder', async () => {
    await using stage = await start()
    const node = await new Promise<string>((held) => {
      stage.coord.withLock('/ledger', ({ path }) => new Promise(() => held(path))).catch(() => {})
    })
    const { code, error } = await stage.cli('free /ledger')
    assert.equal(code, 1)
    assert.ok(error.includes(`--session --holder ${node} `), error)
  })

  it('ends two readers', async () => {
    await using stage = await start()
    for (let count = 0; count < 2; count++)
      await new Promise((held) => {
        stage.coord.withLock('/ledger', () => new Promise(() => held(0)), { shared: true }).catch(() => {})
      })
    const [, flags] = /Use (--session .*) to close/.exec((await stage.cli('free /ledger')).error) ?? []
    assert.equal((await stage.cli(`free /ledger ${flags}`)).code, 0)
  })
})

describe('jobs NAME cancel ID --failed', () => {
  /** Leaves a dead letter, and a newer job with its id. */
  async function failAndResubmit(coord: current.Coord<string>): Promise<current.Jobs<string>> {
    const jobs = coord.jobs<string>('renewals')
    const worker = await jobs.work(() => assert.fail('declined'), { attempts: 1 })
    worker.on('failed', () => {})
    await jobs.submit('january', { id: 'ann' })
    await until('the job has failed', async () => (await jobs.job('ann').status())?.state === 'failed')
    await jobs.submit('february', { id: 'ann', delayMs: 3_600_000 })
    return jobs
  }
  const countsOf = async (jobs: current.Jobs<string>): Promise<number[]> => {
    const { failed, waiting } = await jobs.counts()
    return [failed, waiting]
  }

  it('removes only the dead letter, and is recorded as cancel', async () => {
    await using stage = await start()
    const { coord, cli } = stage
    const jobs = await failAndResubmit(coord)
    assert.equal((await cli('jobs renewals cancel ann --failed')).code, 0)
    assert.deepEqual(await countsOf(jobs), [0, 1])
    assert.match((await cli('history')).out, /cancel/)
    const again = await cli('jobs renewals cancel ann --failed')
    assert.deepEqual([again.code, await countsOf(jobs)], [1, [0, 1]])
    assert.match(again.text, /has no dead letter/)
    assert.equal((await cli('jobs renewals cancel anm --failed')).code, 3)
  })

  it('is needed, because a plain cancel removes both', async () => {
    await using stage = await start()
    const jobs = await failAndResubmit(stage.coord)
    await stage.cli('jobs renewals cancel ann')
    assert.deepEqual(await countsOf(jobs), [0, 0])
  })
})

describe('jobs NAME pause', () => {
  it('says that an import will end the pause, but not if a member named import has paused the queue', async () => {
    await using stage = await start('current', 'import')
    const { coord, cli } = stage
    for (const name of ['restored', 'own']) await coord.jobs(name).submit('job')
    await coord.jobs('own').pause()
    await pauseJobs(coord.namespace('/', { valueEncoding: 'view' }), '/jobs/restored', undefined)
    const [restored, own] = [await cli('jobs restored pause'), await cli('jobs own pause')]
    assert.deepEqual([restored.code, own.code], [0, 0])
    assert.match(restored.text, /already paused by an import, which resumes it at its end/)
    assert.doesNotMatch(own.text, /import/)
  })
})
