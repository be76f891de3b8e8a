/**
 * Holds a member's certificates, validates them on load and monitors them for expiry.
 *
 * If the `tls` option is a function, it is called before each dial and every minute, and new connections use the
 * returned certificates. If the function fails or returns certificates that peers would reject, the last good
 * certificates stay in use.
 */

import { messageOf } from '../../lib/base/errors.ts'
import { clearInterval, setInterval, wallNow } from '../../lib/system/ambient.ts'
import { atMost, throwNoAnswer } from '../../lib/system/bounded-waits.ts'
import { systemTimers } from '../../lib/system/system-timers.ts'
import { requireReadableTls } from '../http-shared/pem.ts'
import { CertificateChain } from './certificate-validity.ts'
import type { TlsOptions } from './limits.ts'
import { requireOwnName } from './peer-certificate.ts'

/** Returns the current certificates, for example by reading their files. */
export type TlsSource = () => TlsOptions | Promise<TlsOptions>

interface CertificatesOptions {
  /** The interval at which the certificates are reloaded and checked for expiry. */
  readonly checkMs: number
  /** The member name to which this member's certificate must be issued. If undefined, the name is not checked. */
  readonly certifiedName: string | undefined
  /**
   * Whether an expired certificate is an error at startup. False if the member listens on the application's server,
   * because that server presents its own certificate and peers may never see the member's certificate.
   */
  readonly isRequired: boolean
  renewed(tls: TlsOptions): void
  warning(message: string): void
}

/** The timeout for the application's `tls` function. */
const answerTimeoutMs = 5_000
const reminderMs = 86_400_000

const parts = ['key', 'cert', 'ca'] as const

export class Certificates {
  readonly #source: TlsOptions | TlsSource
  readonly #options: CertificatesOptions
  readonly #timer: NodeJS.Timeout
  #current: { readonly tls: TlsOptions; readonly chain: CertificateChain } | undefined
  #loading: Promise<TlsOptions> | undefined
  /** Why the last certificate renewal was rejected. It is kept so that the same warning is not repeated. */
  #rejection: string | undefined
  #reminder: { readonly problem: string; readonly at: number } | undefined

  /** Throws a `TypeError` if `source` is a static set of certificates (not a function) and they are unusable. */
  constructor(source: TlsOptions | TlsSource, options: CertificatesOptions) {
    this.#source = source
    this.#options = options
    if (typeof source !== 'function') this.#accept(source)
    // Errors from the periodic reload can be ignored. If a renewal fails, `latest` emits a warning itself. If the
    // initial load fails, the code that needs the certificates also calls `latest` and reports the error.
    this.#timer = setInterval(() => void this.latest().catch(() => {}), options.checkMs).unref()
  }

  /** The expiry time of the current certificates, in milliseconds since the Unix epoch. */
  get expiresAt(): number | undefined {
    return this.#current?.chain.expiresAt
  }

  /** Reloads and returns the newest usable certificates. Rejects if none have ever been loaded. */
  latest(): Promise<TlsOptions> {
    this.#loading ??= this.#load().finally(() => {
      this.#loading = undefined
    })
    return this.#loading
  }

  close(): void {
    clearInterval(this.#timer)
  }

  async #load(): Promise<TlsOptions> {
    const tls = typeof this.#source === 'function' ? await this.#renew(this.#source) : this.#source
    this.#remind()
    return tls
  }

  async #renew(source: TlsSource): Promise<TlsOptions> {
    try {
      const next = await atMost(systemTimers, answerTimeoutMs, Promise.resolve(source()), throwNoAnswer)
      let tls = this.#current?.tls
      if (tls === undefined || !isSame(tls, next)) {
        requireAllParts(next)
        // Copy the object, because the application may mutate it later.
        tls = { key: next.key, cert: next.cert, ca: next.ca }
        this.#accept(tls)
        this.#options.renewed(tls)
      }
      this.#rejection = undefined
      return tls
    } catch (error) {
      const reason = messageOf(error)
      if (this.#current === undefined)
        throw new Error(`the tls function returned no usable certificates: ${reason}`, { cause: error })
      if (this.#rejection !== reason)
        this.#options.warning(
          `the tls function returned no usable certificates, so the previous certificates stay in use: ${reason}`,
        )
      this.#rejection = reason
      return this.#current.tls
    }
  }

  /**
   * Validates and installs certificates. A renewal is rejected if the new certificates are invalid, unless the current
   * certificates are invalid for the same reason. The initial load is more lenient: it accepts a certificate that is
   * not yet valid, because the system clock may not be set yet, and a certificate that is not signed by `ca`, because
   * peers may trust other CAs.
   */
  #accept(tls: TlsOptions): void {
    const { certifiedName, isRequired } = this.#options
    requireReadableTls(tls)
    if (certifiedName !== undefined) requireOwnName(tls.cert, certifiedName)
    const chain = new CertificateChain(tls)
    const now = wallNow()
    const previous = this.#current
    const fault = previous === undefined ? (isRequired ? chain.expired(now) : undefined) : chain.fault(now)
    if (fault !== undefined && fault !== previous?.chain.fault(now)) throw new TypeError(fault)
    if (previous?.chain.isTrusted === true && !new CertificateChain({ cert: tls.cert, ca: previous.tls.ca }).isTrusted)
      this.#options.warning(
        'the renewed tls.cert is from a CA that was not in tls.ca before, so members that have not been renewed may reject it. To replace a CA, first add the new CA to tls.ca on all members',
      )
    this.#current = { tls, chain }
  }

  /** Warns at most once a day if the current certificates are invalid or about to expire. */
  #remind(): void {
    const now = wallNow()
    const problem = this.#current?.chain.fault(now) ?? this.#current?.chain.expiring(now)
    if (problem === undefined || (problem === this.#reminder?.problem && now - this.#reminder.at < reminderMs)) return
    this.#reminder = { problem, at: now }
    this.#options.warning(
      `${problem}. Without valid certificates, this member cannot open new connections to its peers`,
    )
  }
}

/**
 * Throws a `TypeError` if `key`, `cert` or `ca` is missing or empty. Without `ca`, Node would trust every public CA.
 */
function requireAllParts(tls: TlsOptions): void {
  for (const part of parts) {
    if (tls?.[part] === undefined || tls[part].length === 0) throw new TypeError(`${part} is missing or empty`)
  }
}

const isSame = (a: TlsOptions, b: TlsOptions): boolean =>
  parts.every((part) => b?.[part] !== undefined && Buffer.from(a[part]).equals(Buffer.from(b[part])))
