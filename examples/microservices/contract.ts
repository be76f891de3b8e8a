/** The contract between the services: the format of an order, and the job queue that billing offers. */
import type { Client } from 'embedded-coord'
import type { Jobs } from 'embedded-coord/recipes'
import { BadRequest } from '../fleet/json-server.ts'

export interface Order {
  readonly id: string
  readonly items: number
}

export const invoiceJobs = (coord: Client<unknown>): Jobs<Order, void> => coord.namespace('/billing').jobs('invoices')

export function parseOrder(body: unknown): Order {
  const { id, items } = (body ?? {}) as Partial<Order>
  if (typeof id !== 'string' || !/^[\w-]{1,64}$/.test(id)) throw new BadRequest('id must be 1 to 64 letters or digits')
  return { id, items: parseItems(items) }
}

export function parseItems(value: unknown): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value > 0) return value
  throw new BadRequest('the number of items must be a positive integer')
}
