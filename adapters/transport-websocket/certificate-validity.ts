/**
 * Checks a member's own certificate as its peers will check it: the certificate must be within its validity period and
 * signed by `ca`.
 */
import type { X509Certificate } from 'node:crypto'
import { minOf } from '../../lib/base/arrays.ts'
import { parseCertificates } from '../http-shared/pem.ts'
import type { TlsOptions } from './limits.ts'

const expiryWarningMs = 14 * 86_400_000

const startOf = ({ validFrom }: X509Certificate): number => Date.parse(validFrom)
const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo)
const dateOf = (ms: number): string => new Date(ms).toISOString()

export class CertificateChain {
  /** The chain from the member's certificate up to the last issuer that was found. */
  readonly #chain: X509Certificate[] = []
  /**
   * Whether the chain leads to a certificate in `ca`. Always true if `ca` is empty: Node then trusts the public CAs,
   * which this class does not check.
   */
  readonly isTrusted: boolean
  readonly #trusted: readonly X509Certificate[]

  constructor({ cert, ca }: Pick<TlsOptions, 'cert' | 'ca'>) {
    const presented = cert ? parseCertificates('tls.cert', cert) : []
    this.#trusted = ca ? parseCertificates('tls.ca', ca) : []
    // As in OpenSSL, prefer trusted CAs over the presented chain when looking for an issuer. If a reissued CA is listed
    // twice, prefer the certificate that expires later.
    const issuers = [...this.#trusted.toSorted((a, b) => endOf(b) - endOf(a)), ...presented]
    for (let next = presented[0]; next !== undefined && !this.#chain.includes(next); ) {
      const subject: X509Certificate = next
      this.#chain.push(subject)
      next = issuers.find((issuer) => issuer.subject === subject.issuer && subject.verify(issuer.publicKey))
    }
    this.isTrusted = !ca || !cert || this.#chain.some((certificate) => this.#trusted.includes(certificate))
  }

  /** The earliest expiry in the chain, in milliseconds since the Unix epoch. */
  get expiresAt(): number | undefined {
    return this.#chain.length === 0 ? undefined : minOf(this.#chain.map(endOf))
  }

  /** Describes a certificate in the chain that has expired at `now`, if any. */
  expired(now: number): string | undefined {
    const found = this.#chain.find((certificate) => endOf(certificate) <= now)
    return found && `${this.#nameOf(found)} expired at ${dateOf(endOf(found))}`
  }

  /** Returns the reason why peers would reject the chain at `now`, or undefined if they would accept it. */
  fault(now: number): string | undefined {
    const early = this.#chain.find((certificate) => startOf(certificate) > now)
    if (early !== undefined)
      return `${this.#nameOf(early)} is not valid before ${dateOf(startOf(early))}; check the clock`
    if (!this.isTrusted) return 'tls.cert is not signed by a CA in tls.ca, or an intermediate certificate is missing'
    return this.expired(now)
  }

  /**
   * Describes a certificate that expires within 14 days, or within a quarter of its lifetime if that is shorter. The
   * shorter threshold avoids warnings about short-lived certificates that are renewed automatically.
   */
  expiring(now: number): string | undefined {
    const found = this.#chain.find(
      (certificate) =>
        endOf(certificate) - now < Math.min(expiryWarningMs, (endOf(certificate) - startOf(certificate)) / 4),
    )
    return found && `${this.#nameOf(found)} expires at ${dateOf(endOf(found))}`
  }

  #nameOf(certificate: X509Certificate): string {
    if (certificate === this.#chain[0]) return 'the certificate in tls.cert'
    return `the CA ${JSON.stringify(certificate.subject)} in ${this.#trusted.includes(certificate) ? 'tls.ca' : 'tls.cert'}`
  }
}
