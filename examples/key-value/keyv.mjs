// An adapter for Keyv 5 and 6. See README.md.
import Keyv from 'keyv'

export function keyvStore(coord) {
  const store = () => coord.keyValue(`keyv-${encodeURIComponent(adapter.namespace ?? '')}`)
  const adapter = {
    opts: {},
    namespace: undefined, // set by Keyv
    get: async (key) => store().get(key),
    has: async (key) => (await store().get(key)) !== undefined,
    set: async (key, value, ttl) => store().set(key, value, { ttlMs: ttl > 0 ? ttl : undefined }),
    delete: async (key) => (await store().delete(key)) !== undefined,
    clear: async () => store().clear(),
    hasMany: async (keys) => Promise.all(keys.map(adapter.has)),
    setMany: async (entries) => Promise.all(entries.map(({ key, value, ttl }) => adapter.set(key, value, ttl))),
    deleteMany: async (keys) => (await Promise.all(keys.map(adapter.delete))).every(Boolean),
  }
  return adapter
}

export const createCache = (coord) => new Keyv({ store: keyvStore(coord) })
