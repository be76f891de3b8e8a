/**
 * Trusts the certificates in `ca` as given. By default, OpenSSL accepts only a chain that ends in a self-signed root, so
 * an intermediate CA would work only together with its root, which vouches for many more certificates.
 */
import type { SecureContextOptions, Server } from 'node:tls'

type WithCa = Pick<SecureContextOptions, 'ca' | 'crl'> & { readonly allowPartialTrustChain?: boolean | undefined }

/**
 * The options to add to those of a TLS client. With `crl`, a chain must end in its root, because OpenSSL cannot check the
 * revocation of an intermediate CA without it, and would reject every certificate.
 */
export const anchorOptionsOf = (tls: WithCa | undefined): { readonly allowPartialTrustChain?: boolean } =>
  tls?.ca && !tls.crl ? { allowPartialTrustChain: tls.allowPartialTrustChain ?? true } : {}

interface WithContext {
  readonly _sharedCreds?: { readonly context?: { setAllowPartialTrustChain?(): void } }
}

/**
 * Sets the flag on the server's secure context, because a server ignores the option `allowPartialTrustChain`. Call it
 * again after `setSecureContext`. A runtime without the flag still needs the root.
 */
export function withCaAsAnchor<S extends Server>(server: S, tls: WithCa): S {
  const { _sharedCreds: credentials } = server as WithContext
  if (anchorOptionsOf(tls).allowPartialTrustChain === true) credentials?.context?.setAllowPartialTrustChain?.()
  return server
}
