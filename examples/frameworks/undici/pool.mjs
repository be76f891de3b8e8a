import { BalancedPool } from 'undici'

// An instance has no `url` if it was registered or updated with `address` and `port`.
const originOf = ({ url, address, port }) =>
  new URL(url ?? `http://${address.includes(':') ? `[${address}]` : address}:${port}`).origin

/** Balances requests over the available instances of a service view. */
export function poolOf(view) {
  const newPool = () =>
    // Avoid a crashed instance at once, instead of waiting for the end of its session.
    new BalancedPool([]).on('connectionError', ({ origin }) => {
      for (const instance of view.instances) if (originOf(instance) === origin) view.report(instance)
    })
  let pool = newPool()

  const update = (available) => {
    const origins = available.map(originOf)
    // Do not use removeUpstream(). Until the upstream's requests have finished, undici 7 still picks it, and fails the
    // new request. Closing the whole pool lets its requests finish too.
    if (pool.upstreams.some((origin) => !origins.includes(origin))) {
      void pool.close()
      pool = newPool()
    }
    for (const origin of origins) pool.addUpstream(origin)
  }
  update(view.available)
  view.on('change', update)

  return {
    request: (options) => pool.request(options),
    close: () => {
      view.off('change', update)
      return pool.close()
    },
  }
}
