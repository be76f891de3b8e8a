// An adapter for @fastify/rate-limit 11. See README.md.
export function rateLimitStore(coord) {
  const hits = coord.keyValue('fastify-rate-limit')
  return class Store {
    constructor({ continueExceeding, routeInfo }) {
      this.continueExceeding = continueExceeding
      this.prefix = routeInfo === undefined ? '' : `${routeInfo.method} ${routeInfo.url} `
    }

    async count(key, timeWindow, max) {
      const { value, leftMs } = await hits.add(key, 1, { ttlMs: timeWindow })
      if (!this.continueExceeding || value <= max) return { current: value, ttl: leftMs }
      // Restart the window. If a concurrent request has changed the counter, that request restarts the window.
      await hits.set(key, value, { ttlMs: timeWindow, ifEquals: value })
      return { current: value, ttl: timeWindow }
    }

    incr(key, callback, timeWindow, max) {
      // oxlint-disable-next-line promise/no-callback-in-promise -- the plugin's interface takes a callback
      void this.count(this.prefix + key, timeWindow, max).then((result) => callback(null, result), callback)
    }

    child(options) {
      return new Store(options)
    }
  }
}
