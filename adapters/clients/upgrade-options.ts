/**
 * Resolves the `tls` and `headers` options of `connect` to the options of each WebSocket upgrade in Node.js. No message
 * quotes a header's value or a key.
 */

import { checkOptions, isObject, isPlain, isPromise, kindOf, namesOf } from '../../lib/api/options/checks.ts'
import { messageOf } from '../../lib/base/errors.ts'
import type { Clock } from '../../lib/ports/clock.ts'
import { emitWarning } from '../../lib/system/warnings.ts'
import { requireReadableTls } from '../http-shared/pem.ts'
import { anchorOptionsOf } from '../http-shared/trust-anchors.ts'
import type { ClientTlsOptions, ConnectOptions } from './connect.ts'
import { OptionFunction } from './option-function.ts'

type RequestHeaders = Readonly<Record<string, string>>

export class UpgradeOptions {
  readonly #tlsFunction: OptionFunction<ClientTlsOptions> | undefined
  readonly #headersFunction: OptionFunction<RequestHeaders> | undefined
  #tls: ClientTlsOptions | undefined
  #headers: RequestHeaders | undefined
  /** Why the last call of the `tls` function failed. It is kept so that the same warning is not repeated. */
  #tlsFailure: string | undefined

  /** Throws a `TypeError` if an option that is not a function is unusable. */
  constructor({ tls, headers }: ConnectOptions, addresses: readonly string[], clock: Clock) {
    const unencrypted = addresses.find((address) => address.startsWith('ws:'))
    if (tls !== undefined && unencrypted !== undefined)
      throw new TypeError(`tls requires wss: addresses, but ${unencrypted} would be unencrypted`)
    if (typeof tls === 'function') this.#tlsFunction = new OptionFunction('tls', clock, tls, checkTls)
    else if (tls !== undefined) this.#tls = checkTls(tls)
    if (typeof headers === 'function')
      this.#headersFunction = new OptionFunction('headers', clock, headers, checkHeaders)
    else if (headers !== undefined) this.#headers = checkHeaders(headers)
  }

  /** The options for the `WebSocket` class of ws. */
  get current(): object {
    return { ...this.#tls, ...anchorOptionsOf(this.#tls), headers: this.#headers }
  }

  get hasOrigin(): boolean {
    return Object.keys(this.#headers ?? {}).some((name) => name.toLowerCase() === 'origin')
  }

  /** Calls the options that are functions, before an attempt to connect. */
  async refresh(): Promise<void> {
    await Promise.all([this.#refreshTls(), this.#refreshHeaders()])
  }

  async #refreshHeaders(): Promise<void> {
    if (this.#headersFunction !== undefined) this.#headers = await this.#headersFunction.call()
  }

  /** Keeps the previous certificates after a failure, as a member does, because a renewal may be half written. */
  async #refreshTls(): Promise<void> {
    if (this.#tlsFunction === undefined) return
    try {
      this.#tls = await this.#tlsFunction.call()
      this.#tlsFailure = undefined
    } catch (error) {
      if (this.#tls === undefined) throw error
      const reason = messageOf(error)
      if (reason !== this.#tlsFailure) emitWarning('COORD_WARN_TLS', `this client keeps its certificates: ${reason}`)
      this.#tlsFailure = reason
    }
  }
}

const tlsNames = namesOf<ClientTlsOptions>({ ca: true, cert: true, key: true })

function checkTls(tls: unknown): ClientTlsOptions {
  if (!isObject(tls) || Array.isArray(tls) || ArrayBuffer.isView(tls) || isPromise(tls))
    throw new TypeError(`tls must be { ca, cert, key } in PEM format, not ${kindOf(tls)}`)
  checkOptions('connect', tls, tlsNames, 'tls.')
  const { ca, cert, key } = tls as ClientTlsOptions
  if ((cert === undefined) !== (key === undefined))
    throw new TypeError('a client certificate requires both tls.cert and tls.key')
  // Node.js ignores a blank part. With a blank `ca`, it would trust every public CA.
  for (const [name, part] of Object.entries({ ca, cert, key }))
    if (part !== undefined && !part?.length)
      throw new TypeError(`tls.${name} must be a non-empty string or Buffer with the contents of a PEM file`)
  requireReadableTls({ ca, cert, key })
  return { ca, cert, key }
}

/** The characters that HTTP allows in a header's name and value. */
const namePattern = /^[\w!#$%&'*+.^`|~-]+$/
const valuePattern = /^[\t\x20-\x7e\x80-\xff]*$/
const reservedPattern = /^(connection|upgrade|sec-websocket-.*)$/i

function checkHeaders(headers: unknown): RequestHeaders {
  if (!isObject(headers) || !isPlain(headers))
    throw new TypeError(`headers must be a plain object of names and values, not ${kindOf(headers)}`)
  const entries = Object.entries(headers)
  for (const [name, value] of entries) {
    // An invalid name is not quoted, because it may be a whole header line.
    if (!namePattern.test(name)) throw new TypeError('headers has a name with a character that HTTP does not allow')
    if (reservedPattern.test(name)) throw new TypeError(`headers must not contain ${name}, which WebSocket itself sets`)
    if (typeof value !== 'string') throw new TypeError(`the header ${name} must be a string, not ${typeof value}`)
    if (!valuePattern.test(value))
      throw new TypeError(`the header ${name} contains a line break or another character that HTTP does not allow`)
  }
  return Object.fromEntries(entries) as RequestHeaders
}
