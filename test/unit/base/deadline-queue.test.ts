import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { DeadlineQueue } from '../../../lib/base/deadline-queue.ts'
import { Heap } from '../../../lib/base/heap.ts'

describe('DeadlineQueue', () => {
  afterEach(() => mock.restoreAll())

  it('rarely rebuilds its heap when subjects are cancelled and scheduled for the same time again', () => {
    const push = mock.method(Heap.prototype, 'push')
    const queue = new DeadlineQueue()
    const subjects = Array.from({ length: 50 }, (_, index) => `queue-${index}`)
    const changes = [...subjects, ...subjects.flatMap((subject) => Array<string>(5).fill(subject))]
    for (const subject of changes) {
      queue.cancel(subject)
      queue.schedule(subject, 10)
    }
    assert.ok(push.mock.callCount() < 2 * changes.length, `${push.mock.callCount()} pushes`)
    assert.deepEqual(
      subjects.map(() => queue.take(10)),
      subjects.toSorted(),
    )
    assert.equal(queue.nextAt, undefined)
  })
})
