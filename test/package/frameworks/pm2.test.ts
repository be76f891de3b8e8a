import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../integration/sockets/fixture.ts'
import { freePorts } from '../../support/free-ports.ts'
import { installExample } from '../../support/install.ts'
import { runScript } from '../tarball/scripts.ts'

describe('the PM2 example', () => {
  let folder = ''
  const env = { PM2_HOME: '', PM2_DISCRETE_MODE: '1', COORD_PORT: '' }

  before(async () => {
    folder = installExample('pm2')
    env.PM2_HOME = mkdtempSync(join(tmpdir(), 'pm2-'))
    env.COORD_PORT = `${await threeInARow()}`
  })

  after(() => {
    runScript(folder, 'stop', env)
    for (const used of [folder, env.PM2_HOME]) rmSync(used, { recursive: true })
  })

  it('runs the mailer in exactly one of three processes, before and after a reload', async () => {
    runScript(folder, 'start', env)
    await onlyOneSends()
    runScript(folder, 'reload', env)
    await onlyOneSends()
  })

  /** Asserts that the next mails all come from the same process. */
  async function onlyOneSends(): Promise<void> {
    const logged = linesOf(env.PM2_HOME)
    const mails = await until(
      'ten mails are sent',
      () => {
        const all = linesOf(env.PM2_HOME)
        const added = [...all].flatMap(([file, lines]) => lines.slice(logged.get(file)?.length ?? 0))
        return added.length >= 10 && added
      },
      120_000,
    )
    assert.equal(new Set(mails).size, 1, mails.join('\n'))
  }
})

/** The first of three consecutive free ports. */
async function threeInARow(): Promise<number> {
  for (;;) {
    const [first = 0, , last] = await freePorts(3)
    if (last === first + 2) return first
  }
}

/** Returns the lines of each process's log, keyed by log file. */
function linesOf(home: string): ReadonlyMap<string, readonly string[]> {
  const logs = join(home, 'logs')
  return new Map(
    readdirSync(logs)
      .filter((name) => name.includes('-out'))
      .map((name) => [name, readFileSync(join(logs, name), 'utf8').trim().split('\n').filter(Boolean)]),
  )
}
