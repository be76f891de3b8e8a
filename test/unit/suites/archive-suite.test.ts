/** Checks that the archive suite detects a `put` that is not atomic, and accepts unusual archives that are correct. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { archiveSuite } from '../../../lib/suites/index.ts'

/** An `Error` stands for an object whose download fails. */
type Objects = Map<string, Uint8Array | Error>
type Put = (objects: Objects, name: string, bytes: Uint8Array, signal: AbortSignal) => Promise<unknown>

/** Runs the test of atomicity, and resolves with the number of downloads. */
async function check(put: Put): Promise<number> {
  const objects: Objects = new Map()
  let downloads = 0
  const archive = {
    put: (name: string, bytes: Uint8Array, signal: AbortSignal) => put(objects, name, bytes, signal),
    async get(name: string) {
      downloads += 1
      const found = objects.get(name)
      if (found instanceof Error) throw found
      return found
    },
  }
  const tests: (() => Promise<void>)[] = []
  archiveSuite({
    test: (title, run) => title.includes('never incomplete') && tests.push(run),
    factory: () => ({ archive: () => archive }) as never,
  })
  await (tests[0] ?? assert.fail())()
  return downloads
}

/** A put that calls `begin`, and stores the whole object a moment later. */
const after =
  (begin: (objects: Objects, name: string) => unknown, ms = 1): Put =>
  async (objects, name, bytes) => {
    begin(objects, name)
    await sleep(ms)
    objects.set(name, bytes)
  }

const broken: Readonly<Record<string, Put>> = {
  'writes in place': after((objects, name) => objects.set(name, new Uint8Array(0))),
  'deletes the object before it repeats it': after((objects, name) => objects.delete(name)),
  'leaves a part when it is aborted': async (objects, name, bytes, signal) => {
    await sleep(1)
    objects.set(name, signal.aborted ? bytes.subarray(0, 9) : bytes)
    signal.throwIfAborted()
  },
}

describe('the conformance suite for archives @slow', () => {
  for (const [what, put] of Object.entries(broken))
    it(`detects a put that ${what}`, () => assert.rejects(check(put), /put must be atomic/))

  it('accepts a download that fails while its object is replaced', async () => {
    assert.ok((await check(after((objects, name) => objects.set(name, new Error('replaced'))))) > 0)
  })

  it('does not flood a slow archive with downloads', async () => {
    assert.ok((await check(after(() => {}, 100))) < 150)
  })
})
