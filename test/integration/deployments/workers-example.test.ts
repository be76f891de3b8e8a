import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { outputOf } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('examples/workers', () => {
  before(function () {
    if (process.platform !== 'linux') this.skip()
  })

  it('counts visits across all workers, and exactly one worker writes the report', async () => {
    using folder = new TempFolder()
    const [PORT] = await freePorts(1)
    const env = { ...process.env, PORT: `${PORT}` }
    const server = spawn(process.execPath, ['--import', 'tsx', 'examples/workers/server.ts', folder.at('coord')], {
      env,
    })
    const output = outputOf(server)
    const said = (text: string): number => output().split(text).length - 1
    try {
      while (said('listens') < 4 || said('writes the report') < 1) {
        assert.equal(server.exitCode, null, output())
        await sleep(50)
      }
      const visits = Array.from({ length: 12 }, async () => (await fetch(`http://127.0.0.1:${PORT}`)).text())
      const counts = (await Promise.all(visits)).map((text) => Number(text.split('visit ')[1]))
      assert.deepEqual(
        counts.sort((one, other) => one - other),
        Array.from({ length: 12 }, (_, index) => index + 1),
      )
      assert.equal(said('writes the report'), 1)
    } finally {
      server.kill()
      await once(server, 'close')
    }
  })
})
