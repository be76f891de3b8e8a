// An adapter for unstorage 1. See README.md.
import { createStorage, defineDriver } from 'unstorage'

const coordDriver = defineDriver(({ store }) => {
  const keysBelow = async (base = '') => (await store.keys()).filter((key) => key.startsWith(base))
  return {
    name: 'embedded-coord',
    hasItem: async (key) => (await store.get(key)) !== undefined,
    getItem: async (key) => (await store.get(key)) ?? null,
    setItem: (key, value, { ttl } = {}) => store.set(key, value, { ttlMs: ttl ? ttl * 1000 : undefined }),
    removeItem: (key) => store.delete(key),
    getKeys: keysBelow,
    clear: async (base) =>
      base ? Promise.all((await keysBelow(base)).map((key) => store.delete(key))) : store.clear(),
  }
})

export const createSharedStorage = (coord) =>
  createStorage({ driver: coordDriver({ store: coord.keyValue('storage') }) })
