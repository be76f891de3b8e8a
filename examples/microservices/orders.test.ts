/** Tests the orders service on an in-memory member, without ports or other services. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { joinEnsemble } from 'embedded-coord'
import { invoiceJobs } from './contract.ts'
import { orders } from './orders.ts'

await test('orders counts a repeated order once, and passes it to billing', async () => {
  await using coord = await joinEnsemble({ valueEncoding: 'json' })
  const routes = await orders(coord)
  const order = { id: 'a', items: 2 }

  assert.deepEqual(await routes['POST /orders']?.(order), [201, order])
  assert.deepEqual(await routes['POST /orders']?.(order), [200, order])
  assert.deepEqual(await routes['GET /sold']?.(undefined), [200, 2])

  const billed = await new Promise((resolve) => void invoiceJobs(coord).work(resolve))
  assert.deepEqual(billed, order)
})
