/**
 * The host name lookup that all outgoing connections and DNS discovery share. See host-resolver.ts for the scheduling.
 */
import dns, { type LookupAddress } from 'node:dns'
import type { LookupFunction } from 'node:net'
import { clearTimeout, monotonicNow, nextTick, setTimeout } from './ambient.ts'
import { type HostQuery, HostResolver } from './host-resolver.ts'

/**
 * Resolves a host name with `dns.lookup`. `dns.lookup` is not cached at import time, because applications and
 * instrumentation may patch it later.
 */
function systemLookup({ hostname, ...options }: HostQuery): Promise<readonly LookupAddress[]> {
  return new Promise((resolve, reject) => {
    dns.lookup(hostname, { ...options, all: true }, (error, addresses) => (error ? reject(error) : resolve(addresses)))
  })
}

const resolver = new HostResolver({
  lookup: systemLookup,
  now: monotonicNow,
  after(ms, callback) {
    const timer = setTimeout(callback, ms).unref()
    return () => clearTimeout(timer)
  },
})

/** Resolves a host name to its current addresses. */
export const resolveHost = (hostname: string): Promise<readonly LookupAddress[]> => resolver.resolve({ hostname })

/**
 * A `lookup` option for `net.connect` and the APIs built on it. It falls back to the last known addresses while DNS is
 * slow or down.
 */
export const lookupForDial: LookupFunction = (hostname, { family, hints, all }, callback) => {
  // The callback runs outside of the promise chain, so that its exceptions do not become rejections.
  resolver.resolveOrLastKnown({ hostname, family, hints }).then(
    (addresses) => {
      const [first] = addresses
      nextTick(() => (all ? callback(null, [...addresses]) : callback(null, first?.address ?? '', first?.family)))
    },
    (error: NodeJS.ErrnoException) => nextTick(() => callback(error, '')),
  )
}
