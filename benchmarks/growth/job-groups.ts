/** Scaling cases that operate each of many small groups, which would be quadratic if a call scanned the queue. */
import type { JobGroup } from 'embedded-coord/recipes'
import { type Case, each } from './case.ts'

const perGroup = (name: string, act: (group: JobGroup<string>) => Promise<unknown>): Case => ({
  name: `job groups: ${name}`,
  size: 500,
  prepare: async (coord, count) => {
    const hooks = coord.jobs<string>('hooks')
    const submit = (index: number) => hooks.submit('', { group: `${index}`, orderKey: 'order' })
    const worker = await hooks.work(() => Promise.reject(new Error('status 500')), { capacity: 100, attempts: 1 })
    worker.on('failed', () => {})
    // Each group has a dead letter, and three jobs behind it.
    await each(count, async (index) => (await submit(index)).result().catch(() => {}))
    await worker.close()
    await each(3 * count, (index) => submit(index % count))
    return () => each(count, (index) => act(hooks.group(`${index}`)))
  },
})

export const jobGroups: readonly Case[] = [
  perGroup('list', (group) => Promise.all([group.list('waiting'), group.list('failed')])),
  perGroup('retry', (group) => group.retry()),
  perGroup('cancel', (group) => group.cancel()),
]
