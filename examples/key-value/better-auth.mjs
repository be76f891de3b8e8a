// An adapter for Better Auth 1.7. See README.md.
import { createHash } from 'node:crypto'

export function secondaryStorage(coord) {
  const [sessions, verifications, limits] = ['auth', 'auth-verifications', 'auth-limits'].map((name) =>
    coord.keyValue(name),
  )
  const storeOf = (key) => (key.startsWith('verification:') ? verifications : sessions)
  const hash = (key) => createHash('sha256').update(key).digest('base64url')
  const expiry = (seconds) => ({ ttlMs: seconds ? seconds * 1000 : undefined })
  return {
    get: async (key) => (await storeOf(key).get(hash(key))) ?? null,
    getAndDelete: async (key) => (await storeOf(key).delete(hash(key))) ?? null,
    increment: async (key, ttl) => (await limits.add(hash(key), 1, expiry(ttl))).value,
    set: (key, value, ttl) => storeOf(key).set(hash(key), value, expiry(ttl)),
    delete: async (key) => void (await storeOf(key).delete(hash(key))),
  }
}
