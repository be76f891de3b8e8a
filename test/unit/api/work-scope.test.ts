import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { mock } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { currentScope, inScope } from '../../../lib/api/work-scope.ts'
import { createContextStorage } from '../../../lib/system/ambient.ts'
import { until } from '../../support/until.ts'

describe('the async context of running work @slow', () => {
  afterEach(() => mock.restoreAll())

  it('is disabled only when all work has ended, and works again afterwards', async () => {
    const run = mock.method(AsyncLocalStorage.prototype, 'run')
    const disable = mock.method(AsyncLocalStorage.prototype, 'disable')
    const storage = createContextStorage<{ isActive: boolean }>(({ isActive }) => isActive)
    const disables = (): number => disable.mock.calls.filter((call) => call.this === run.mock.calls[0]?.this).length
    for (const round of [1, 2]) {
      const work = { isActive: true }
      storage.run({ isActive: false }, () => {})
      assert.equal(await storage.run(work, () => sleep(150).then(() => storage.getStore())), work)
      assert.equal(disables(), round - 1)
      work.isActive = false
      await until('the storage is disabled', () => disables() === round)
    }
  })

  it('lasts for as long as a scope is active', async () => {
    const scope = { isActive: true }
    assert.equal(await inScope(scope, () => sleep(250).then(currentScope)), scope)
    scope.isActive = false
  })
})
