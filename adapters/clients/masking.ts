/** Chooses the mask of a remote client's WebSocket frames. */
import { isLoopback } from '../http-shared/requests.ts'

export const isLocalUrl = ({ hostname }: URL): boolean => isLoopback(hostname.replace(/^\[|\]$/g, ''))

/**
 * A random mask keeps a transparent proxy from mistaking a value for HTTP, but costs both sides a slow pass over every
 * byte. No such proxy can read an encrypted or local connection, so these use a zero mask, which `ws` skips.
 */
export function maskingFor(address: string): { readonly generateMask?: (mask: Buffer) => void } {
  const url = new URL(address)
  return url.protocol === 'wss:' || isLocalUrl(url) ? { generateMask: (mask) => mask.fill(0) } : {}
}
