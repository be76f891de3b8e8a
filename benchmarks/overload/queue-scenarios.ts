/** The rows of the overload table for queues and channels. */
import type { Scenario, Scene } from './scenario.ts'

/** Makes the other side's call every 40 ms, or as soon as the previous one has ended. Resolves once it has begun. */
function repeat({ sleep }: Scene, call: () => Promise<unknown>): Promise<void> {
  const loop = async (): Promise<never> => {
    for (;;) await Promise.all([call(), sleep(40)])
  }
  // The call in flight rejects when the measurement ends.
  loop().catch(() => {})
  return sleep(100)
}

export const queueScenarios: Readonly<Record<string, Scenario>> = {
  'queue-take': {
    input: 'an item every 40 ms',
    async prepare(scene) {
      await repeat(scene, () => scene.other.queue('/q').put(1))
      return async (client, limits) => {
        const item = await client.queue('/q').take(limits)
        item.done().catch(() => {})
      }
    },
  },
  'channel-take': {
    input: 'a value every 40 ms',
    async prepare(scene) {
      await repeat(scene, () => scene.other.synchronousQueue('/c').put(1))
      return (client, limits) => client.synchronousQueue('/c').take(limits)
    },
  },
  'channel-put': {
    input: 'a take every 40 ms',
    async prepare(scene) {
      await repeat(scene, () => scene.other.synchronousQueue('/c').take())
      return (client, limits) => client.synchronousQueue('/c').put(1, limits)
    },
  },
}
