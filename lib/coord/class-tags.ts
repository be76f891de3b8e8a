/**
 * Gives the public classes a `Symbol.toStringTag`, as the platform's classes have. Vue's `ref` and `reactive` wrap an
 * object without one in a Proxy, through which its private fields cannot be read.
 */
import { Emitter } from '../api/events/emitter.ts'
import { Transaction } from '../api/transaction.ts'
import { Watch } from '../api/watches/watch.ts'
import { Barrier } from '../recipes/barriers/barrier.ts'
import { DoubleBarrier } from '../recipes/barriers/double-barrier.ts'
import { Counter } from '../recipes/counters/counter.ts'
import { Ids, Names } from '../recipes/counters/names.ts'
import { Entities } from '../recipes/entities/entities.ts'
import { Job } from '../recipes/jobs/job.ts'
import { JobGroup } from '../recipes/jobs/job-group.ts'
import { Jobs } from '../recipes/jobs/jobs.ts'
import { KeyValue } from '../recipes/key-value/key-value.ts'
import { FenceGate } from '../recipes/locks/fencing.ts'
import { Held } from '../recipes/locks/held.ts'
import { MultiLock } from '../recipes/locks/lock.ts'
import { Semaphore } from '../recipes/locks/semaphore.ts'
import { Queue } from '../recipes/queues/queue.ts'
import { SynchronousQueue } from '../recipes/queues/synchronous-queue.ts'
import { RateLimit } from '../recipes/rate-limits/rate-limit.ts'
import { Registration } from '../recipes/services/registration.ts'
import { TopicSubscription } from '../recipes/topics/subscription.ts'
import { Topic } from '../recipes/topics/topic.ts'
import { SubmittedTask, Workers } from '../recipes/workers/workers.ts'

export function tagClasses(): void {
  const classes = [
    ...[Emitter, Transaction, Watch, Held, MultiLock, Semaphore, FenceGate, Barrier, DoubleBarrier],
    ...[Job, JobGroup, Jobs, Workers, SubmittedTask, Queue, SynchronousQueue, Topic, TopicSubscription],
    ...[Registration, Names, Ids, Counter, KeyValue, RateLimit, Entities],
  ]
  for (const { prototype } of classes)
    Object.defineProperty(prototype, Symbol.toStringTag, {
      configurable: true,
      get(this: object): string {
        return this.constructor.name
      },
    })
}
