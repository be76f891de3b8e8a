// An adapter for @fastify/rate-limit 11. See README.md.
export function rateLimitStore(coord, name = 'fastify-rate-limit') {
  const hits = coord.keyValue(name)
  const limiters = new Map()
  let isServing = false

  function prefixOf({ routeInfo, max, timeWindow }) {
    if (routeInfo?.url !== undefined)
      return `${[routeInfo.method, routeInfo.url, ...Object.values(routeInfo.constraints ?? {})].join(' ')} `
    const settings = [max, timeWindow].map((value) => (typeof value === 'function' ? 'dynamic' : value)).join('/')
    if (routeInfo === undefined) return `${settings} global `
    // app.rateLimit() and app.createRateLimit() name no route, so their settings and their order at startup identify them.
    if (!isServing || !limiters.has(settings)) limiters.set(settings, (limiters.get(settings) ?? 0) + 1)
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
      isServing = true
      // oxlint-disable-next-line promise/no-callback-in-promise -- the plugin's interface takes a callback
      void this.count(this.prefix + key, timeWindow, max).then((result) => callback(null, result), callback)
    }

    child(options) {
      return new Store(options)
    }
  }
}
