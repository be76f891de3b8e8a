/** The gateway checks an order against the watched configuration, and forwards it to an instance of orders. */
import type { Client } from 'embedded-coord'
import type { Routes } from '../fleet/json-server.ts'
import { parseItems, parseOrder } from './contract.ts'

export async function gateway(coord: Client<unknown>): Promise<Routes> {
  // The orders service owns this value. A watch keeps the local copy current.
  const itemsMax = await coord.cache('/orders/items-max', { parse: parseItems, default: 5 })
  const orders = await coord.services.watch('orders')

  return {
    'GET /items-max': async () => [200, itemsMax.value],
    'POST /orders': async (body) => {
      const order = parseOrder(body)
      if (order.items > itemsMax.value) return [422, { error: `an order has at most ${itemsMax.value} items` }]
      const signal = AbortSignal.timeout(4_000)
      try {
        const { url } = await orders.pick({ signal })
        const response = await fetch(`${url}/orders`, { method: 'POST', body: JSON.stringify(order), signal })
        return [response.status, await response.json()]
      } catch {
        return [503, { error: 'orders is unavailable: retry with the same id' }]
      }
    },
  }
}
