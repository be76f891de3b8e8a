/**
 * Formats the name by which a process is displayed and searched. This file is bundled for the browser, so it may import
 * only types.
 */
import type { ServiceInstance } from '../recipes/services/service-instance.ts'
import type { ProcessView } from './shapes.ts'

/** Formats a process as `orders-2 pid 4711`, or a remote client as `10.0.0.5 pid 4711 through orders-2`. */
export function processName({ member, pid, address }: ProcessView = {}): string {
  const id = pid === undefined || address === `process ${pid}` ? '' : ` pid ${pid}`
  const name = member ?? 'unknown process'
  return address === undefined ? `${name}${id}` : `${address}${id} through ${name}`
}

/** Formats the process of a worker, after the worker's own name if that differs from its member's. */
export function workerName({ worker, ...process }: ProcessView & { readonly worker?: string | undefined }): string {
  if (process.member === undefined && process.pid === undefined) return worker ?? ''
  return `${worker === undefined || worker === process.member ? '' : `${worker}: `}${processName(process)}`
}

/** Formats where an instance of a service listens. */
export const endpointOf = ({ url, address, port }: Pick<ServiceInstance, 'url' | 'address' | 'port'>): string =>
  url ?? `${address}:${port}`
