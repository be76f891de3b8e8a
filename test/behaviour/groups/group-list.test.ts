/** Many views of one group in one process share a member list, but behave independently. */
import assert from 'node:assert/strict'
import type { GroupView } from '../../../lib/recipes/groups/group.ts'
import { createTestEnsemble } from '../modes/mode.ts'
import { onCall } from '../recipes/fixture.ts'

/** Records each event together with the view's members at that moment. */
function note(view: GroupView<string>): string[] {
  const told: string[] = []
  const line = (what: string, name: string | undefined): void => {
    told.push(`${what} ${name}: ${view.members.map((member) => member.name).join(' ')}`)
  }
  view.on('joined', ({ name }) => line('joined', name))
  view.on('left', ({ name }) => line('left', name))
  view.on('updated', ({ name }) => line('updated', name))
  return told
}

describe('several watchers of one group in a process @slow', () => {
  it('share the reads that a membership change triggers', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const group = a.group('/group')
    const crew = await ensemble.until(Promise.all(Array.from({ length: 100 }, () => group.join('x'))))
    await ensemble.advance(100)
    let reads = 0
    onCall(a.session, 'readNow', () => (reads += 1))
    let told = 0
    for (const view of crew) view.on('updated', () => (told += 1))
    await ensemble.until(crew[7]?.update('y') as Promise<void>)
    await ensemble.advance(100)
    assert.equal(told, crew.length)
    assert.ok(reads < 10, `${reads}`)
    assert.ok(crew.every(({ members }) => members.some(({ data }) => data === 'y')))
  })

  it('emit the same events in the same order until they close', async () => {
    await using ensemble = await createTestEnsemble({ size: 1, valueEncoding: 'utf8' })
    const [a] = ensemble.coords
    const group = a.group('/group')
    const views = await ensemble.until(Promise.all([group.watch(), group.watch(), group.watch()]))
    const [first, second, third] = views.map(note)
    // Close one view while the other views are being notified.
    views[0]?.on('left', () => void views[1]?.close())
    const ann = await ensemble.until(group.join('', { name: 'ann' }))
    await ensemble.advance(10)
    // Mutating the returned array must not affect any view.
    const own = views[0]?.members as unknown[]
    own.length = 0
    const bob = await ensemble.until(group.join('', { name: 'bob' }))
    await ensemble.advance(10)
    await ensemble.until(ann.update('x'))
    await ensemble.advance(10)
    await ensemble.until(ann.leave())
    await ensemble.advance(10)
    const before = ['joined ann: ann', 'joined bob: ann bob', 'updated ann: ann bob']
    assert.deepEqual(first, [...before, 'left ann: bob'])
    assert.deepEqual(second, before)
    assert.deepEqual(third, first)
    assert.deepEqual(bob.members, third && views[2]?.members)
  })

  it('start with an up-to-date member list, even if another watch() call was aborted', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
    const [, b] = ensemble.coords
    const group = b.group('/group')
    await using _first = await ensemble.until(group.watch())
    for (let size = 1; size <= 20; size += 1) {
      await ensemble.until(group.join('', { name: `${size}` }))
      const signal = AbortSignal.abort()
      await assert.rejects(ensemble.until(group.watch({ signal })), { name: 'AbortError' })
      const [one, other] = await ensemble.until(Promise.all([group.watch(), group.watch()]))
      assert.deepEqual([one.size, other.size], [size, size])
      await Promise.all([one.close(), other.close()])
    }
  })

  it('all recover the full member list after a partition expires their session', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, valueEncoding: 'utf8' })
    const [a, b, c] = ensemble.coords
    const group = b.group('/group')
    const crew = await ensemble.until(Promise.all(Array.from({ length: 20 }, () => group.join(''))))
    const before = new Set(crew[0]?.members.map(({ joinedZxid }) => joinedZxid))
    ensemble.partition([b], [a, c])
    await ensemble.advance(20_000)
    ensemble.heal()
    await ensemble.advance(10_000)
    for (const { members } of crew) {
      assert.equal(members.length, crew.length)
      assert.ok(members.every(({ joinedZxid }) => !before.has(joinedZxid)))
    }
    const late = await ensemble.until(group.watch())
    assert.deepEqual(late.members, crew[3]?.members)
  })

  it('are cancelled independently when they are created while there is no quorum', async () => {
    await using ensemble = await createTestEnsemble({ size: 3, sessionTimeoutMs: 60_000 })
    const [a, b, c] = ensemble.coords
    const group = a.group('/group')
    await ensemble.until(group.watch())
    ensemble.partition([a], [b, c])
    await ensemble.advance(4_000)
    const abort = new AbortController()
    const early = assert.rejects(group.watch({ signal: abort.signal }), { code: 'ABORT_ERR' })
    await ensemble.advance(9_000)
    const late = group.watch()
    await ensemble.advance(2_000)
    abort.abort()
    ensemble.heal()
    await ensemble.until(Promise.all([early, late]))
  })
})
