/** The billing service runs the jobs that orders submits, and writes one invoice per order. */
import type { Client } from 'embedded-coord'
import type { Routes } from '../fleet/json-server.ts'
import { invoiceJobs } from './contract.ts'

const centsPerItem = 250

export async function billing(coord: Client<unknown>): Promise<Routes> {
  const invoices = coord.namespace('/billing').keyValue<{ cents: number }>('invoices')
  await invoiceJobs(coord).work(
    async ({ id, items }) => {
      // A job runs again if its worker crashes. With the order's id as the key, the repeat adds no second invoice.
      await invoices.set(id, { cents: items * centsPerItem })
    },
    { capacity: 16 },
  )

  return { 'GET /invoices': async () => [200, await invoices.keys()] }
}
