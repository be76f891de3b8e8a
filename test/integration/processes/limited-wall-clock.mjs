/** Stops the wall clock at `WALL_MS_MAX`. Preload it, because the library keeps the `Date.now` that it finds. */
const { now } = Date
Date.now = () => Math.min(now(), Number(process.env.WALL_MS_MAX ?? Number.POSITIVE_INFINITY))
