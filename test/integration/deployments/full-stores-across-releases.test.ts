/** The data of a member of 0.14.0 opens without more memory. */
import assert from 'node:assert/strict'
import { built } from '../../support/bundle.ts'
import { Children, nextMessage, startProgram } from '../../support/children.ts'
import { TempFolder } from '../../support/temp-folder.ts'

describe('the data of a full member', () => {
  it('opens in the heap in which 0.14.0 has filled it with protected stores', async () => {
    using folder = new TempFolder()
    await using children = new Children()
    const program = await built('test/integration/processes/protected-stores.ts')
    const run = (...args: string[]) =>
      nextMessage<number>(children.add(startProgram(program, args, { execArgv: ['--max-old-space-size=64'] })))
    const [store, restored, snapshot] = [folder.at('store'), folder.at('restored'), folder.at('snapshot')]
    const users = await run('fill', '0.14.0', store, snapshot)
    assert.equal(users, 10_000)
    assert.equal(await run('read', 'current', store), users)
    assert.equal(await run('read', 'current', restored, snapshot), users)
    // The restored store begins with a checkpoint, whereas the first may have only a log.
    assert.equal(await run('read', 'current', restored), users)
  })
})
