// An adapter for @nestjs/throttler 6. See README.md.
export function throttlerStorage(coord) {
  const hits = coord.keyValue('throttler')
  return {
    async increment(key, ttl, limit, blockDuration) {
      let { value, leftMs } = await hits.add(key, 1, { ttlMs: ttl })
      if (value === limit + 1 && blockDuration > 0) {
        // The first request above the limit starts the block, which lasts until the counter expires.
        await hits.set(key, value, { ttlMs: blockDuration })
        leftMs = blockDuration
      }
      const seconds = Math.ceil(leftMs / 1000)
      return { totalHits: value, timeToExpire: seconds, isBlocked: value > limit, timeToBlockExpire: seconds }
    },
  }
}
