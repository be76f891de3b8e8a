/** The CLI's changes and notes are the same with a member in a thread, and with a member of the last release. */
import assert from 'node:assert/strict'
import { type Coord, joinEnsemble } from '../../../../lib/index.ts'
import { lastRelease, released } from '../../../released/build.ts'
import { until } from '../../../support/until.ts'
import { runCli } from '../run-cli.ts'

const options = { listen: { port: 0 }, storage: 'memory', sessionTimeoutMs: 60_000 } as const
const members: Readonly<Record<string, () => Promise<Coord<Uint8Array>>>> = {
  'in a thread': () => joinEnsemble({ ...options, thread: true }),
  'of the last release': async () => (await released(lastRelease)).joinEnsemble(options),
}

for (const [kind, join] of Object.entries(members))
  it(`the CLI rolls back, reverts and resumes through a member ${kind}, but not as of an old zxid`, async () => {
    await using coord = await join()
    const cli = async (line: string): Promise<string> => {
      const { code, text } = await runCli(line.split(' '), { COORD_PEERS: coord.member.address })
      return `${code} ${text}`
    }
    const limit = await coord.cache('/limit')
    for (const value of ['1', '2']) await limit.set(Buffer.from(value))
    assert.match(await cli('config /limit rollback 1 --as-of 1'), /^[14] .*nothing was done/)
    assert.match(await cli('config /limit rollback 1'), /^0 rolled .* published as revision 3/)
    assert.match(await cli('revert /limit'), /^0 .*now: 2/s)
    assert.equal((await cli('history')).match(/\/limit/g)?.length, 4)

    const schedule = coord.schedule('report', { everyMs: 86_400_000 }, () => {})
    await until('the schedule exists', () => coord.exists('/schedule/report/record'))
    assert.match(await cli('schedules report pause'), /^0 paused/)
    assert.match(await cli('schedules report resume --as-of 1'), /^[14] .*nothing was done/)
    assert.match(await cli('schedules report resume'), /^0 resumed/)
    await schedule.close()
    const note = kind === 'in a thread' ? 'no process is running this schedule' : 'the member must be upgraded'
    assert.match(await cli('schedules'), new RegExp(`no process\n.*report: ${note}`))
  })
