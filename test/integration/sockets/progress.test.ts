import assert from 'node:assert/strict'
import { ClassicLevel } from 'classic-level'
import { type Coord, joinEnsemble, type Progress } from '../../../lib/index.ts'
import { TempFolder } from '../../support/temp-folder.ts'

async function fill(coord: Coord, nodes: number): Promise<void> {
  await Promise.all(Array.from({ length: nodes }, (_, index) => coord.create(`/node-${index}`, new Uint8Array(100))))
}

/** Asserts that the progress of `phase` never decreases and ends complete. */
function assertWhole(told: readonly Progress[], phase: Progress['phase']): void {
  const steps = told.filter((progress) => progress.phase === phase)
  const last = steps.at(-1)
  assert.ok(last !== undefined && last.total > 0 && last.done === last.total, JSON.stringify(last))
  steps.forEach(({ done, total }, index) => {
    assert.ok(done <= total && done >= (steps[index - 1]?.done ?? 0), JSON.stringify(steps))
  })
}

describe('startup progress reporting', () => {
  it('reports progress while a member receives a snapshot and the subsequent log entries', async () => {
    await using first = await joinEnsemble({ listen: { port: 0 }, storage: 'memory', name: 'first' })
    await fill(first, 3000)
    const told: Progress[] = []
    await using second = await joinEnsemble({
      listen: { port: 0 },
      storage: 'memory',
      name: 'second',
      peers: [first.member.address],
      onProgress: (progress) => told.push(progress),
    })
    assertWhole(told, 'snapshot')
    assert.ok(told.length > 3, 'a bar moves')
    const { children } = await second.getChildren('/')
    assert.equal(children.length, 3001)
  })

  it('reports progress while a member loads its store', async () => {
    using dir = new TempFolder()
    const before = await joinEnsemble({ storage: new ClassicLevel(dir.path), name: 'durable' })
    await fill(before, 500)
    await before.close()
    const told: Progress[] = []
    await using coord = await joinEnsemble({
      storage: new ClassicLevel(dir.path),
      name: 'durable',
      onProgress: (progress) => told.push(progress),
    })
    assertWhole(told, 'recovery')
    assert.equal((await coord.getChildren('/')).children.length, 501)
  })
})
