/** Real processes with small heaps survive a full memory budget, a restart and the removal of their data. */
import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { built } from '../../support/bundle.ts'
import { ask, Children, kill, startProgram } from '../../support/children.ts'
import { freePorts } from '../../support/free-ports.ts'
import { TempFolder } from '../../support/temp-folder.ts'
import type { Commands } from '../processes/backlog-member.ts'

const MiB = 2 ** 20
// In a real container, Node.js chooses a small young generation itself.
const containerEnv = { ...process.env, NODE_OPTIONS: '--max-semi-space-size=1' }

async function start(heapMiB: number, options: object, directory: string, env = process.env): Promise<ChildProcess> {
  const program = await built('test/integration/processes/backlog-member.ts')
  return startProgram(program, [JSON.stringify(options), directory], {
    env,
    execArgv: [`--max-old-space-size=${heapMiB}`],
  })
}

async function run<K extends keyof Commands>(child: ChildProcess, name: K): Promise<Awaited<ReturnType<Commands[K]>>> {
  const exited = once(child, 'exit').then((ending) => assert.fail(`the member ended during ${name}: ${ending.join()}`))
  return (await Promise.race([ask<{ result: never }>(child, name), exited])).result
}

describe('members with a small heap', () => {
  it('are filled, killed, restarted through a snapshot and drained without losing a job', async () => {
    using folder = new TempFolder()
    await using children = new Children()
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const member = async (index: number): Promise<ChildProcess> => {
      const options = { name: `m${index}`, peers, listen: { port: ports[index] }, memoryBudget: 100 * MiB }
      return children.add(await start(256, options, folder.at(options.name)))
    }
    const first = await Promise.all([member(0), member(1), member(2)])
    const accepted = await run(first[0], 'fill')
    assert.ok(accepted.length > 50_000, `${accepted.length} jobs`)
    await run(first[2], 'phases')
    await kill(first[2])
    await run(first[0], 'overwrite')
    await Promise.all([kill(first[0]), kill(first[1])])

    const quorum = await Promise.all([member(0), member(1)])
    await run(quorum[0], 'phases')
    const late = await member(2)
    assert.ok((await run(late, 'phases')).includes('snapshot'))
    assert.deepEqual(new Set(await run(late, 'drain')), new Set(accepted))
    const peaks = await Promise.all([...quorum, late].map((child) => run(child, 'peakBytes')))
    assert.ok(Math.max(...peaks) < 512 * MiB, `resident bytes: ${peaks.join()}`)
  })

  for (const thread of [false, true])
    it(`are filled to the default budget, fall behind, restart and catch up${thread ? ', in a thread' : ''}`, async () => {
      using folder = new TempFolder()
      await using children = new Children()
      const ports = await freePorts(3)
      const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
      // The smallest budget applies to the whole ensemble.
      const member = async (index: number, heapMiB: number, more = {}): Promise<ChildProcess> => {
        const options = { name: `m${index}`, peers, listen: { port: ports[index] }, ...more }
        return children.add(await start(heapMiB, options, folder.at(options.name), containerEnv))
      }
      const [first, , small] = await Promise.all([member(0, 256), member(1, 256), member(2, 64, { thread })])
      await run(small, 'phases')
      const accepted = await run(first, 'fill')
      assert.ok(accepted.length > 40_000, `${accepted.length} jobs`)
      assert.equal(await run(small, 'countByListing'), accepted.length)
      await kill(small)
      await run(first, 'overwrite')

      const late = await member(2, 64, { thread })
      assert.ok((await run(late, 'phases')).includes('snapshot'))
      assert.deepEqual(new Set(await run(late, 'drain')), new Set(accepted))
    })

  it('are filled to the default budget of a container, and restart and catch up within its limit', async () => {
    using folder = new TempFolder()
    await using children = new Children()
    const ports = await freePorts(3)
    const peers = ports.map((port) => `ws://127.0.0.1:${port}`)
    const limit = 256 * MiB
    const member = async (index: number): Promise<ChildProcess> => {
      const options = { name: `m${index}`, peers, listen: { port: ports[index] } }
      const env = { ...containerEnv, MEMORY_LIMIT: `${limit}` }
      return children.add(await start(128, options, folder.at(options.name), env))
    }
    const [first, , last] = await Promise.all([member(0), member(1), member(2)])
    assert.ok((await run(first, 'fillWithValues')) > 2000)
    await run(last, 'phases')
    await kill(last)
    await run(first, 'overwrite')

    const late = await member(2)
    assert.ok((await run(late, 'phases')).includes('snapshot'))
    const peak = await run(late, 'peakBytes')
    assert.ok(peak < limit, `${peak} resident bytes`)
  })

  it('reject sleeping workflows by default before they exceed the memory of a container', async () => {
    using folder = new TempFolder()
    await using children = new Children()
    const limit = 192 * MiB
    const env = { ...containerEnv, MEMORY_LIMIT: `${limit}` }
    const child = children.add(await start(96, {}, folder.at('store'), env))
    const [count, peak] = [await run(child, 'fillWithWorkflows'), await run(child, 'peakBytes')]
    assert.ok(count > 10_000 && peak < limit, `${count} workflows, ${peak} resident bytes`)
  })

  it('reject sleeping workflows by default before the heap is exhausted', async () => {
    using folder = new TempFolder()
    await using children = new Children()
    const count = await run(children.add(await start(80, {}, folder.at('store'), containerEnv)), 'fillWithWorkflows')
    assert.ok(count > 23_000, `${count} workflows`)
  })

  it('delete more znodes at once than their changes would fit in the heap', async () => {
    using folder = new TempFolder()
    await using children = new Children()
    // With the 192 MiB young generation of Node.js 24, the result would depend on the speed of the garbage collector.
    const child = children.add(await start(40, {}, folder.at('store'), containerEnv))
    assert.ok((await run(child, 'deleteMany')) < 10)
  })
})
