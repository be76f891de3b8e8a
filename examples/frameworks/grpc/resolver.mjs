// gRPC's resolver interface is experimental. This file needs @grpc/grpc-js 1.14 or later.
import { experimental, status } from '@grpc/grpc-js'

/** Resolves the gRPC target `coord:NAME` to the available instances of that service. */
export function registerCoordResolver(coord) {
  class CoordResolver {
    #name
    #listener
    #watching
    #view

    static getDefaultAuthority({ path }) {
      return path
    }

    constructor({ path }, listener) {
      this.#name = path
      this.#listener = listener
    }

    // gRPC calls this method to start, and again after a connection fails. The view is already current then. An answer
    // would reset gRPC's backoff, so that it asks again at once for as long as an instance is unreachable.
    updateResolution() {
      if (this.#watching === undefined) void this.#watch()
    }

    // gRPC also destroys the resolver of an idle channel, and starts it again later.
    destroy() {
      this.#watching?.abort()
      void this.#view?.close()
      this.#watching = undefined
      this.#view = undefined
    }

    async #watch() {
      this.#watching = new AbortController()
      const { signal } = this.#watching
      try {
        const view = await coord.services.watch(this.#name, { signal })
        if (signal.aborted) return await view.close()
        this.#view = view.on('change', () => this.#publish())
        this.#publish()
      } catch (error) {
        if (signal.aborted) return
        this.#watching = undefined
        this.#listener(
          experimental.statusOrFromError({ code: status.UNAVAILABLE, details: error.message }),
          {},
          null,
          '',
        )
      }
    }

    #publish() {
      if (this.#view === undefined) return
      const endpoints = this.#view.available.map(({ address, port }) => ({ addresses: [{ host: address, port }] }))
      this.#listener(experimental.statusOrFromValue(endpoints), {}, null, '')
    }
  }
  experimental.registerResolver('coord', CoordResolver)
}
