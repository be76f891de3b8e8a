/** Tests of processes that end after `unref()`, for the gate's Node.js and for every runtime of the matrix. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { World } from '../../integration/sockets/fixture.ts'
import { run } from './crash-handlers.ts'
import type { Command } from './project.ts'

export function normalExitSuite(command: (program: string, ...args: string[]) => Command): void {
  const optionsIn = {
    share: (folder: string) => ({ share: join(folder, 'coord') }),
    storage: (directory: string) => ({ directory }),
    thread: (directory: string) => ({ directory, thread: true }),
  }
  for (const [mode, optionsOf] of Object.entries(optionsIn))
    it(`frees the lock of a process that has ended normally, with ${mode}`, async () => {
      await using world = new World()
      const tool = command('unref', 'lock', JSON.stringify(optionsOf(world.folder())))
      // The session's timeout is far longer than the limit of a run.
      for (let runs = 0; runs < 2; runs++) assert.equal(run(tool).stdout, 'locked\n')
    })
}
