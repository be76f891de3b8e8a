/** Weighted and fixed-window rate limits, and bulk operations on HTTP sessions. */
import { joinEnsemble } from 'embedded-coord'
import { type SessionStore, sessionStore } from 'embedded-coord/adapters/session-store'
import type { RateLimit, RateLimitAnswer, RateLimitOptions, UseOptions } from 'embedded-coord/recipes'

const count: number | undefined = process.env['COUNT'] === undefined ? undefined : Number(process.env['COUNT'])
const signal: AbortSignal | undefined = undefined

await using coord = await joinEnsemble({ valueEncoding: 'cbor' })
await coord.create('/plans', { since: new Date(0), perUser: new Map([['ann', 5n]]) })
const versions: (string | undefined)[] = coord.member.members.map(({ version }) => version)

const hourly: RateLimitOptions = { limit: 100, perMs: 3_600_000, window: 'fixed' }
const api: RateLimit = coord.rateLimit('api', hourly)
const cost: UseOptions = { uses: count, limit: count, signal }
const answer: RateLimitAnswer = await api.use('ann', cost)
if (answer.isGranted) await answer.giveBack()
console.log(versions, answer.remaining, answer.resetMs)
await coord.rateLimit('logins', { limit: 5, perMs: 60_000, window: 'sliding' }).use('ann')

const sessions: SessionStore = sessionStore(coord)
sessions.length((error, length) => console.log(error, length))
sessions.all((error, all) => console.log(error, all))
sessions.destroyAll(
  (session: { user?: string }) => session.user === 'ann',
  (error) => console.log(error),
)
sessions.clear((error) => console.log(error))
