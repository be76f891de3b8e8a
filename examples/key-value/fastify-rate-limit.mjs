// An adapter for @fastify/rate-limit 11. See README.md.
export function rateLimitStore(coord) {
  const hits = coord.keyValue('fastify-rate-limit')
  const limiters = new Map()

  function prefixOf({ routeInfo, max, timeWindow }) {
    if (routeInfo === undefined) return ''
    if (routeInfo.url !== undefined) return `${routeInfo.method} ${routeInfo.url} `
    // app.rateLimit() and app.createRateLimit() name no route, so their settings and their order identify them.
    const settings = [max, timeWindow].map((value) => (typeof value === 'function' ? 'dynamic' : value)).join('/')
    limiters.set(settings, (limiters.get(settings) ?? 0) + 1)
    return `${settings} ${limiters.get(settings)} `
  }

  return class Store {
    constructor(options) {
      this.continueExceeding = options.continueExceeding
      this.prefix = prefixOf(options)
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
