/** A client's calls resolve although the task list changes during each of its round trips. */
import assert from 'node:assert/strict'
import type { RecipeContext } from '../../../lib/api/recipe-context.ts'
import { Workers } from '../../../lib/recipes/workers/workers.ts'
import { createTestEnsemble } from '../../../lib/testing/index.ts'
import { testWith } from '../../support/with-fixture.ts'

const test = testWith(async () => {
  const ensemble = await createTestEnsemble({ size: 1, seed: 1, valueEncoding: 'json' })
  const [coord] = ensemble.coords
  const near = coord.workers('/tasks')
  await ensemble.until(near.work((ms) => ensemble.sleep(Number(ms)), { capacity: 50 }))
  const { id: lasting } = await ensemble.until(near.submit(1_000_000))
  const submit = (): Promise<never> =>
    near
      .submit(30)
      .then(() => ensemble.sleep(10))
      .then(submit)
  submit().catch(() => {})
  const context = coord.recipeContext()
  const session = new Proxy(context.session, {
    get: (target, key) => {
      const value: unknown = Reflect.get(target, key)
      if (typeof value !== 'function') return value
      const isRead = ['getData', 'getChildren', 'getNodes'].includes(String(key))
      return isRead
        ? (...call: unknown[]) => ensemble.sleep(20).then(() => value.apply(target, call))
        : value.bind(target)
    },
  })
  const far = new Workers(Object.create(context, { session: { value: session } }) as RecipeContext, '/tasks')
  return { ensemble, far, lasting, [Symbol.asyncDispose]: () => ensemble[Symbol.asyncDispose]() }
})

describe('a distant client of a busy task list', () => {
  test('gets its status, with the work that has not changed', async ({ ensemble, far, lasting }) => {
    const { workers, tasks } = await ensemble.until(far.status(), 2000)
    const { state, worker } = tasks.find(({ id }) => id === lasting) ?? {}
    assert.deepEqual([workers.length, state, worker], [1, 'running', workers[0]?.id])
  })

  test('declares partitions', async ({ ensemble, far }) => {
    await ensemble.until(far.partition({ a: 1_000_000 }), 300)
    assert.ok(await ensemble.until(ensemble.coords[0].exists('/tasks/tasks/k-a')))
  })
})
