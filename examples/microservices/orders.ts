/** The orders service records an order under a fenced lock, and passes it to billing as a job. */
import type { Client } from 'embedded-coord'
import type { Routes } from '../fleet/json-server.ts'
import { invoiceJobs, type Order, parseItems, parseOrder } from './contract.ts'

export async function orders(coord: Client<unknown>): Promise<Routes> {
  const own = coord.namespace('/orders')
  const itemsMax = await own.cache('/items-max', { parse: parseItems, default: 5 })
  const invoices = invoiceJobs(coord)

  /** Adds an order to the total of sold items. Resolves with false if the order was already recorded. */
  const record = ({ id, items }: Order): Promise<boolean> =>
    own.withLock(
      '/lock',
      async (lock) => {
        if (await own.exists(`/sold/${id}`)) return false
        if (!(await own.exists('/sold'))) await own.create('/sold', 0)
        const { data: sold = 0 } = await own.getData<number>('/sold')
        await own.multi(
          [
            { type: 'create', path: `/sold/${id}`, data: items },
            { type: 'setData', path: '/sold', data: sold + items },
          ],
          { ifHeld: lock }, // The ensemble rejects the write if this process has lost the lock.
        )
        return true
      },
      { timeoutMs: 10_000 }, // Requests would otherwise pile up during an outage.
    )

  return {
    'POST /orders': async (body) => {
      const order = parseOrder(body)
      const isNew = await record(order)
      // Also submit for a retried request, because its first attempt may have crashed before this line.
      await invoices.submit(order, { id: order.id })
      return [isNew ? 201 : 200, order]
    },
    'GET /sold': async () => [200, (await own.exists('/sold')) ? (await own.getData('/sold')).data : 0],
    'PUT /items-max': async (body) => {
      await itemsMax.set(parseItems(body))
      return [200, body]
    },
  }
}
