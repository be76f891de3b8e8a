/**
 * A member restarts and all of its clients reconnect at once. Set CLIENTS=10000 for a larger run, which needs a
 * matching open file limit (`ulimit -n`) and is slow because the clients run on the same machine.
 */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { built } from '../../support/bundle.ts'
import { ask, Children, kill, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import type { AppTask } from './returning-app.ts'

const script = await built('test/integration/deployments/returning-app.ts')
const count = Number(process.env['CLIENTS'] ?? 500)
const perProcess = 2500

describe(`${count} clients of a member that restarts`, () => {
  for (const [name, loginMs] of Object.entries({ 'are let in at once': 0, 'are checked for 150 ms each': 150 }))
    it(`all reconnect and keep their sessions if they ${name}`, async () => {
      const [port] = (await freePorts(1)) as [number]
      using dir = new TempFolder()
      await using children = new Children()
      const start = async (task: AppTask): Promise<ChildProcess> => {
        const child = children.add(startProgram(script))
        await ask(child, task)
        return child
      }
      const serving = { role: 'member', dir: dir.path, port, loginMs } as const
      let member = await start(serving)
      const processes: ChildProcess[] = []
      for (let first = 0; first < count; first += perProcess) {
        const names = Array.from(
          { length: Math.min(perProcess, count - first) },
          (_, index) => `client-${first + index}`,
        )
        processes.push(await start({ role: 'clients', address: `ws://127.0.0.1:${port}`, names }))
      }
      // Stop the clients so that they use no CPU during the restart and all notice it at the same time.
      for (const one of processes) one.kill('SIGSTOP')
      await kill(member)
      member = await start(serving)
      const begun = performance.now()
      for (const one of processes) one.kill('SIGCONT')
      const answers = await Promise.all(processes.map((one) => ask(one, 'go')))
      const seconds = Math.round((performance.now() - begun) / 1000)
      const { logins = 0, sessions, cpuMs = 0 } = await ask<Record<string, number>>(member, 'go')
      const each = `${(cpuMs / count).toFixed(1)} ms of the member's CPU time for each`
      console.log(`      ${seconds} s after the restart, all are served; ${logins} logins, ${each}`)
      assert.deepEqual([sessions, ...answers], [count, ...answers.map(() => ({ lost: 0 }))])
      // A few clients may have been disconnected during authentication and logged in again.
      assert.ok(logins >= count && logins < 1.5 * count, `${logins} logins`)
    }).timeout(3_600_000)
})
