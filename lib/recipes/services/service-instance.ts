/** The types and validation of service instances, as registered by providers and read by consumers. */

import { isObject, kindOf, namesOf, textOf } from '../../api/options/checks.ts'
import { withoutCredentials } from '../../base/errors.ts'
import { fromJson } from '../common/json.ts'
import type { Candidate } from './balancing.ts'

/** Describes a service instance to register. */
export interface ServiceDescription {
  /** The host name or IP address of the instance. */
  readonly address: string
  /** The port of the instance, from 0 to 65535. */
  readonly port: number
  /** JSON metadata for consumers, such as a zone or a version. */
  readonly meta?: Readonly<Record<string, unknown>> | undefined
  /**
   * The instance's relative share of requests under the `'weighted'` strategy.
   * @defaultValue 1
   */
  readonly weight?: number | undefined
}

/** Describes a service instance by URL instead of address and port: `{ url: 'http://10.0.0.5:8080' }`. */
export interface ServiceUrl extends Pick<ServiceDescription, 'meta' | 'weight'> {
  /** The URL of the instance. The port is optional for `http`, `https`, `ws` and `wss`. */
  readonly url: string
}

export const descriptionParts: readonly string[] = namesOf<ServiceDescription & ServiceUrl>({
  url: true,
  address: true,
  port: true,
  meta: true,
  weight: true,
})

const defaultPorts: Readonly<Record<string, number>> = { 'http:': 80, 'ws:': 80, 'https:': 443, 'wss:': 443 }

/**
 * Copies the fields that a description has, and derives `address` and `port` from its `url`, if it has that field.
 * Throws a `TypeError` if the URL lacks a host or port.
 */
export function withAddress(given: ServiceDescription | ServiceUrl): ServiceDescription & Partial<ServiceUrl> {
  if (!isObject(given)) return given as ServiceDescription
  const parts = descriptionParts.filter((name) => name in given)
  const description = Object.fromEntries(parts.map((name) => [name, given[name]])) as unknown as ServiceDescription
  if (!('url' in description)) return description
  const { url: text, ...others } = description as unknown as ServiceUrl
  const url = typeof text === 'string' && URL.canParse(text) ? new URL(text) : undefined
  const port = Number(url?.port) || defaultPorts[url?.protocol ?? '']
  if (url === undefined || url.hostname === '' || port === undefined)
    throw new TypeError(
      `url must have a host and a port, as in 'http://10.0.0.5:8080', not ${typeof text === 'string' ? textOf(withoutCredentials(text)) : kindOf(text)}`,
    )
  return { ...others, url: text, address: url.hostname.replace(/^\[|\]$/g, ''), port }
}

/** A registered instance of a service. */
export interface ServiceInstance extends ServiceDescription, Candidate {
  /** The URL, if the instance was registered by URL. */
  readonly url?: string | undefined
  /** The unique id of the registration. It stays the same when the provider's session is replaced. */
  readonly id: string
  /** Whether the instance is draining. Draining instances are never picked. */
  readonly draining: boolean
}

/** Decodes the node data of an instance. Returns undefined if the data is invalid. */
export function instanceOf(id: string, data: Uint8Array | undefined): ServiceInstance | undefined {
  const { address, port, url, meta, weight, draining } = (fromJson(data) ?? {}) as Partial<ServiceInstance>
  try {
    const description = { address, port, meta, weight } as ServiceDescription
    checkDescription(description)
    // With a spread, each instance would get its own hidden class, which slows every loop over the instances.
    return Object.assign(description, typeof url === 'string' && { url }, { id, draining: draining === true })
  } catch {
    return undefined
  }
}

export function checkDescription(description: ServiceDescription): void {
  if (!isObject(description))
    throw new TypeError(`a service instance must be { address, port, meta?, weight? }, not ${textOf(description)}`)
  const { address, port, meta, weight } = description
  if (typeof address !== 'string' || address === '')
    throw new TypeError(`address must be a non-empty string, not ${textOf(address)}`)
  if (!Number.isInteger(port)) throw new TypeError(`port must be a whole number, not ${textOf(port)}`)
  if (port < 0 || port > 65_535) throw new RangeError(`port must be from 0 to 65535, not ${port}`)
  if (meta !== undefined && (typeof meta !== 'object' || meta === null)) throw new TypeError('meta must be an object')
  if (weight !== undefined && (typeof weight !== 'number' || !Number.isFinite(weight) || weight < 0))
    throw new RangeError(`weight must be a number of 0 or more, not ${textOf(weight)}`)
}
