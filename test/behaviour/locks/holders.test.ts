/**
 * Recipes, clients and operators agree on the holders and waiters of a lock, even with unrelated nodes under its path.
 */
import assert from 'node:assert/strict'
import { Operator } from '../../../lib/operator/index.ts'
import { isContender, isLease, isWaiter } from '../../../lib/recipes/locks/contenders.ts'
import { all, type ChildNames, holdersAndWaitersIn } from '../../../lib/recipes/locks/holders.ts'
import { inSequence } from '../../../lib/recipes/locks/sequences.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { Random } from '../../../lib/testing/random.ts'

const sequence = (number: number): string => `${number}`.padStart(10, '0')
const id = 'f'.repeat(32)
/** Names of application nodes, with and without sequence numbers. */
const others = ['note', `note-${sequence(7)}`, sequence(3), `${id}-note`]

/** Generates contender names in random order. `kinds` lists the suffixes of the lock nodes. */
function folderOf(random: Random, size: number, kinds: readonly string[]) {
  const numbers = Array.from({ length: size }, (_, index) => sequence(2_147_483_000 + index * 3))
  numbers.sort(() => random.random() - 0.5)
  return {
    names: [...others, ...(kinds.length === 0 ? [] : numbers.map((number) => `a${random.pick(kinds)}${number}`))],
    leases: [...others, ...numbers.slice(0, size / 2).map((number) => `${id}-${number}`)],
    line: [...others, ...numbers.slice(size / 3).map((number) => `${id}-${number}`)],
  }
}

/** A reference implementation that sorts all names. */
function sorted({ names, leases, line }: ChildNames) {
  const contenders = inSequence([...names].filter(isContender))
  const writer = contenders.findIndex((name) => name.includes('__lock__'))
  const count = writer === -1 ? contenders.length : Math.max(1, writer)
  const at = (folder: string, some: readonly string[]) => some.map((name) => `${folder}/${name}`)
  return {
    holders: [...at('/a', contenders.slice(0, count)), ...at('/a/leases', [...leases].filter(isLease))],
    waiting: [...at('/a', contenders.slice(count)), ...at('/a/line', inSequence([...line].filter(isWaiter)))],
  }
}

describe('the list of lock holders and waiters', () => {
  for (const kinds of [[], ['__lock__'], ['__rlock__'], ['__lock__', '__rlock__', '__rlock__', '__rlock__']]) {
    it(`is ordered by sequence number: ${kinds.join() || 'leases'}`, () => {
      for (let seed = 1; seed <= 20; seed += 1) {
        const folder = folderOf(new Random(seed, 'names'), seed * 3, kinds)
        const { holders, waiting } = sorted(folder)
        const seen = holdersAndWaitersIn('/a', folder, all)
        assert.deepEqual([seen.holders, seen.waiting], [holders, waiting])
        const few = holdersAndWaitersIn('/a', folder, { holders: 2, waiting: 3 })
        assert.deepEqual([few.holders, few.waiting], [holders.slice(0, 2), waiting.slice(0, 3)])
        assert.deepEqual([few.holderCount, few.waitingCount], [holders.length, waiting.length])
      }
    })
  }

  it('is the same in lockStatus() and the operator API, and is consistent with tryLock()', async () => {
    await using ensemble = await createTestEnsemble({ size: 2, seed: 1 })
    const [a, b] = ensemble.coords
    const operator = new Operator(a)
    /** Asserts that all APIs agree, and returns whether the lock and the semaphore are free. */
    const agree = async (): Promise<readonly [lock: boolean, semaphore: boolean]> => {
      await ensemble.until(a.sync())
      const { locks } = await ensemble.until(operator.locks())
      for (const path of ['/l', '/s']) {
        const status = await ensemble.until(a.lockStatus(path))
        const paths = (some: readonly { readonly path: string }[]) => some.map((one) => one.path)
        const seen = await ensemble.until(operator.lock(path))
        assert.deepEqual([paths(seen.holders), paths(seen.waiting)], [paths(status.holders), paths(status.waiting)])
        const listed = locks.find((lock) => lock.path === path)
        if (listed !== undefined)
          assert.deepEqual([listed.holders, listed.waiting], [seen.holders, seen.waiting], `${path} in the list`)
      }
      const tried = [await ensemble.until(a.tryLock('/l')), await ensemble.until(a.semaphore('/s', 1).tryAcquire())]
      const isFree = tried.map((lock) => lock !== undefined)
      await ensemble.until(Promise.all(tried.map(async (lock) => lock?.release())))
      return [isFree[0] === true, isFree[1] === true]
    }
    for (const path of ['/l', '/s/line', '/s/leases'])
      for (const name of others) {
        await ensemble.until(b.create(`${path}/${name}`, undefined, { parents: true }))
        await ensemble.until(b.create(`${path}/e${name}`, undefined, { mode: 'ephemeral' }))
      }
    assert.deepEqual(await agree(), [true, true])
    const lock = await ensemble.until(b.lock('/l', { shared: true }))
    const lease = await ensemble.until(b.semaphore('/s', 1).acquire())
    const waiting = [b.lock('/l'), b.semaphore('/s', 1).acquire()]
    await ensemble.advance(100)
    assert.deepEqual(await agree(), [false, false])
    await ensemble.until(Promise.all([lock.release(), lease.release()]))
    for (const next of await ensemble.until(Promise.all(waiting))) await ensemble.until(next.release())
    // Simulate a restored backup, in which the waiter nodes have become persistent.
    for (const path of [lock.path, `/s/line/${id}-${sequence(0)}`]) await ensemble.until(b.create(path))
    assert.deepEqual(await agree(), [false, false])
  })
})
